package media

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
)

const (
	// writeBehind is the step in which a file is flushed while it arrives, because the log writes to the same disk.
	writeBehind = 1 << 20
	// digestTime is for how many seconds the hash of unsynced bytes stands for what the disk has. A kernel can forget a failed
	// write to a file that nobody has open, so after a longer pause the bytes are read again.
	digestTime = 60
)

var errPartLost = fmt.Errorf("%w: the unfinished upload was deleted", parley.Unavailable)

var receiveBuffers = sync.Pool{New: func() any { return new([64 << 10]byte) }}

// staged is the first bytes of a file, in a local file that only grows. One goroutine at a time may use it.
type staged struct {
	path    string
	size    atomic.Int64 // others may read it
	digest  hash.Hash    // of the size bytes; nil if they must be read for it
	written int64        // when, in seconds
	flushed int64        // bytes
}

// offset is where an upload continues. It stays before the last byte, since the full size means that the file is stored.
func (s *staged) offset(file *File) int64 { return min(s.size.Load(), file.Size-1) }

// discard empties it.
func (s *staged) discard(disk vfs.FS) error {
	s.forget()
	if err := disk.Remove(s.path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// forget empties it after its file has gone.
func (s *staged) forget() {
	s.size.Store(0)
	s.digest, s.flushed = nil, 0
}

// intact reports whether the local file has the bytes that were written.
func (s *staged) intact(disk vfs.FS) bool {
	info, err := disk.Stat(s.path)
	return err == nil && info.Size() == s.size.Load()
}

// receive appends a body, which must complete the file if whole is set. A complete file is verified and synced. The bytes are
// kept if the body only breaks off, and discarded after any other problem.
func (f *Folder) receive(s *staged, body io.Reader, want *File, whole bool) *problem {
	p := f.appendBody(s, body, want, whole)
	switch p {
	case nil, problemBroken, problemStalled, problemReplaced:
		if s.size.Load() > 0 {
			return p
		}
	case problemDigest, problemBeyond:
		f.counters.refusedBytes.Add(1)
	}
	_ = s.discard(f.fs) // else it is deleted after the next start
	return p
}

func (f *Folder) appendBody(s *staged, body io.Reader, want *File, whole bool) *problem {
	file, err := f.openStaged(s)
	if err != nil {
		return f.problem(err)
	}
	p := f.copyBody(s, file, body, want)
	s.written = f.now()
	switch complete := s.size.Load() == want.Size; {
	case p == problemBeyond && whole, p == nil && whole && !complete:
		p = problemLength
	case p != nil || !complete:
	case [32]byte(s.digest.Sum(nil)) != want.SHA256:
		p = problemDigest
	default:
		err = file.Sync()
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return f.problem(err)
	}
	return p
}

// openStaged opens the local file, and brings its digest up to date.
func (f *Folder) openStaged(s *staged) (vfs.File, error) {
	size := s.size.Load()
	if size == 0 {
		s.digest = sha256.New()
		return f.fs.Create(s.path, vfs.WriteCategoryUnspecified)
	}
	file, err := f.fs.OpenReadWrite(s.path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	// Opening creates the file if the end of a term has just deleted it. The digest in memory would not show the hole.
	if info, err := file.Stat(); err != nil || info.Size() != size {
		return nil, errors.Join(cmp.Or(err, errPartLost), file.Close())
	}
	if s.digest != nil && f.now()-s.written < digestTime {
		return file, nil
	}
	s.digest = sha256.New()
	if _, err := io.CopyN(s.digest, io.NewSectionReader(file, 0, size), size); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// copyBody writes a body that starts at the offset. The file's first bytes decide whether the others are read.
func (f *Folder) copyBody(s *staged, file vfs.File, body io.Reader, want *File) *problem {
	buffer := receiveBuffers.Get().(*[64 << 10]byte)
	defer receiveBuffers.Put(buffer)
	at, checked := s.offset(want), false
	for {
		n, readErr := body.Read(buffer[:])
		if at+int64(n) > want.Size {
			return problemBeyond
		}
		known := min(s.size.Load()-at, int64(n)) // the last byte, if only storing the file has failed
		if err := s.write(file, buffer[known:n]); err != nil {
			return f.problem(err)
		}
		at += int64(n)
		if headEnd := min(headSize, want.Size); !checked && s.size.Load() >= headEnd {
			if p := f.checkType(file, buffer[:headEnd], want.Type); p != nil {
				return p
			}
			checked = true
		}
		if readErr != nil {
			return bodyProblem(readErr)
		}
	}
}

func (s *staged) write(file vfs.File, b []byte) error {
	if len(b) == 0 {
		return nil
	}
	s.digest.Write(b)
	if _, err := file.WriteAt(b, s.size.Load()); err != nil {
		return err
	}
	if size := s.size.Add(int64(len(b))); size-s.flushed >= 2*writeBehind {
		s.flushed = size/writeBehind*writeBehind - writeBehind
		_, err := file.SyncTo(s.flushed)
		return err
	}
	return nil
}

func (f *Folder) checkType(file vfs.File, head []byte, mediaType string) *problem {
	if n, err := file.ReadAt(head, 0); n < len(head) {
		return f.problem(err)
	}
	if !fits(mediaType, head) {
		f.counters.refusedBytes.Add(1)
		return wrongType(mediaType)
	}
	return nil
}

// bodyProblem is the answer to the error that has ended a body.
func bodyProblem(err error) *problem {
	switch {
	case errors.Is(err, errReplaced):
		return problemReplaced
	case errors.Is(err, os.ErrDeadlineExceeded):
		return problemStalled
	case errors.Is(err, io.EOF):
		return nil
	}
	return problemBroken
}
