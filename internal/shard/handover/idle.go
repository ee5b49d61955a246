package handover

import (
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// dismissal answers a request that is already in flight. If there is none, Go's HTTP client closes the connection.
// 408 is the only status that it accepts on an idle connection without logging an error.
const dismissal = "HTTP/1.1 408 Request Timeout\r\n" + refusedHeader + ": 1\r\n" +
	"Retry-After: 1\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"

// RepeatsHeader marks the requests of a gateway. Without it, a leader of 0.7.0 dismisses connections with 503.
const RepeatsHeader = "Parley-Repeats"

// Grace is how long a former leader keeps its connections open, so that its refusals reach the callers.
const Grace = 100 * time.Millisecond

// dismissTimeout limits the writes to callers that do not read.
const dismissTimeout = 100 * time.Millisecond

// Idle follows the idle connections of a leader's HTTP server.
type Idle struct {
	mu        sync.Mutex // guards conns and active
	conns     map[net.Conn]struct{}
	active    map[net.Conn]struct{}
	dismissed atomic.Bool // written under mu
}

// Follow wraps the handler of a server that has not started, and sets its ConnState.
func Follow(server *http.Server) *Idle {
	i, next := &Idle{conns: make(map[net.Conn]struct{}), active: make(map[net.Conn]struct{})}, server.Handler
	server.ConnState = i.track
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if i.dismissed.Load() { // the caller may already have read that this request was not executed
			Refuse(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
	return i
}

func (i *Idle) track(conn net.Conn, state http.ConnState) {
	i.mu.Lock()
	defer i.mu.Unlock()
	delete(i.active, conn)
	if state == http.StateActive {
		i.active[conn] = struct{}{}
	}
	switch {
	case state != http.StateIdle && state != http.StateNew: // a caller also pools connections that it has never used
		delete(i.conns, conn)
	case i.dismissed.Load():
		i.dismiss(conn, time.Now().Add(dismissTimeout))
	default:
		i.conns[conn] = struct{}{}
	}
}

// Dismiss refuses all further requests, and makes callers close the connections that are idle, now or later.
func (i *Idle) Dismiss() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.dismissed.Store(true)
	deadline := time.Now().Add(dismissTimeout)
	for conn := range i.conns {
		i.dismiss(conn, deadline)
	}
	clear(i.conns)
}

// Wait waits up to Grace until the responses in progress have been written.
func (i *Idle) Wait() {
	for began := time.Now(); i.busy() && time.Since(began) < Grace; {
		time.Sleep(time.Millisecond)
	}
}

func (i *Idle) busy() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return len(i.active) > 0
}

func (i *Idle) dismiss(conn net.Conn, deadline time.Time) {
	_ = conn.SetWriteDeadline(deadline) // on a closed connection the write fails too
	if _, err := io.WriteString(conn, dismissal); err != nil {
		_ = conn.Close()
	}
}
