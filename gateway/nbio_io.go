package gateway

import (
	"errors"
	"io"
	"net"
	"syscall"

	"github.com/lesismal/nbio"

	"github.com/parleychat/parley/internal/base/timing"
)

// readsPerEvent limits the reads of one socket before the next has its turn.
const readsPerEvent = 3

// onReadable reads a socket. While a wakeup is pending, the bytes can wait for it, because the poller
// will not sleep before then.
func (p *poller) onReadable(c *nbio.Conn) {
	conn, _ := c.Session().(*nbioConn)
	for range readsPerEvent {
		buffer, began := p.reads.next(), timing.Now()
		n, err := withSocket(c, socketRead, buffer)
		switch {
		case n > 0 && c == p.bell:
			p.work()
		case n > 0:
			if !p.reads.add(conn, n, began) || !p.rung.Load() {
				p.reads.handle()
				p.lane.flusher.flushIfLate(began)
			}
		case err == nil: // with kqueue, nbio would not notice the end of the stream
			_ = c.CloseWithError(io.EOF)
		case errors.Is(err, syscall.EINTR):
			continue
		case !errors.Is(err, syscall.EAGAIN):
			_ = c.CloseWithError(err)
		}
		if n < len(buffer) {
			return
		}
	}
}

// writePlain writes without TLS. A session writes only when nbio holds none of its bytes, so the
// kernel can be tried first. nbio gets what is left, and with it any error.
func (c *nbioConn) writePlain(b []byte) {
	n, _ := withSocket(c.conn, socketWrite, b)
	if n > 0 {
		c.written(n)
		b = b[n:]
	}
	if len(b) > 0 {
		_, _ = c.conn.Write(b) // after an error nbio closes it, and onClose says so
	}
}

// unsent implements transport. After an ordinary close, the kernel would keep those bytes for minutes, uncounted.
func (c *nbioConn) unsent(discard bool) int {
	n, _ := withSocket(c.conn, func(fd int, _ []byte) (int, error) {
		n := unsentBytes(fd)
		if resets := discard && n > 0; resets != c.resets {
			var linger syscall.Linger
			if resets {
				linger.Onoff = 1
			}
			c.resets = resets
			return n, syscall.SetsockoptLinger(fd, syscall.SOL_SOCKET, syscall.SO_LINGER, &linger)
		}
		return n, nil
	}, nil) // a closed socket holds nothing
	return n
}

// withSocket holds nbio's lock during a call, so that the descriptor cannot be closed and reused.
func withSocket(c *nbio.Conn, call func(fd int, b []byte) (int, error), b []byte) (int, error) {
	c.Lock()
	defer c.Unlock()
	if closed, _ := c.IsClosed(); closed {
		return 0, net.ErrClosed
	}
	return call(c.Hash(), b) // the hash is the descriptor
}
