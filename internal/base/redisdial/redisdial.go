// Package redisdial connects to a Redis server or cluster.
package redisdial

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"
)

// probeEvery is how often a standalone server is asked whether it still accepts writes.
const probeEvery = time.Second

// Client is a rueidis client that follows the failover of a standalone server.
type Client struct {
	rueidis.Client
	// Tracking is false if Redis lacks CLIENT TRACKING. It then reports no changes, so nothing may be cached.
	Tracking bool

	newest  atomic.Pointer[net.Conn] // with a standalone server, the only connection
	stop    context.CancelFunc
	probing sync.WaitGroup
}

// Dial sets the buffer sizes and timeouts in o, and returns a client. It needs one node to answer.
// The caller's keys start with prefix.
func Dial(o rueidis.ClientOption, prefix string, logger *slog.Logger) (_ *Client, err error) {
	c := &Client{Tracking: true}
	o.ReadBufferEachConn, o.WriteBufferEachConn = 64<<10, 64<<10
	o.ConnWriteTimeout, o.Dialer.Timeout = 2*time.Second, time.Second
	open := o.DialCtxFn
	if open == nil {
		open = dial
	}
	o.DialCtxFn = func(ctx context.Context, address string, dialer *net.Dialer, config *tls.Config) (net.Conn, error) {
		conn, err := open(ctx, address, dialer, config)
		if err == nil {
			c.newest.Store(&conn)
		}
		return conn, err
	}
	o.PipelineMultiplex = -1 // one connection and one cache, also for a standalone server
	c.Client, err = rueidis.NewClient(o)
	if refusal := err; errors.Is(refusal, rueidis.ErrNoCache) {
		o.DisableCache, c.Tracking = true, false
		c.Client, err = rueidis.NewClient(o)
		if err == nil {
			logger.Warn("Redis does not allow CLIENT TRACKING; lookups are not cached", "err", strings.Split(refusal.Error(), "\n")[0])
		}
	}
	if err != nil && strings.Contains(err.Error(), "cluster support disabled") {
		return nil, fmt.Errorf("%d addresses are configured, but a standalone Redis server must be the only one: %w", len(o.InitAddress), err)
	} else if err != nil {
		return nil, err
	}
	var ctx context.Context
	ctx, c.stop = context.WithCancel(context.Background())
	if c.Mode() == rueidis.ClientModeStandalone { // a cluster redirects its clients
		c.probing.Go(func() { c.leaveReplicas(ctx, prefix+"probe", logger) })
	}
	return c, nil
}

func dial(ctx context.Context, address string, dialer *net.Dialer, config *tls.Config) (net.Conn, error) {
	if config != nil {
		return (&tls.Dialer{NetDialer: dialer, Config: config}).DialContext(ctx, "tcp", address)
	}
	return dialer.DialContext(ctx, "tcp", address)
}

// leaveReplicas closes a connection whose server answers READONLY. A failover moves the host name
// to the new primary but leaves connections open, and the next command resolves the name again.
// The probe is a write that changes nothing, so that a client that only reads finds out too.
func (c *Client) leaveReplicas(ctx context.Context, key string, logger *slog.Logger) {
	for logged := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(probeEvery):
		}
		err := c.Do(ctx, c.B().Set().Key(key).Value("").Xx().Build()).Error()
		if refusal, ok := rueidis.IsRedisErr(err); ok && strings.HasPrefix(refusal.Error(), "READONLY") {
			if !logged {
				logger.Warn("the Redis server is a read-only replica; reconnecting until its address leads to the primary")
			}
			logged = true
			_ = (*c.newest.Load()).Close() // it may have been closed
		} else if rueidis.IsRedisNil(err) {
			logged = false
		}
	}
}

// Close closes the connections.
func (c *Client) Close() {
	c.stop()
	c.Client.Close()
	c.probing.Wait()
}
