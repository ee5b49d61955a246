package term

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/shard"
)

// Calls carries the calls of a node's leaders, and answers those for the whole node. It
// implements shard.Nodes.
type Calls struct {
	address string
	client  *peer.Client
	stores  *Stores
	node    *shard.Node
	stop    func()

	partitions atomic.Int64 // for the time until the node's client has a map; a leader sets it before its first call
}

// OpenCalls starts to answer the calls for the node at a cluster address. It adds them to the node's other routes.
func OpenCalls(address string, client *peer.Client, stores *Stores, routes *http.ServeMux) *Calls {
	c := &Calls{address: address, client: client, stores: stores}
	c.node = shard.NewNode(c)
	routes.Handle("/", c.node.Peers())
	c.stop = client.ServeNode(routes)
	return c
}

// Close accepts a nil receiver.
func (c *Calls) Close() {
	if c != nil {
		c.stop()
		c.node.Close()
	}
}

// Peers returns those of the node as a whole.
func (c *Calls) Peers() *shard.Peers { return c.node.Peers() }

// lead returns the peers of a leader.
func (c *Calls) lead(own shard.Range, partitions int) *shard.Peers {
	c.partitions.Store(int64(partitions))
	return c.node.Lead(own)
}

// Address implements shard.Nodes.
func (c *Calls) Address() string { return c.address }

// Map implements shard.Nodes.
func (c *Calls) Map() shard.Map {
	if m := c.client.Map(); m != nil {
		return m
	}
	return shard.NewMap(int(c.partitions.Load()))
}

// DialLeader implements shard.Nodes.
func (c *Calls) DialLeader(ctx context.Context, id shard.ID) (net.Conn, error) {
	return c.stores.PreferLocal(id, c.client.Shard(id).Dial)(ctx)
}

// DialNode implements shard.Nodes.
func (c *Calls) DialNode(ctx context.Context, address string) (net.Conn, error) {
	return c.client.DialNode(ctx, address)
}

// PreferLocal reaches a leader on this node without TCP and TLS.
func (s *Stores) PreferLocal(id shard.ID, dial link.Dial) link.Dial {
	local := func() (net.Conn, error) {
		if t := s.Of(id).Term(); t != nil {
			return t.local.Dial()
		}
		return nil, net.ErrClosed
	}
	return func(ctx context.Context) (net.Conn, error) {
		if conn, err := local(); err == nil {
			return conn, nil
		}
		remote, err := dial(ctx)
		if err != nil {
			return nil, err
		}
		if conn, err := local(); err == nil { // this node has won the election meanwhile
			_ = remote.Close() // it was never used
			return conn, nil
		}
		return remote, nil
	}
}
