// Package handover carries HTTP requests through a planned change of a shard's leader.
//
// A write that is in flight when a term ends may or may not take effect, so nobody can repeat it. The leader
// therefore closes a Gate first: requests in flight finish, and new ones are refused with a header which says that
// they were not executed. A gateway's Transport repeats those. Idle gives the same answer to a request that
// crosses the closing of its connection.
package handover

import (
	"context"
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

const (
	// refusedHeader marks the response to a request that was not executed.
	refusedHeader = "Parley-Not-Executed"
	// bodyMax is the largest body that is repeated, and the limit of the REST API.
	bodyMax = 1 << 20
)

// Gate counts requests in flight, and refuses new ones while it is closed. The zero value is open.
type Gate struct {
	closed, running atomic.Int32
}

// Serve passes a request to next, unless the gate is closed.
func (g *Gate) Serve(w http.ResponseWriter, r *http.Request, next http.Handler) {
	g.running.Add(1) // before the check, so that Close either sees this request or is seen by it
	if g.closed.Load() > 0 {
		g.running.Add(-1)
		Refuse(w, r)
		return
	}
	defer g.running.Add(-1)
	next.ServeHTTP(w, r)
}

// Close closes the gate, and waits up to limit for the requests in flight. Each call needs one of Open.
func (g *Gate) Close(ctx context.Context, limit time.Duration) {
	g.closed.Add(1)
	for began := time.Now(); g.running.Load() > 0 && ctx.Err() == nil && time.Since(began) < limit; {
		time.Sleep(time.Millisecond)
	}
}

// Open undoes one call of Close.
func (g *Gate) Open() { g.closed.Add(-1) }

// Refuse answers a request that was not executed, and that the next leader can take.
func Refuse(w http.ResponseWriter, r *http.Request) {
	if r.Body != http.NoBody { // if it stayed unread, the caller could get a write error instead of the response
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(time.Second))
		_, _ = io.CopyN(io.Discard, r.Body, bodyMax)
	}
	w.Header().Set(refusedHeader, "1")
	w.Header().Set("Retry-After", "1")
	http.Error(w, "this node is no longer the leader", http.StatusServiceUnavailable)
}
