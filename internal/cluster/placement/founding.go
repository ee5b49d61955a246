package placement

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// allVote reports whether a new cluster has one shard, of which all its peers are voters.
func (o *Options) allVote() bool { return o.Shards <= 1 && o.Replicas == 0 }

func (o *Options) replicas() int {
	if o.allVote() {
		return len(o.Peers)
	}
	return cmp.Or(o.Replicas, min(ReplicasDefault, len(o.Peers)))
}

// CheckFounding returns an error if a new cluster with these options cannot be placed on its nodes.
func (o *Options) CheckFounding(nodes []Node) error {
	_, _, err := o.chooseLayout(countNodes(nodes), o.Region)
	return err
}

// chooseLayout returns the layout of a new cluster, and the region of its leaders. founder is the region of its first leader.
func (o *Options) chooseLayout(nodes nodesByRegion, founder string) (layout, leader string, err error) {
	replicas := o.replicas()
	leader = o.LeaderRegion
	switch {
	case replicas > len(o.Peers):
		return "", "", fmt.Errorf("--replicas (%d) is more than the %d nodes of --peers", replicas, len(o.Peers))
	case leader != "" && nodes[leader] == 0:
		return "", "", fmt.Errorf("--leader-region (%s) is not the --region of any node (%v)", leader, nodes)
	case nodes.canSpread(replicas):
		return Spread, leader, nil
	case nodes[cmp.Or(leader, founder)] >= replicas, o.allVote() && leader == "":
		return Home, leader, nil
	}
	for _, region := range slices.Sorted(maps.Keys(nodes)) {
		if leader == "" && region != "" && nodes[region] >= replicas {
			return Home, region, nil
		}
	}
	return "", "", fmt.Errorf("the %d replicas of a shard must all be in %s, or in three or more regions with fewer than half in each (%v); "+
		"correct --region or add nodes, see docs/operate/regions.md", replicas, cmp.Or(leader, "one region"), nodes)
}

// origin is where a cluster without a plan of its own comes from.
type origin int

const (
	fromScratch origin = iota
	fromBackup
	fromRelease // an earlier one, which could not place it
)

// firstChange returns the change that places the shards of a cluster without a plan. before is the layout of a restored backup.
func (o *Options) firstChange(l *Layout, states []State, from origin, before Regions) (*Change, error) {
	first := &Change{Shards: max(o.Shards, len(states)), Rebalance: true}
	if !o.allVote() {
		first.Replicas = o.replicas()
	}
	nodes, founder := countNodes(l.Nodes), l.regionOf(states[0].Replicas[0])
	switch fits := nodes[founder] >= o.replicas(); {
	case fits && from != fromScratch && !before.Spread && o.LeaderRegion == "":
		return first, nil
	case !fits && from == fromRelease:
		return nil, fmt.Errorf("the home layout needs %d nodes in the region of the leader (%v)", o.replicas(), nodes)
	}
	wanted := *o
	if from == fromBackup && nodes[o.LeaderRegion] == 0 { // the restore may follow the loss of that region
		wanted.LeaderRegion = ""
	}
	layout, leader, err := wanted.chooseLayout(nodes, founder)
	if layout == Spread && nodes[before.Leader] > 0 {
		leader = cmp.Or(leader, before.Leader)
	}
	first.Layout, first.LeaderRegion = layout, &leader
	return first, err
}

// storeFirstPlan plans a cluster that has no plan of its own. One that cannot be placed stays as it is, and reports why.
func (c *Controller) storeFirstPlan(from origin, before Regions) error {
	o := &c.opts
	empty, p := &plan{Incarnation: o.Incarnation}, &plan{Incarnation: o.Incarnation}
	if o.allVote() && (o.Region == "" || len(o.Peers) < spreadMin) {
		return c.store(empty)
	}
	p.include(o.Peers...)
	seen := c.observe(c.ctx, &p.Layout)
	seen.Describe(p.Nodes)
	states := seen.Shards
	for _, s := range states {
		if len(s.Replicas) == 0 {
			return fmt.Errorf("shard %d has no leader", s.From)
		} else if len(s.Joining) > 0 {
			return fmt.Errorf("%s has not joined yet", s.Joining[0])
		}
	}
	if i := slices.IndexFunc(p.Nodes, func(n Node) bool { return n.Down }); i >= 0 {
		return fmt.Errorf("%s does not answer", p.Nodes[i].Address)
	}
	first, err := o.firstChange(&p.Layout, states, from, before)
	if err != nil {
		p.Unplanned = fmt.Sprintf(`the shards were not placed as configured: %v. `+
			`Choose a layout with "parley cluster rebalance --set-layout", and add shards with "parley cluster split"`, err)
		return c.store(p)
	} else if o.allVote() && first.Layout != Spread {
		return c.store(empty)
	}
	p, err = changed(p, seen, nil, first)
	if err != nil {
		return err
	}
	p.Founding = true
	if len(states) == 1 {
		p.groupLeaders(states[0].Replicas[0])
	}
	if err := c.store(p); err != nil {
		return err
	}
	if len(p.Shards) > len(states) { // a restored cluster had its shards already
		c.warn(FoundingWarning(len(p.Shards), len(o.Peers)))
	}
	return nil
}
