package peer

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// The methods of this file answer from the views that the client has received, without a request.

// Location is where a node runs.
type Location struct {
	Address string `json:"address"`
	Zone    string `json:"zone,omitempty"`
	Region  string `json:"region,omitempty"`
}

// Map returns the newest shard map that is known, or nil before any node has reported one.
// It only gains boundaries, unless the client's peers turn out to belong to another cluster.
func (c *Client) Map() shard.Map {
	if m := c.tracker.shardMap.Load(); m != nil {
		return *m
	}
	c.Changed() // connects
	return nil
}

// AwaitMap returns the map once there is one, and every reachable node has contributed to it.
func (c *Client) AwaitMap(ctx context.Context) (shard.Map, error) {
	for {
		changed := c.Changed()
		c.tracker.settle(ctx)
		if m := c.Map(); m != nil {
			return m, nil
		}
		select {
		case <-changed:
		case <-c.tracker.ctx.Done():
			return nil, net.ErrClosed
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", ctx.Err(), c.tracker.explain(shard.Meta))
		}
	}
}

// Changed returns a channel that is closed when the map, a leader, a membership or the nodes
// may have changed. Call it before reading those. After Close it is never closed.
func (c *Client) Changed() <-chan struct{} {
	t := &c.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	t.start()
	return t.changed
}

// Cluster returns the ID of the cluster that the client follows, or 0.
func (c *Client) Cluster() replica.ID { return c.tracker.clusterID() }

// Nodes returns the nodes that the client is connected to, sorted by address. They include those
// that host no shard.
func (c *Client) Nodes() (nodes []Location) {
	t := &c.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	t.start()
	for address, w := range t.watches {
		if w.connected {
			nodes = append(nodes, Location{address, w.view.Zone, w.view.Region})
		}
	}
	slices.SortFunc(nodes, func(a, b Location) int { return strings.Compare(a.Address, b.Address) })
	return nodes
}

// Leader returns the node that leads the shard and serves, if one is known.
func (s Shard) Leader() (Location, bool) {
	l, _, _ := s.client.tracker.leader(s.id, true) // an error leaves the address empty
	return Location{l.address, l.zone, l.region}, l.address != ""
}

// Members returns the addresses in the newest membership that a reachable replica reports.
// Do not modify them.
func (s Shard) Members() (members, invited []string) {
	t := &s.client.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	t.start()
	if g := t.groups[s.id]; g != nil {
		return g.newest.Members, g.newest.Invited
	}
	return nil, nil
}

// Removed returns replica.ErrNotMember or replica.ErrReleased if the shard has a leader, and its
// newest membership is later than the given version and has no member at an address.
func (s Shard) Removed(address string, version uint64) error {
	l, _, _ := s.client.tracker.leader(s.id, false) // an error leaves the address empty
	t := &s.client.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	switch g := t.groups[s.id]; {
	case l.address == "" || g.newest.Version <= version || slices.Contains(g.newest.Members, address):
		return nil
	case slices.ContainsFunc(s.client.self.Load().Previous, func(a string) bool { return slices.Contains(g.newest.Members, a) }):
		return nil // the node has moved, and the shard may not know yet
	case g.newest.Placed:
		return replica.ErrReleased
	}
	return replica.ErrNotMember
}
