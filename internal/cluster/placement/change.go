package placement

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

// ReplicasMax limits the replicas of a shard. A move needs room for one more.
const ReplicasMax = 7

// ReplicasDefault is the default number of replicas of each shard, in a cluster with several shards.
const ReplicasDefault = 3

// Change is a request to change the layout. Its parts apply in the order of the fields. Applying
// it twice gives the same layout as applying it once.
type Change struct {
	Add    string `json:"add,omitempty"`    // the address of a node that may hold replicas
	Remove string `json:"remove,omitempty"` // the address of a node that holds none

	Shards  int                `json:"shards,omitempty"`   // halve the largest shard until there are this many
	SplitAt parley.PartitionID `json:"split_at,omitempty"` // make a shard begin at this partition

	Move  *Move  `json:"move,omitempty"`
	Drain string `json:"drain,omitempty"` // the address of a node

	// Both require Rebalance. With Home, all shards move to LeaderRegion, or else to the region of shard 0's leader.
	Layout       string  `json:"layout,omitempty"`        // Home or Spread
	LeaderRegion *string `json:"leader_region,omitempty"` // "" for no preference

	Replicas  int  `json:"replicas,omitempty"` // of each shard; requires Rebalance
	Rebalance bool `json:"rebalance,omitempty"`

	Pause    bool  `json:"pause,omitempty"`    // begin no further step until the next change
	Rate     int64 `json:"rate,omitempty"`     // bytes per second of each snapshot; 0 for the sender's limit
	Parallel int   `json:"parallel,omitempty"` // how many shards change at once
	DryRun   bool  `json:"dry_run,omitempty"`

	Repair *SettingsChange `json:"repair,omitempty"` // allows no other field

	refills *[]Refill // see Controller.Refill
}

// Move moves one replica of a shard from one node to another, or all of them to a region.
type Move struct {
	Shard  shard.ID `json:"shard"`
	From   string   `json:"from,omitempty"`
	To     string   `json:"to,omitempty"`
	Region string   `json:"region,omitempty"`
}

// places reports whether the change concerns shards, and not only the list of nodes or the pace.
func (c *Change) places() bool {
	rest := *c
	rest.Add, rest.Remove, rest.Pause, rest.Rate, rest.Parallel, rest.DryRun = "", "", false, 0, 0, false
	return !reflect.ValueOf(rest).IsZero()
}

// pin returns the shards whose replicas self-repair does not balance after the change.
func (c *Change) pin(pinned []shard.ID) []shard.ID {
	if c.Rebalance {
		return nil
	} else if c.Move != nil && !slices.Contains(pinned, c.Move.Shard) {
		return append(slices.Clone(pinned), c.Move.Shard)
	}
	return pinned
}

// apply changes the layout. After an error the layout must be discarded.
func (c *Change) apply(l *Layout) error {
	for _, part := range []func(*Layout) error{c.check, c.nodes, c.split, c.move, c.drain, c.setRegions, c.rebalance, c.refill} {
		if err := part(l); err != nil {
			return err
		}
	}
	return nil
}

func (c *Change) check(l *Layout) error {
	switch partitions := int(l.Shards[len(l.Shards)-1].To); {
	case c.Shards < 0 || c.Shards > partitions:
		return refuse("a cluster with %d partitions can have 1 to %[1]d shards, not %d", partitions, c.Shards)
	case c.Shards > 0 && c.Shards < len(l.Shards):
		return refuse("the cluster has %d shards, and shards cannot be joined", len(l.Shards))
	case int(c.SplitAt) >= partitions:
		return refuse("there is no partition %d; the last is %d", c.SplitAt, partitions-1)
	case c.Replicas < 0 || c.Replicas > ReplicasMax:
		return refuse("a shard can have 1 to %d replicas, not %d", ReplicasMax, c.Replicas)
	case c.Rate < 0 || c.Parallel < 0:
		return refuse("the rate and the number of parallel changes must not be negative")
	case len(l.Nodes) > NodesMax:
		return refuse("a cluster can have %d nodes", NodesMax)
	}
	return nil
}

func (c *Change) nodes(l *Layout) error {
	if n := l.node(c.Add); n != nil {
		n.Drained = false
	}
	if held := l.Holds(c.Remove); len(held) > 0 {
		return refuse(`%s holds replicas of the shards %v; run "parley cluster drain %[1]s" first`, c.Remove, held)
	}
	l.Nodes = slices.DeleteFunc(l.Nodes, func(n Node) bool { return n.Address == c.Remove })
	return nil
}

func (c *Change) split(l *Layout) error {
	for len(l.Shards) < c.Shards {
		largest := slices.MaxFunc(l.Shards, func(a, b Shard) int { return size(a.Range) - size(b.Range) })
		l.splitAt(largest.From + parley.PartitionID(size(largest.Range)/2))
	}
	l.splitAt(c.SplitAt)
	return nil
}

func (l *Layout) splitAt(p parley.PartitionID) {
	if i := l.owner(p); l.Shards[i].From != p {
		upper := Shard{shard.Range{From: p, To: l.Shards[i].To}, slices.Clone(l.Shards[i].Replicas)}
		l.Shards[i].To = p
		l.Shards = slices.Insert(l.Shards, i+1, upper)
	}
}

func (c *Change) move(l *Layout) error {
	m := c.Move
	if m == nil {
		return nil
	}
	i := l.owner(m.Shard)
	if i < 0 || l.Shards[i].From != m.Shard {
		return refuse(`there is no shard %d; "parley cluster status" lists them`, m.Shard)
	}
	s := &l.Shards[i]
	if m.Region != "" && l.regions.Spread {
		return refuse(`shard %d is spread over regions; move the leaders with "parley cluster rebalance --set-leader-region %s"`,
			s.From, m.Region)
	} else if m.Region != "" {
		if err := l.fill(s, m.Region, len(s.Replicas)); err != nil {
			return err
		}
		l.balanceLeaders(s)
		return nil
	}
	from, to := slices.Index(s.Replicas, m.From), l.node(m.To)
	switch has := slices.Contains(s.Replicas, m.To); {
	case has && from < 0:
	case has:
		return refuse("%s already holds a replica of shard %d", m.To, s.From)
	case from < 0:
		return refuse("shard %d has no replica on %q, but on %v", s.From, m.From, s.Replicas)
	case to == nil || to.Drained:
		return refuse(`%q is not a node that may hold replicas; run "parley cluster add --spare %[1]s" first`, m.To)
	case to.Down:
		return refuse("%s does not answer", m.To)
	case l.regions.Spread && !l.admits(s, l.targetOf(s), to, m.From):
		return refuse("%s is in the region %q, but shard %d needs named regions with at most %d of its replicas in each",
			m.To, to.Region, s.From, regionMax(len(s.Replicas)))
	case !l.admits(s, l.targetOf(s), to, m.From):
		return refuse(`%s is in the region %q, and shard %d in %q; move the whole shard with "parley cluster move %[3]d --to-region %[2]s"`,
			m.To, to.Region, s.From, l.region(s))
	default:
		s.Replicas[from] = m.To
	}
	return nil
}

func (c *Change) drain(l *Layout) error {
	if c.Drain == "" {
		return nil
	}
	n := l.node(c.Drain)
	if n == nil {
		return refuse(`%q is not a node of the cluster; "parley cluster status" lists them`, c.Drain)
	}
	n.Drained = true
	for _, id := range l.Holds(c.Drain) {
		s := &l.Shards[l.owner(id)]
		led := s.Replicas[0] == c.Drain
		if err := l.fill(s, l.region(s), len(s.Replicas)); err != nil {
			return err
		}
		if led {
			l.balanceLeaders(s)
		}
	}
	return nil
}

func (c *Change) rebalance(l *Layout) error {
	if !c.Rebalance {
		return nil
	}
	all := make([]*Shard, len(l.Shards))
	for i := range l.Shards {
		all[i] = &l.Shards[i]
		replicas := cmp.Or(c.Replicas, len(all[i].Replicas))
		if l.regions.Spread && replicas < spreadMin {
			return refuse("a shard needs %d replicas to survive the loss of a region, not %d; use --set-replicas", spreadMin, replicas)
		}
		if err := l.fill(all[i], l.region(all[i]), replicas); err != nil {
			return err
		}
	}
	l.balanceReplicas()
	l.balanceLeaders(all...)
	return nil
}
