package wal

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// prepareLoop keeps one empty file ready, so that no append waits for one.
func (l *Log) prepareLoop() {
	for {
		select {
		case <-l.stop:
			return
		case <-l.prepare:
		}
		for l.prepareNext() == stepFailed {
			// A full disk, most likely: nothing that was acknowledged is in
			// danger, appends are refused, and room may come.
			select {
			case <-l.stop:
				return
			case <-time.After(time.Second):
			}
		}
	}
}

// prepareNext makes the next file, if one is wanted and may be. Trim or Close
// will say when there is more to do.
func (l *Log) prepareNext() step {
	if l.elastic() {
		l.tidy()
	}
	if !l.dropExcess() {
		return stepFailed
	}
	return l.prepareFile()
}

func (l *Log) prepareFile() step {
	l.mu.Lock()
	worn := l.next != nil && (l.next.number <= l.worn || !l.next.fits(l.waiting) || l.wasteful(l.next))
	if l.next != nil && !worn || l.err != nil || len(l.free) == 0 && !worn && l.files() >= l.opts.FilesMax {
		l.stuck = l.next == nil
		l.mu.Unlock()
		return stepIdle
	}
	var old *file
	if len(l.free) > 0 && l.free[0].number > l.worn { // a worn one was trimmed just now: the next turn deletes it
		old = l.free[0]
		l.free = l.free[1:]
	}
	l.number++
	number := l.number
	size, sparse := l.plan(old)
	buffer, odd := l.takeBuffer(old, size, sparse)
	l.mu.Unlock()
	for _, b := range odd {
		freeBuffer(b)
	}

	f, err := l.newFile(&file{number: number, size: size, sparse: sparse, buffer: buffer}, old, l.gently())
	if err != nil {
		if !errors.Is(err, ErrClosed) {
			l.opts.Logger.Warn("cannot create the next log file", "dir", l.dir, "err", err)
		}
		l.takeBack(number, old)
		l.mu.Lock()
		l.stuck = true
		l.mu.Unlock()
		return stepFailed
	}
	l.mu.Lock()
	if l.next != nil { // it is worn
		l.free = append(l.free, l.next)
		l.wantFile()
	}
	l.next, l.stuck = f, false
	l.mu.Unlock()
	if l.elastic() {
		l.wantFile() // the current file may now be left
		l.opts.Elastic.Ready()
	}
	return stepDone
}

// Step does the next piece of the work that otherwise goroutines do: commits
// one frame or, with none to commit, prepares a file. It reports whether there
// was anything to do, and there may be more. It is for manual mode alone, where
// it may be called from one goroutine at a time; otherwise it does nothing.
func (l *Log) Step() (worked bool) {
	return l.opts.Manual && (l.commitNext() == stepDone || l.prepareNext() == stepDone)
}

// takeBack leaves no file behind that could not be begun, for it is counted no
// longer: each further try would add one.
func (l *Log) takeBack(number uint64, old *file) {
	if old != nil {
		if _, err := l.fs.Stat(l.fs.PathJoin(l.dir, old.name)); !errors.Is(err, os.ErrNotExist) {
			l.requeue(old)
		}
	}
	path := l.fs.PathJoin(l.dir, fileName(number))
	if err := l.fs.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		l.opts.Logger.Warn("cannot remove log file", "file", fileName(number), "err", err)
		if _, err := l.fs.Stat(path); !errors.Is(err, os.ErrNotExist) {
			l.requeue(&file{number: number, name: fileName(number)}) // without a size, it is not recycled
		}
	}
}

// requeue makes f the next file to be recycled or removed.
func (l *Log) requeue(f *file) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.free = append([]*file{f}, l.free...)
}

// dropExcess removes files that are not to be used again. It stops and reports false at a failure:
// that file may hold erased text, and removing later ones would leave a gap in the log.
func (l *Log) dropExcess() bool {
	for f := l.takeExcess(); f != nil; f = l.takeExcess() {
		f.close()
		freeBuffer(f.buffer)
		f.buffer = nil
		err := l.fs.Remove(l.fs.PathJoin(l.dir, f.name))
		if err == nil || errors.Is(err, os.ErrNotExist) {
			err = l.syncDir() // may be a retry: no acknowledged record depends on it
		}
		if err != nil {
			l.opts.Logger.Warn("cannot remove log file; retrying, and refusing writes once the open files are full", "file", f.name, "err", err)
			l.requeue(f)
			return false
		}
	}
	return true
}

// files counts those that stand on the disk.
func (l *Log) files() int {
	n := 1 + len(l.full) + len(l.free)
	if l.next != nil {
		n++
	}
	return n
}

// takeBuffer finds a buffer of the right size among those no longer read. The
// odd ones are of another size, which the log was opened with before.
func (l *Log) takeBuffer(old *file, size int, sparse bool) (buffer []byte, odd [][]byte) {
	if old != nil && old.buffer != nil {
		l.spare = append(l.spare, old.buffer)
		old.buffer = nil
	}
	for buffer == nil && len(l.spare) > 0 {
		b := l.spare[len(l.spare)-1]
		l.spare = l.spare[:len(l.spare)-1]
		if len(b) == size && !sparse {
			buffer = b
		} else {
			odd = append(odd, b)
		}
	}
	return buffer, odd
}

// newFile makes an empty file: a former one under a new name, or a new one
// filled with zeros, so that no write of ours ever allocates on the disk. Its
// header is durable before a frame can be.
func (l *Log) newFile(f, old *file, p pace) (*file, error) {
	f.name, f.limit = fileName(f.number), f.size-blockSize
	err := f.makeBuffer(p)
	path := l.fs.PathJoin(l.dir, f.name)
	if err == nil {
		err = l.place(path, f.size, old, p)
	}
	if err == nil {
		err = l.begin(f, path)
	}
	if err != nil {
		f.close()
		freeBuffer(f.buffer)
		return nil, err
	}
	return f, nil
}

// makeBuffer gives the file memory that is there: otherwise the first to append
// to each page would wait for it. A buffer that was made to read a file into has
// only what was read.
func (f *file) makeBuffer(p pace) (err error) {
	if f.buffer == nil {
		if f.buffer, err = newBuffer(f.size); err != nil {
			return fmt.Errorf("allocate %d-byte buffer: %w", f.size, err)
		}
	}
	if f.sparse {
		smallPages(f.buffer)
		return nil
	}
	return p.inPieces(f.size, populatePiece, func(off, n int) error {
		populate(f.buffer[off : off+n])
		return nil
	})
}

// pace is how hard a file that is made works the disk.
type pace struct {
	piece int                       // bytes written at once
	sync  int                       // bytes after which the disk has to write what it holds in its cache; 0: all
	yield func(time.Duration) error // called after each piece with the time it took; nil: there is nobody to yield to
}

// populatePiece is how much memory is got at once, in bytes.
const populatePiece = 8 << 20

// hurry is the pace when somebody waits for the file.
var hurry = pace{piece: 4 << 20}

// gently is the pace beside commits: one that comes meanwhile waits for a piece,
// or for a sync.
func (l *Log) gently() pace { return pace{piece: 256 << 10, sync: 8 << 20, yield: l.yield} }

func (p pace) inPieces(size, piece int, do func(off, n int) error) error {
	for off := 0; off < size; off += piece {
		began := time.Now()
		if err := do(off, min(piece, size-off)); err != nil {
			return err
		}
		if p.yield == nil {
			continue
		}
		if err := p.yield(time.Since(began)); err != nil {
			return err
		}
	}
	return nil
}

// yield leaves the disk and the memory to the commits for as long as a piece
// took, unless the file may soon be needed. It returns ErrClosed when the log
// is.
func (l *Log) yield(took time.Duration) error {
	l.mu.Lock()
	closing, late := l.closing, l.open.end > l.current.limit/2 || l.waiting > 0
	l.mu.Unlock()
	if closing {
		return ErrClosed
	}
	if !late && !l.opts.Manual {
		time.Sleep(min(took, 2*time.Millisecond))
	}
	return nil
}

// place puts a file of the right size at path and makes its name durable.
func (l *Log) place(path string, size int, old *file, p pace) error {
	if old != nil {
		former := l.fs.PathJoin(l.dir, old.name)
		old.close()
		if old.size == size {
			if err := l.fs.Rename(former, path); err != nil {
				return fmt.Errorf("recycle %s: %w", old.name, err)
			}
			return l.syncDir()
		}
		if err := l.fs.Remove(former); err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("remove %s: %w", old.name, err)
		}
	}
	if err := l.fillZero(path, size, p); err != nil {
		return err
	}
	return l.syncDir()
}

// fillZero writes the zeros past the page cache where that can be.
func (l *Log) fillZero(path string, size int, p pace) error {
	if l.direct() {
		if h, ok := createDirect(path); ok {
			err := l.fill(h, size, p)
			if !errors.Is(err, syscall.EINVAL) {
				return err
			}
		}
	}
	h, err := l.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("create log file: %w", err)
	}
	return l.fill(h, size, p)
}

func (l *Log) fill(h vfs.File, size int, p pace) error {
	zeros, err := newBuffer(min(p.piece, size))
	if err == nil {
		err = p.inPieces(size, len(zeros), func(off, n int) error {
			_, err := h.Write(zeros[:n])
			if end := off + n; err == nil && p.sync > 0 && end%p.sync == 0 && end < size {
				err = h.Sync()
			}
			return err
		})
		freeBuffer(zeros)
	}
	if err == nil {
		err = h.Sync()
	}
	if err := errors.Join(err, h.Close()); err != nil {
		return fmt.Errorf("preallocate log file: %w", err)
	}
	return nil
}

// Trim says that the records up to and with lsn are needed no more. Files that
// hold nothing else are recycled, and their buffers, which must not be read any
// longer. The file of the newest durable record stays, whatever lsn is: it
// tells the next Open where the log ends. That Open needs lsn+1 as Options.From: so
// keep lsn durably before.
func (l *Log) Trim(lsn LSN) {
	l.mu.Lock()
	for len(l.full) > 0 && l.full[0].last <= lsn && l.full[0].last < l.Durable() {
		if l.writing != nil && l.writing.file == l.full[0] { // an empty file that is being sealed
			break
		}
		l.free = append(l.free, l.full[0])
		l.full = l.full[1:]
	}
	l.mu.Unlock()
	l.wantFile()
}
