package directio

import (
	"errors"
	"io"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// bufferSize is how much is written at once. Larger writes gain nothing.
const bufferSize = 1 << 20

// preallocateStep is by how much a growing file is given room ahead, from its
// second buffer on.
const preallocateStep = 16 << 20

var buffers = sync.Pool{New: func() any { b := Buffer(bufferSize); return &b }}

// Writer writes one file from its beginning to its end. It is used from one
// goroutine. Past the page cache a write lasts as long as the disk takes, so one
// buffer is written there while the next is filled.
type Writer struct {
	file      output
	direct    bool
	buf       *[]byte
	n         int   // bytes in buf
	flushed   int64 // bytes in the file, or on their way to it
	allocated int64 // for which there is room

	spare   *[]byte    // the other buffer; nil until the first is full
	writing chan error // gets the outcome of the spare's write; nil for none
	pair    *Pair      // holds both buffers of a long file
}

// output is what is asked of either kind of file.
type output interface {
	io.Writer
	io.Closer
	Sync() error
	Preallocate(off, n int64) error
}

// Create makes a file, in the place of one that stands there.
func Create(fs vfs.FS, path string) (*Writer, error) {
	f, direct := createDirect(fs, path)
	if !direct {
		var err error
		if f, err = fs.Create(path, vfs.WriteCategoryUnspecified); err != nil {
			return nil, err
		}
	}
	return &Writer{file: f, direct: direct, buf: buffers.Get().(*[]byte)}, nil
}

// Offset is where the next byte will stand.
func (w *Writer) Offset() int64 { return w.flushed + int64(w.n) }

// Write appends bytes, of which it keeps none. It writes when its buffer is
// full; that this failed, a later call may be the first to say.
func (w *Writer) Write(b []byte) (int, error) {
	n := len(b)
	for len(b) > 0 {
		k := copy((*w.buf)[w.n:bufferSize], b)
		w.n += k
		b = b[k:]
		if w.n == bufferSize {
			if err := w.flush(); err != nil {
				return n - len(b), err
			}
		}
	}
	return n, nil
}

func (w *Writer) flush() error {
	if err := w.wait(); err != nil {
		return err
	}
	if !w.direct {
		// By its contract a file may scribble over what it writes; nothing in the
		// buffer is read again.
		_, err := w.file.Write((*w.buf)[:w.n])
		w.flushed, w.n = w.flushed+int64(w.n), 0
		return err
	}
	if w.flushed > 0 && w.flushed+bufferSize > w.allocated {
		// Room ahead makes it cheaper. That there is none, the write will say.
		_ = w.file.Preallocate(w.flushed, preallocateStep)
		w.allocated = w.flushed + preallocateStep
	}
	if w.pair == nil && w.flushed >= LongFile {
		pair := NewPair()
		copy(pair.A, (*w.buf)[:w.n])
		w.releaseBuffers()
		w.pair, w.buf, w.spare = pair, &pair.A, &pair.B
	}
	full, done := (*w.buf)[:w.n], make(chan error, 1)
	go func() {
		_, err := w.file.Write(full)
		done <- err
	}()
	if w.spare == nil {
		w.spare = buffers.Get().(*[]byte)
	}
	w.buf, w.spare, w.writing = w.spare, w.buf, done
	w.flushed, w.n = w.flushed+int64(w.n), 0
	return nil
}

// wait is until no write is under way, and returns the outcome of the one that was.
func (w *Writer) wait() error {
	if w.writing == nil {
		return nil
	}
	err := <-w.writing
	w.writing = nil
	return err
}

// Finish writes what is left, syncs and closes. The name in its folder is the
// caller's to sync.
func (w *Writer) Finish() error {
	size := w.Offset()
	err := w.rest()
	if err == nil && w.direct {
		err = truncate(w.file, size)
	}
	if err == nil {
		err = w.file.Sync()
	}
	return errors.Join(err, w.Abort())
}

// rest writes the last bytes, padded where only whole sectors can be written, and
// waits for them.
func (w *Writer) rest() error {
	if w.n > 0 {
		if pad := -w.n & (Align - 1); w.direct && pad > 0 {
			clear((*w.buf)[w.n : w.n+pad])
			w.n += pad
		}
		if err := w.flush(); err != nil {
			return err
		}
	}
	return w.wait()
}

// Abort closes the file as it is; to remove it is the caller's.
func (w *Writer) Abort() error {
	_ = w.wait() // a file is not closed under a write; who aborts asks no more
	w.releaseBuffers()
	return w.file.Close()
}

func (w *Writer) releaseBuffers() {
	if w.pair != nil {
		w.pair.Release()
		w.pair, w.buf, w.spare = nil, nil, nil
	}
	for _, b := range []*[]byte{w.buf, w.spare} {
		if b != nil {
			buffers.Put(b)
		}
	}
	w.buf, w.spare = nil, nil
}
