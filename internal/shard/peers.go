package shard

import (
	"context"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/parleychat/parley"
)

// Cluster is how a process finds the shards.
type Cluster interface {
	// Map returns the newest map that is known.
	Map() Map
	// DialLeader returns a connection on which HTTP/1.1 reaches a shard's leader. It waits
	// through elections until ctx ends.
	DialLeader(ctx context.Context, id ID) (net.Conn, error)
}

// Simulation is a Cluster in which one goroutine acts at a time. Its Peers make their calls one after
// another, and their users start no goroutines that make calls.
type Simulation interface {
	Cluster
	// Now replaces the monotonic clock.
	Now() time.Time
	// Wait lets some time pass. It reports false if the caller must give up.
	Wait() bool
}

// Peers connects the leader of one shard to the leaders of the others. It lasts for one term at
// most, and a split ends it, so the shard's partitions never change under its users.
type Peers struct {
	own   Range
	node  *Node
	alone bool // the node serves only this leader

	mu       sync.Mutex // guards handlers
	handlers map[string]handler
}

// NewPeers is Node.Lead for a leader that shares its node with no other.
func NewPeers(own Range, c Cluster) *Peers {
	p := NewNode(c).Lead(own)
	p.alone = true
	return p
}

// Close closes the node, if NewPeers has made it.
func (p *Peers) Close() {
	if p.alone {
		p.node.Close()
	}
}

// Node returns what the leader shares with the others of its process.
func (p *Peers) Node() *Node { return p.node }

// Simulation returns the cluster if it is simulated, and otherwise nil. p may be nil.
func (p *Peers) Simulation() Simulation {
	if p == nil {
		return nil
	}
	return p.node.simulation
}

// Now reads the clock by which leases end.
func (p *Peers) Now() time.Time {
	if p.node.simulation != nil {
		return p.node.simulation.Now()
	}
	return time.Now()
}

// Own returns the partitions of this shard.
func (p *Peers) Own() Range { return p.own }

// Owns reports whether a partition is this shard's. Nil, which stands for a store that has no
// other shards, owns every partition.
func (p *Peers) Owns(partition parley.PartitionID) bool { return p == nil || p.own.Has(partition) }

// Map returns the newest map that is known. It always has this shard.
func (p *Peers) Map() Map {
	m := p.node.cluster.Map()
	if p.own != (Range{}) && m.Owner(p.own.From) != p.own {
		return m.With(p.own)
	}
	return m
}

// Several reports whether there are other shards. p may be nil.
func (p *Peers) Several() bool { return p != nil && len(p.Map()) > 1 }

// All returns the set of all partitions.
func (p *Peers) All() Set {
	return Range{To: parley.PartitionID(p.node.cluster.Map().Partitions())}.Set()
}

// Transport sends an HTTP request to the leader of the shard that the URL's host names; see Host.
func (p *Peers) Transport() http.RoundTripper { return p.node.transport }

// Host returns the host name under which Transport reaches a shard.
func Host(id ID) string { return strconv.Itoa(int(id)) }
