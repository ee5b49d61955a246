package client

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// stallMin is how long a new HTTP request may move no bytes. The limit grows by the time that
	// the request has been sending, since a server may not resume it.
	stallMin = 10 * time.Second
	// It also grows by the time that written bytes, up to bufferedMax, need to leave the buffers at 50 kbit/s.
	bufferedMax  = 256 << 10
	slowByteTime = time.Second / 6250
)

// stallLimits replace stallMin after 0, 1 and more stalls in a row, because the server may be overloaded and not frozen.
var stallLimits = [...]time.Duration{stallMin, time.Minute, 5 * time.Minute}

// stallGuard ends an HTTP request that has stopped moving, as one to a frozen server does. Its requests run one at a time.
type stallGuard struct {
	stalls  atomic.Int32
	stalled atomic.Bool

	mu      sync.Mutex // guards below
	began   time.Time  // of the request's first write
	sending time.Duration
	written int64
}

// begin starts another request.
func (g *stallGuard) begin() {
	g.stalled.Store(false)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sending, g.written = 0, 0
}

// failed notes that the request has failed.
func (g *stallGuard) failed() {
	if g.stalled.Swap(false) {
		g.stalls.Add(1)
	}
}

// moveDeadline counts the bytes of a write, and sets the deadline of the next read or write. It holds
// the lock for both, or a read could replace the deadline of a concurrent write with an earlier one.
func (g *stallGuard) moveDeadline(conn net.Conn, writing int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.written == 0 {
		g.began = time.Now()
	}
	if writing > 0 {
		g.written, g.sending = g.written+int64(writing), time.Since(g.began)
	}
	limit := stallLimits[min(int(g.stalls.Load()), len(stallLimits)-1)] + g.sending + time.Duration(min(g.written, bufferedMax))*slowByteTime
	_ = conn.SetDeadline(time.Now().Add(limit)) // the read or write reports a closed connection
}

// transport returns the transport for the requests of one guard.
func (c *Client) transport(guard *stallGuard) *http.Transport {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := c.o.dial(ctx, network, address)
		if err != nil {
			return conn, err
		}
		return &guardedConn{Conn: conn, guard: guard}, nil
	}
	return &http.Transport{DialContext: dial, TLSClientConfig: c.o.TLS.Clone(), DisableKeepAlives: true}
}

// guardedConn moves the deadlines of both directions with each read and write.
type guardedConn struct {
	net.Conn
	guard *stallGuard
}

func (c *guardedConn) Read(b []byte) (int, error) { return c.move(c.Conn.Read, b, 0) }

func (c *guardedConn) Write(b []byte) (int, error) { return c.move(c.Conn.Write, b, len(b)) }

func (c *guardedConn) move(transfer func([]byte) (int, error), b []byte, writing int) (int, error) {
	c.guard.moveDeadline(c.Conn, writing)
	n, err := transfer(b)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.guard.stalled.Store(true)
	}
	return n, err
}
