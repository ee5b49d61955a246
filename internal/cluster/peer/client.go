package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

// retryInterval is the pause before a request is repeated, unless the leader changes earlier.
const retryInterval = 20 * time.Millisecond

// Client reaches the nodes of a cluster. Its methods may be called from any goroutine.
type Client struct {
	// Logger gets the reasons why nodes refuse this client. Set it before the first call.
	// The default is slog.Default().
	Logger *slog.Logger

	*endpoint
	peers   []string
	tracker tracker
	trunks  trunks
}

// NewClient returns a client that starts from the given addresses and learns the others from
// them. It connects on first use.
func NewClient(peers []string, c *Credentials) *Client {
	return Dialer(nil).NewClient(peers, c)
}

// NewClient is the function NewClient for a client that connects with d.
func (d Dialer) NewClient(peers []string, c *Credentials) *Client {
	return newClient(peers, newEndpoint(c, d, ""))
}

// NewClient returns a client that speaks for this node.
func (s *Server) NewClient(peers []string) *Client {
	c := newClient(peers, s.endpoint)
	c.Logger = s.opts.Logger
	return c
}

func newClient(peers []string, e *endpoint) *Client {
	c := &Client{endpoint: e, peers: slices.Clone(peers)}
	c.tracker.init(c)
	e.routes.Store(&c.tracker)
	return c
}

// Close closes the client and the connections that DialLeader has returned.
func (c *Client) Close() { c.tracker.close() }

func (c *Client) open(ctx context.Context, address string, r request) (*Conn, identity, error) {
	h := c.hello(r)
	h.Cluster = c.tracker.clusterID()
	return c.dial(ctx, c.logger(), address, h)
}

func (c *Client) logger() *slog.Logger { return cmp.Or(c.Logger, slog.Default()) }

// DialLeader returns a connection on which HTTP/1.1 reaches the handler of a shard's leader. It
// waits through elections until ctx ends. The connection is closed when another leader is known.
// It is a *mux.Stream.
func (c *Client) DialLeader(ctx context.Context, id shard.ID) (conn net.Conn, err error) {
	_, err = c.tryLeader(ctx, request{Purpose: forLeader, Shard: id}, func(ctx context.Context, l leader) (err error) {
		conn, err = c.connectLeader(ctx, l, id)
		return err
	})
	return conn, err
}

// Invite allows a node to join a cluster of one shard.
func (c *Client) Invite(ctx context.Context, address string) error {
	return c.Shard(shard.Meta).Invite(ctx, address, 0)
}

// Remove removes a member or an invitation from a cluster of one shard. The node stops, unless
// Shard.Remove has ever been used in this cluster.
func (c *Client) Remove(ctx context.Context, address string) error {
	return c.change(ctx, request{Purpose: forRemove, Target: address})
}

// Transfer makes a member the leader of a cluster of one shard.
func (c *Client) Transfer(ctx context.Context, address string) error {
	return c.Shard(shard.Meta).Transfer(ctx, address)
}

func (c *Client) change(ctx context.Context, r request) error {
	conn, _, err := c.askLeader(ctx, r)
	if err == nil {
		conn.Close()
	}
	return err
}

// askLeader repeats a hello until the leader accepts it or refuses it permanently.
func (c *Client) askLeader(ctx context.Context, r request) (conn *Conn, l leader, err error) {
	l, err = c.tryLeader(ctx, r, func(ctx context.Context, l leader) (err error) {
		conn, _, err = c.open(ctx, l.address, r)
		return err
	})
	return conn, l, err
}

func (c *Client) tryLeader(ctx context.Context, r request, try func(context.Context, leader) error) (leader, error) {
	var last error
	for {
		l, changed, err := c.tracker.leader(r.Shard, r.Purpose == forLeader)
		var retry <-chan time.Time
		switch {
		case errors.Is(err, net.ErrClosed), err != nil && r.Purpose != forLeader:
			return l, err
		case l.address != "":
			attempt, cancel := context.WithCancel(ctx)
			stop := context.AfterFunc(l.current, cancel)
			err := try(attempt, l)
			stop()
			cancel()
			if err == nil || errors.Is(err, parley.NotAllowed) || (refusal(err) != nil && r.Purpose != forLeader) {
				return l, err
			}
			retry = time.After(max(retryInterval, backoff(0, err)))
			if ctx.Err() == nil {
				last = err
			}
		default:
			last = nil
		}
		select {
		case <-changed:
		case <-retry:
		case <-ctx.Done():
			if last == nil {
				last = c.tracker.explain(r.Shard)
			}
			return l, fmt.Errorf("%w: %w", ctx.Err(), last)
		}
	}
}
