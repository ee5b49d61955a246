package chat

import (
	"context"
	"sync"

	"github.com/parleychat/parley/internal/base/yield"
)

// idLocks has a lock for each ID. They are held across commits, so no two IDs share one, and a request
// that waits for one gives up its worker.
type idLocks struct {
	mu    sync.Mutex // guards below, and idLock.users
	locks map[[16]byte]*idLock
}

type idLock struct {
	sync.RWMutex
	users int // that hold it or wait for it
}

func (l *idLocks) lock(ctx context.Context, id [16]byte) (unlock func()) {
	x := l.join(id)
	if !x.TryLock() {
		defer yield.Park(ctx, yield.Commit).Resume()
		x.Lock()
	}
	return func() {
		x.Unlock()
		l.leave(id, x)
	}
}

// share is lock for callers that do not exclude each other.
func (l *idLocks) share(ctx context.Context, id [16]byte) (unlock func()) {
	x := l.join(id)
	if !x.TryRLock() {
		defer yield.Park(ctx, yield.Commit).Resume()
		x.RLock()
	}
	return func() {
		x.RUnlock()
		l.leave(id, x)
	}
}

func (l *idLocks) join(id [16]byte) *idLock {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.locks == nil {
		l.locks = make(map[[16]byte]*idLock)
	}
	x := l.locks[id]
	if x == nil {
		x = &idLock{}
		l.locks[id] = x
	}
	x.users++
	return x
}

func (l *idLocks) leave(id [16]byte, x *idLock) {
	l.mu.Lock()
	defer l.mu.Unlock()
	x.users--
	if x.users == 0 {
		delete(l.locks, id)
	}
}
