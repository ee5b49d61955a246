package directio

import (
	"errors"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Reader reads one file. Its methods may be called from any goroutine until
// Close.
type Reader struct {
	file   file
	size   int64
	direct bool
	closed func() // may be nil
}

// file is what is asked of either kind of file.
type file interface {
	io.ReaderAt
	io.Closer
}

// Open opens a file whose bytes no longer change.
func Open(fs vfs.FS, path string) (*Reader, error) {
	if f, size, ok := openDirect(fs, path); ok {
		return &Reader{file: f, size: size, direct: true}, nil
	}
	f, err := fs.Open(path, vfs.RandomReadsOption)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &Reader{file: f, size: info.Size()}, nil
}

// Size is that of the file when it was opened.
func (r *Reader) Size() int64 { return r.size }

// IsDirect reports whether reads bypass the page cache.
func (r *Reader) IsDirect() bool { return r.direct }

// Close releases the file.
func (r *Reader) Close() error {
	if r.closed != nil {
		r.closed()
	}
	return r.file.Close()
}

// ReadAt reads len(b) bytes at an offset, whatever its alignment; a buffer of
// Buffer at a multiple of Align saves a copy. It returns io.ErrUnexpectedEOF
// where the file has fewer.
func (r *Reader) ReadAt(b []byte, off int64) error {
	if len(b) == 0 {
		return nil
	}
	if !r.holds(off, len(b)) {
		return io.ErrUnexpectedEOF
	}
	if !r.direct || aligned(b, off) {
		return full(r.file, b, off)
	}
	from := off &^ (Align - 1)
	to := (off + int64(len(b)) + Align - 1) &^ (Align - 1)
	p := getScratch(int(to - from))
	defer putScratch(p)
	window := (*p)[:min(to, r.size)-from]
	// The last sector of a file may be a part of one: asked for whole, it ends
	// the read early.
	n, err := r.file.ReadAt(*p, from)
	if n < len(window) {
		return short(err)
	}
	copy(b, window[off-from:])
	return nil
}

func (r *Reader) holds(off int64, n int) bool {
	return off >= 0 && off <= r.size && int64(n) <= r.size-off
}

func full(f io.ReaderAt, b []byte, off int64) error {
	if n, err := f.ReadAt(b, off); n < len(b) {
		return short(err)
	}
	return nil
}

func short(err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
