package wal

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/walsize"
)

// Log is an open log. Its methods may be called from any goroutine; those that
// do steps in manual mode from one at a time.
type Log struct {
	// Fixed by Open.
	fs     vfs.FS
	dir    string
	opts   Options
	lock   io.Closer
	opened time.Time
	wg     sync.WaitGroup

	end   endMark
	crowd int // the decaying maximum of records in an embedded log's frames; only the committer uses it

	prepare chan struct{} // a file is wanted; capacity 1
	wake    chan struct{} // there is something to commit; sent once for each time that asleep was set
	stop    chan struct{} // closed by Close

	durable atomic.Uint64 // LSN; written under mu
	began   atomic.Int64  // when the write under way did, in nanoseconds since opened, plus 1; 0: none is
	waiters sync.Pool     // of *waiter that nobody uses

	mu       spinLock // guards below
	current  *file    // takes new records
	open     *frame   // the frame of current that is being filled
	sealed   []*frame // complete, waiting for the committer, oldest first
	writing  *frame   // taken by the committer
	frames   []*frame // to be used again
	early    *waiter  // those for records that are not appended yet
	next     *file    // prepared, empty
	full     []*file  // hold records, are not current; oldest first
	free     []*file  // to be recycled; in the order of reuse
	worn     uint64   // files up to this number are deleted in place of that
	deleting *file    // by the preparer
	spare    [][]byte // buffers without a file
	number   uint64   // of the newest file
	nextLSN  LSN
	err      error // set once the log has failed or was closed
	closing  bool
	ended    bool // nothing more is committed
	kept     bool // closed, with buffers that are Release's to give back
	asleep   bool // the committer is to be woken
	rotated  bool // since Open
	stats    Stats
	slow     slow
	stuck    bool // the preparer is at the limit on files, or has failed
	sizer    walsize.Sizer
	waiting  int // the largest batch that an elastic log has refused since it rotated

	shortWrite time.Duration // moving average; see slowWrite
}

// Close commits what was appended, marks the log as closed in good order and
// unlocks the folder. It returns the error that ended the log, if one did. A second
// Close returns nil.
func (l *Log) Close() error {
	l.mu.Lock()
	if l.closing {
		l.mu.Unlock()
		return nil
	}
	l.closing = true
	failed := l.err
	if l.err == nil {
		l.err = ErrClosed
	}
	asleep := l.asleep
	l.asleep = false
	l.mu.Unlock()
	close(l.stop)
	if asleep {
		l.wake <- struct{}{}
	}
	for l.opts.Manual && l.commitNext() != stepEnd {
	}
	l.wg.Wait()

	l.mu.Lock()
	if failed == nil && l.err != ErrClosed { //nolint:errorlint // identity: our own sentinel, unwrapped
		failed = l.err
	}
	lists := l.takeWaiters()
	uncommitted := append(l.sealed, l.open)
	l.mu.Unlock()
	for _, list := range lists {
		wakeAll(list)
	}
	for _, f := range uncommitted {
		f.copied() // of a log that failed, into a buffer that will be gone
	}
	if l.opts.embedded && failed == nil {
		l.removeSpares()
	}
	l.closeFiles()
	if !l.opts.Retain {
		l.freeBuffers()
	}
	l.mu.Lock()
	l.kept = l.opts.Retain
	l.mu.Unlock()
	if err := l.lock.Close(); failed == nil && err != nil {
		failed = fmt.Errorf("unlock: %w", err)
	}
	return failed
}

// Release gives the buffers of a closed log back. With Retain they are readable
// until then; without it Close has done it already. While Close runs it does nothing.
func (l *Log) Release() {
	l.mu.Lock()
	kept := l.kept
	l.kept = false
	l.mu.Unlock()
	if kept {
		l.freeBuffers()
	}
}

// all is every file. Trim may still move some about, for a flush goes on while the
// log is closed.
func (l *Log) all() []*file {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []*file
	for _, f := range append(append([]*file{l.current, l.next}, l.full...), l.free...) {
		if f != nil {
			all = append(all, f)
		}
	}
	return all
}

func (l *Log) closeFiles() {
	l.end.close()
	for _, f := range l.all() {
		f.close()
	}
}

func (l *Log) freeBuffers() {
	for _, f := range l.all() {
		freeBuffer(f.buffer)
		f.buffer = nil
	}
	for _, b := range l.spare {
		freeBuffer(b)
	}
	l.spare = nil
}

func (l *Log) wantFile() {
	select {
	case l.prepare <- struct{}{}:
	default:
	}
}
