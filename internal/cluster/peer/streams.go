package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/mux"
)

// forStreams is the purpose of the one connection that carries a client's streams to all leaders of a node.
const forStreams = "streams"

// trunks are a client's connections with that purpose.
type trunks struct {
	mu sync.Mutex // guards to
	to map[string]*trunk
}

type trunk struct {
	dialed  chan struct{} // closed when session or err is set
	session *mux.Session
	err     error
}

// connectLeader makes one attempt of DialLeader.
func (c *Client) connectLeader(ctx context.Context, l leader, id shard.ID) (net.Conn, error) {
	t := c.trunk(l.address)
	if t == nil {
		return nil, net.ErrClosed
	}
	select {
	case <-t.dialed:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if t.err != nil {
		return nil, t.err
	}
	stream, err := t.session.Open(ctx, uint16(id))
	if errors.Is(err, mux.ErrRefused) {
		return nil, fmt.Errorf("%s: %w", l.address, replica.ErrNotLeader)
	} else if err != nil {
		return nil, err
	}
	stream.CloseWith(l.connections)
	return stream, nil
}

// trunk returns the connection to a node, which may still be dialled, or nil if the client is closed.
func (c *Client) trunk(address string) *trunk {
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	if c.tracker.ctx.Err() != nil {
		return nil
	}
	c.trunks.mu.Lock()
	defer c.trunks.mu.Unlock()
	t := c.trunks.to[address]
	if t == nil {
		if c.trunks.to == nil {
			c.trunks.to = make(map[string]*trunk)
		}
		t = &trunk{dialed: make(chan struct{})}
		c.trunks.to[address] = t
		c.tracker.running.Go(func() { c.carry(address, t) })
	}
	return t
}

// carry dials a trunk, and runs it until it fails or the client is closed.
func (c *Client) carry(address string, t *trunk) {
	defer func() {
		c.trunks.mu.Lock()
		defer c.trunks.mu.Unlock()
		delete(c.trunks.to, address)
	}()
	conn, _, err := c.open(c.tracker.ctx, address, request{Purpose: forStreams})
	t.err = err
	if err != nil {
		close(t.dialed)
		return
	}
	t.session = mux.NewSession(conn.release(c.tracker.ctx), nil)
	close(t.dialed)
	c.logger().Debug("cluster connection ended", "peer", address, "purpose", forStreams, "err", t.session.Run())
}

// serveStreams gives each stream to the leader role of the shard that it names.
func (s *Server) serveStreams(c *Conn) error {
	return mux.NewSession(c.release(s.ctx), func(target uint16) func(*mux.Stream) {
		if t := s.transports()[shard.ID(target)]; t != nil {
			if r := t.role.Load(); r != nil {
				return r.takeStream
			}
		}
		return nil
	}).Run()
}

func (r *role) takeStream(s *mux.Stream) {
	s.CloseWith(r.ctx)
	select {
	case r.conns <- s:
	case <-r.closed:
		abort(s)
	}
}
