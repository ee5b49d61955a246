package engine

import (
	"bytes"
	"maps"
	"sync"

	"github.com/parleychat/parley"
)

// summaries are what somebody has made of users' lists, so that he need not look at every
// conversation again. They decide nothing: one may be lost, or be older than the last. So no
// write is made for them, and they go to the catalogue with the next flush.
type summaries struct {
	mu      sync.Mutex // guards below
	waiting map[parley.UserID][]byte
	bytes   int
}

// summariesMax bounds the bytes that wait for a flush. What is above is lost.
const summariesMax = 16 << 20

// KeepSummary keeps what was made of a user's list in place of what was kept before. The
// bytes are the engine's from here on. After a crash there may be an older one, or none,
// but never one that was made of what the log has lost.
func (e *Engine) KeepSummary(u parley.UserID, b []byte) {
	x := &e.summaries
	x.mu.Lock()
	defer x.mu.Unlock()
	if more := len(b) - len(x.waiting[u]); x.bytes+more <= summariesMax {
		if x.waiting == nil {
			x.waiting = make(map[parley.UserID][]byte)
		}
		x.waiting[u] = b
		x.bytes += more
	}
}

// Summary is what was kept last for a user, nil for nothing. It may wait for a disk. The
// bytes must not be changed.
func (e *Engine) Summary(u parley.UserID) ([]byte, error) {
	if err := e.hold(); err != nil {
		return nil, err
	}
	defer e.readers.RUnlock()
	e.summaries.mu.Lock()
	b := e.summaries.waiting[u]
	e.summaries.mu.Unlock()
	if b != nil {
		return b, nil
	}
	return e.catalogue.get(append([]byte{keySummary}, u[:]...))
}

func (x *summaries) clear() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.waiting, x.bytes = nil, 0
}

// due are those that a flush is to write.
func (x *summaries) due() map[parley.UserID][]byte {
	x.mu.Lock()
	defer x.mu.Unlock()
	return maps.Clone(x.waiting)
}

// written lets go of those that the catalogue has, unless another has come since.
func (x *summaries) written(some map[parley.UserID][]byte) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for u, b := range some {
		if bytes.Equal(x.waiting[u], b) {
			x.bytes -= len(b)
			delete(x.waiting, u)
		}
	}
}
