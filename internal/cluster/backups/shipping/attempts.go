package shipping

import (
	"sync"
	"time"

	"github.com/parleychat/parley/tiering/object"
)

const (
	failsAfter = 10 * time.Second // longer than an election and a retry
	hangsAfter = time.Minute
)

// Attempts distinguishes a lasting failure of repeated work from a short one. It is safe for concurrent use, and the zero
// value is ready.
type Attempts struct {
	mu    sync.Mutex // guards below
	since time.Time  // of the first attempt after the last success
	err   error
}

// Begin records the start of an attempt. Work that may take over a minute does not call it.
func (a *Attempts) Begin() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.since.IsZero() {
		a.since = time.Now()
	}
}

// End records the result of an attempt.
func (a *Attempts) End(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.err = err
	if err == nil {
		a.since = time.Time{}
	} else if a.since.IsZero() {
		a.since = time.Now()
	}
}

// Failure describes a lasting failure of the work, or returns "". It is public, so it names no location.
func (a *Attempts) Failure(work string) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch lasted := time.Since(a.since); {
	case a.err != nil && lasted >= failsAfter:
		return work + " is failing (" + object.Cause(a.err) + "); see the log"
	case !a.since.IsZero() && lasted >= hangsAfter:
		return work + " has made no progress for a minute; check --backup-location"
	}
	return ""
}
