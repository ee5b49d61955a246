package placement

import (
	"context"
	"slices"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/shard"
)

// Observation is the cluster at one time.
type Observation struct {
	Machines map[string]Machine // the nodes that have answered, by address
	Shards   []State            // by partition; that of a shard without a leader has no replicas
}

// Machine is what a node says about itself.
type Machine struct {
	Zone, Region string
	Release      string
	Rules        uint32 // the newest version that it can apply

	// A node that takes part in a restore leaves these 0.
	Started            int64 // differs after a restart
	DiskFree, DiskSize int64
}

// States returns those of all shards. The map may lack a split, or be nil.
func States(known shard.Map, state func(shard.ID) (State, error)) (all []State) {
	if known == nil {
		return []State{{Problem: "no node answers"}}
	}
	for _, r := range known {
		for r.From < r.To {
			s, err := state(r.From)
			if err != nil || s.To <= r.From || s.To > r.To {
				s = State{Shard: Shard{Range: r}, Problem: "it has no leader"}
			}
			all, r.From = append(all, s), s.To
		}
	}
	return all
}

// Describe sets the zone and region of the nodes that have answered, and marks the others as down.
func (o *Observation) Describe(nodes []Node) {
	for i := range nodes {
		m, answered := o.Machines[nodes[i].Address]
		nodes[i].Down = !answered
		if answered {
			nodes[i].Zone, nodes[i].Region = m.Zone, m.Region
		}
	}
}

// state returns that of a shard with a leader, or nil.
func (o *Observation) state(id shard.ID) *State {
	i, ok := slices.BinarySearchFunc(o.Shards, id, func(s State, id shard.ID) int { return int(s.From) - int(id) })
	if !ok || len(o.Shards[i].Replicas) == 0 {
		return nil
	}
	return &o.Shards[i]
}

// observe asks the nodes of a layout, and all others that are known.
func (c *Controller) observe(ctx context.Context, l *Layout, more ...string) *Observation {
	ctx, cancel := context.WithTimeout(ctx, observeMax)
	defer cancel()
	for c.opts.Cluster.Map() == nil && ctx.Err() == nil { // not even this node has answered yet
		timing.Sleep(ctx, pollEvery)
	}
	o := c.opts.Cluster.Observe(ctx, append(l.addresses(), without(more, []string{""})...))
	return &o
}
