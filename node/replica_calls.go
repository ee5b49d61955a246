package node

import (
	"context"
	"net"
	"sync/atomic"

	"github.com/parleychat/parley/internal/cluster/shard"
)

// nodeCalls carries the calls of a node's leaders, and answers those for the whole node. It
// implements shard.Nodes.
type nodeCalls struct {
	replica *Replica
	node    *shard.Node
	stop    func()

	partitions atomic.Int64 // for the time until the node's client has a map; a leader sets it before its first call
}

// open needs the replica's host.
func (c *nodeCalls) open(r *Replica) {
	c.replica = r
	c.node = shard.NewNode(c)
	c.stop = r.host.Client().ServeNode(c.node.Peers())
}

// close may be called without open.
func (c *nodeCalls) close() {
	if c.node != nil {
		c.stop()
		c.node.Close()
	}
}

// lead returns the peers of a leader.
func (c *nodeCalls) lead(own shard.Range, partitions int) *shard.Peers {
	c.partitions.Store(int64(partitions))
	return c.node.Lead(own)
}

func (c *nodeCalls) Address() string { return c.replica.host.Address() }

func (c *nodeCalls) Map() shard.Map {
	if m := c.replica.host.Client().Map(); m != nil {
		return m
	}
	return shard.NewMap(int(c.partitions.Load()))
}

func (c *nodeCalls) DialLeader(ctx context.Context, id shard.ID) (net.Conn, error) {
	return c.replica.preferLocal(id, c.replica.host.Client().Shard(id).Dial)(ctx)
}

func (c *nodeCalls) DialNode(ctx context.Context, address string) (net.Conn, error) {
	return c.replica.host.Client().DialNode(ctx, address)
}
