// Package rotation moves traffic away from a cluster's node or gateway that is stopping or cannot serve.
package rotation

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A load balancer's checks are between intervalMin and intervalMax apart. Closer ones count as one.
	intervalMin = 500 * time.Millisecond
	intervalMax = time.Minute
	// checksToNotice is one more than the failed checks after which most balancers remove a server.
	checksToNotice = 4
	noticeMin      = 5 * time.Second
	// requestsWait limits the wait for requests in flight. It covers a long poll of the event feed.
	requestsWait = 15 * time.Second
)

// ErrInterrupted is the cause of a context that was ended by Ctrl-C. Leave then does not wait.
var ErrInterrupted = fmt.Errorf("interrupted: %w", context.Canceled)

// Balancer is what a process knows of the load balancers in front of it. The zero value is ready to use.
type Balancer struct {
	leaving  atomic.Bool
	requests atomic.Int64 // in flight

	mu     sync.Mutex   // guards passed
	passed [8]time.Time // the latest successful checks, newest first
}

// Passed notes a successful readiness check. Callers that route no traffic add the parameter "once".
func (b *Balancer) Passed(r *http.Request) {
	if r.URL.Query().Has("once") {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.passed[0]) >= intervalMin {
		copy(b.passed[1:], b.passed[:])
		b.passed[0] = time.Now()
	}
}

// notice returns how long the balancers need to see that the process is unready, or 0 if none sends it traffic.
func (b *Balancer) notice() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	var interval time.Duration
	for i, earlier := range b.passed[1:] {
		if gap := b.passed[i].Sub(earlier); gap <= intervalMax {
			interval = max(interval, gap)
		}
	}
	notice := max(checksToNotice*interval, noticeMin)
	if interval == 0 || time.Since(b.passed[0]) > notice {
		return 0
	}
	return notice
}

// Leaving reports whether readiness checks must fail because of Leave.
func (b *Balancer) Leaving() bool { return b.leaving.Load() }

// Track counts the requests that Leave waits for. During Leave it closes each connection after
// its response, because a layer 4 balancer moves only new connections.
func (b *Balancer) Track(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b.requests.Add(1)
		defer b.requests.Add(-1)
		if b.Leaving() && r.Header.Get("Upgrade") == "" {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// Leave gives the balancers up to limit to remove the process, and then waits for the requests in flight.
// stopped is the context whose end stops the process. Without a balancer, Leave returns immediately.
func (b *Balancer) Leave(stopped context.Context, limit time.Duration, logger *slog.Logger) {
	wait := min(b.notice(), limit)
	if wait <= 0 || errors.Is(context.Cause(stopped), ErrInterrupted) {
		return
	}
	b.leaving.Store(true)
	logger.Info("failing /readyz, and serving until the load balancer has noticed", "for", wait.Round(time.Millisecond))
	time.Sleep(wait)
	for began := time.Now(); b.requests.Load() > 0 && time.Since(began) < requestsWait; {
		time.Sleep(5 * time.Millisecond)
	}
}
