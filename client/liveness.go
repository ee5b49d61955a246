package client

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/wire"
)

// The JavaScript SDK has the same timeouts. Decision 0103 gives the reasons.
const (
	// probeAfter and replyTimeout are how long the server may be silent, while a request is
	// unanswered, before the client sends a ping and before it reconnects.
	probeAfter   = 3 * time.Second
	replyTimeout = 7 * time.Second
	// A ping waits behind the requests. After largeWrite bytes, the timeout covers a full frame at 50 kbit/s.
	largeWrite        = 16 << 10
	largeWriteTimeout = 13 * time.Second
	// slownessMemory is how long a long silence raises the timeout.
	slownessMemory = 5 * time.Minute
	// firstHandshakeMax exceeds the 5 seconds after which a server refuses a queued login.
	firstHandshakeMax = 6 * time.Second

	silenceTick = 250 * time.Millisecond
)

var errSilent = fmt.Errorf("client: the server answered neither a request nor a ping: %w", os.ErrDeadlineExceeded)

// timeouts grow on a slow link or server, so that neither causes a loop of reconnects. They
// outlive a session. One goroutine uses them at a time: connect, or the watchdog that it waits for.
type timeouts struct {
	raised        time.Duration
	until         time.Time
	slowHandshake bool // one has timed out since the last welcome
}

func (t *timeouts) reply() time.Duration {
	if time.Now().Before(t.until) {
		return t.raised
	}
	return replyTimeout
}

// observe raises the timeout to twice a silence.
func (t *timeouts) observe(silence time.Duration) {
	if 2*silence > replyTimeout {
		t.raised, t.until = max(t.reply(), 2*silence), time.Now().Add(slownessMemory)
	}
}

// dial gives up early once, because a balancer may have picked a frozen server.
func (c *Client) dial(token string) (*Conn, error) {
	limit := firstHandshakeMax
	if c.timeouts.slowHandshake {
		limit = handshakeMax
	}
	deadline := time.Now().Add(limit)
	ctx, cancel := context.WithDeadline(c.stopping, deadline)
	defer cancel()
	conn, err := dialWith(ctx, c.o.dial, c.o.URL, DialOptions{
		Token: token, DeviceID: c.device(), Device: c.o.Device, Subprotocol: c.o.Subprotocol, TLS: c.o.TLS,
	})
	if err == nil || !time.Now().Before(deadline) {
		c.timeouts.slowHandshake = err != nil
	}
	return conn, err
}

// readWatched is read with a watchdog, which sleeps while no request is unanswered.
func (c *Client) readWatched(s *session) error {
	ctx, cancel := context.WithCancel(context.Background())
	timedOut := make(chan bool)
	go func() { timedOut <- s.watchdog(ctx) }()
	err := c.read(s)
	cancel()
	_, closedByServer := errors.AsType[*CloseError](err)
	if <-timedOut && !closedByServer {
		return errSilent
	}
	return err
}

// expectReply prepares the watchdog for a request that is about to be queued. c.mu is held.
func (s *session) expectReply(q *wire.Request) {
	if len(s.answers) == 0 {
		s.askedBytes = 0
		select {
		case s.asked <- struct{}{}:
		default:
		}
	}
	if s.askedBytes <= largeWrite {
		s.askedBytes += q.SizeVT()
	}
}

// watchdog resets the connection of a silent server, and reports whether it did.
func (s *session) watchdog(ctx context.Context) bool {
	for {
		select {
		case <-ctx.Done():
			return false
		case <-s.asked:
		}
		if s.staysSilent(ctx) {
			s.conn.abort()
			return true
		}
	}
}

// staysSilent waits until all requests are answered or the server has timed out. It counts ticks,
// so the time in which this process is suspended is not held against the server.
func (s *session) staysSilent(ctx context.Context) bool {
	var silence, limit time.Duration
	timeouts, before := &s.c.timeouts, s.conn.reads.Load()
	for waiting := true; waiting && timing.Sleep(ctx, silenceTick); {
		silence += silenceTick
		if reads := s.conn.reads.Load(); reads != before || reads%2 == 0 { // bytes came, or the reader waits for the store
			timeouts.observe(silence)
			before, silence = reads, 0
		}
		if silence > probeAfter && silence >= limit {
			timeouts.observe(silence)
			return true
		}
		s.c.mu.Lock()
		waiting = len(s.answers) > 0
		if waiting && silence == probeAfter {
			limit = timeouts.reply()
			if s.askedBytes > largeWrite {
				limit = max(limit, largeWriteTimeout)
			}
			s.pingDue = true
			s.signal()
		}
		s.c.mu.Unlock()
	}
	return false
}
