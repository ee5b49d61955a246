// Package ratelimit limits how often each user does something.
package ratelimit

import (
	"maps"
	"sync"
	"time"

	"github.com/parleychat/parley"
)

// PerUser is a token bucket for each user. It keeps only the buckets that are not full.
type PerUser struct {
	burst int
	each  time.Duration // the time in which one token is added

	mu    sync.Mutex                  // guards below
	full  map[parley.UserID]time.Time // when the bucket is full again
	prune int                         // the size at which full buckets are forgotten
}

// New returns buckets that hold burst tokens, and gain one in each interval.
func New(burst int, each time.Duration) *PerUser {
	return &PerUser{burst: burst, each: each, full: make(map[parley.UserID]time.Time)}
}

// Take removes n tokens from a user's bucket, and reports whether it had that many.
func (l *PerUser) Take(u parley.UserID, n int, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.full) >= l.prune {
		maps.DeleteFunc(l.full, func(_ parley.UserID, at time.Time) bool { return !at.After(now) })
		l.prune = 2*len(l.full) + 1024
	}
	owed := max(l.full[u].Sub(now), 0) + time.Duration(n)*l.each
	if owed > time.Duration(l.burst)*l.each {
		return false
	}
	l.full[u] = now.Add(owed)
	return true
}

// Wait returns how long it takes until a user's bucket has a token.
func (l *PerUser) Wait(u parley.UserID, now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(max(l.full[u].Sub(now), 0)-time.Duration(l.burst-1)*l.each, 0)
}

// Refill makes a user's bucket full.
func (l *PerUser) Refill(u parley.UserID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.full, u)
}
