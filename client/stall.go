package client

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"time"
)

const (
	// stallMin is how long a new HTTP request may move no bytes. The limit grows by the time that
	// the request has run, since a restart loses that work.
	stallMin = 10 * time.Second
	// It also grows by the time that written bytes, up to bufferedMax, need to leave the buffers at 50 kbit/s.
	bufferedMax  = 256 << 10
	slowByteTime = time.Second / 6250
	// restartPause lets the server notice the end of an upload. Until then it refuses the ticket.
	restartPause = time.Second
)

// stallGuard ends an HTTP request that has stopped moving, as one to a frozen server does.
type stallGuard struct{ stalled atomic.Bool }

// transport returns the transport for one request. guard may be nil.
func (c *Client) transport(guard *stallGuard) *http.Transport {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := c.o.dial(ctx, network, address)
		if err != nil || guard == nil {
			return conn, err
		}
		return &guardedConn{Conn: conn, guard: guard, began: time.Now()}, nil
	}
	return &http.Transport{DialContext: dial, TLSClientConfig: c.o.TLS.Clone(), DisableKeepAlives: true}
}

// guardedConn moves the deadlines of both directions with each read and write.
type guardedConn struct {
	net.Conn
	guard   *stallGuard
	began   time.Time
	written atomic.Int64
}

func (c *guardedConn) Read(b []byte) (int, error) { return c.move(c.Conn.Read, b) }

func (c *guardedConn) Write(b []byte) (int, error) {
	c.written.Add(int64(len(b)))
	return c.move(c.Conn.Write, b)
}

func (c *guardedConn) move(transfer func([]byte) (int, error), b []byte) (int, error) {
	limit := stallMin + time.Since(c.began) + time.Duration(min(c.written.Load(), bufferedMax))*slowByteTime
	_ = c.SetDeadline(time.Now().Add(limit)) // transfer reports a closed connection
	n, err := transfer(b)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.guard.stalled.Store(true)
	}
	return n, err
}
