// Package placement decides which shards a cluster has and which nodes hold their replicas, and
// carries out the splits and moves that lead there. The leader of shard.Meta runs it.
package placement

import (
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

// NodesMax limits the nodes of a cluster.
const NodesMax = 256

// Layout is the nodes of a cluster and the shards on them.
type Layout struct {
	Nodes  []Node  `json:"nodes"`  // by address
	Shards []Shard `json:"shards"` // by partition

	regions Regions // stored under its own key
	usage   *usage  // set while replicas are placed
}

// Node is a machine that can hold replicas.
type Node struct {
	Address string `json:"address"`
	Zone    string `json:"zone,omitempty"`
	Region  string `json:"region,omitempty"`
	Drained bool   `json:"drained,omitempty"` // it must hold no replica
	Down    bool   `json:"down,omitempty"`    // it did not answer, so it gets no new replica
}

// Shard is a range of partitions and the nodes that hold it.
type Shard struct {
	shard.Range
	// Replicas are the addresses of the voters. The first leads. In the home layout, its region is the shard's.
	Replicas []string `json:"replicas"`
}

func (l *Layout) clone() *Layout {
	c := &Layout{Nodes: slices.Clone(l.Nodes), Shards: slices.Clone(l.Shards), regions: l.regions}
	for i := range c.Shards {
		c.Shards[i].Replicas = slices.Clone(c.Shards[i].Replicas)
	}
	return c
}

func (l *Layout) find(address string) (int, bool) {
	return sort.Find(len(l.Nodes), func(i int) int { return strings.Compare(address, l.Nodes[i].Address) })
}

func (l *Layout) node(address string) *Node {
	if i, ok := l.find(address); ok {
		return &l.Nodes[i]
	}
	return nil
}

// include adds the nodes at some addresses unless they are there.
func (l *Layout) include(addresses ...string) {
	for _, address := range addresses {
		if i, ok := l.find(address); !ok {
			l.Nodes = slices.Insert(l.Nodes, i, Node{Address: address})
		}
	}
}

func (l *Layout) addresses() []string {
	all := make([]string, len(l.Nodes))
	for i, n := range l.Nodes {
		all[i] = n.Address
	}
	return all
}

// owner returns the index of the shard that has a partition, or -1.
func (l *Layout) owner(p parley.PartitionID) int {
	if i := sort.Search(len(l.Shards), func(i int) bool { return l.Shards[i].To > p }); i < len(l.Shards) {
		return i
	}
	return -1
}

// within returns copies of the shards that begin in a range.
func (l *Layout) within(r shard.Range) (shards []Shard) {
	for i := l.owner(r.From); i >= 0 && i < len(l.Shards) && l.Shards[i].From < r.To; i++ {
		if s := l.Shards[i]; r.Has(s.From) {
			shards = append(shards, Shard{s.Range, slices.Clone(s.Replicas)})
		}
	}
	return shards
}

// current returns the layout that the cluster has, or will have after some jobs. l is the last that
// was planned. A shard without a leader is taken to be where l has it, and a member of l that has
// lost its data to be returning.
func (l *Layout) current(seen *Observation, jobs []Job) (*Layout, error) {
	c := &Layout{Nodes: slices.Clone(l.Nodes), regions: l.regions}
	for i := range seen.Shards {
		s := &seen.Shards[i]
		planned := l.within(s.Range)
		if len(s.Replicas) == 0 {
			if len(planned) == 0 || planned[0].From != s.From || planned[len(planned)-1].To != s.To {
				return nil, fmt.Errorf("%w: shard %d has no leader", parley.Unavailable, s.From)
			}
			c.Shards = append(c.Shards, planned...)
			continue
		}
		replicas := slices.Clone(s.Replicas)
		for _, address := range s.Joining {
			if len(planned) > 0 && slices.Contains(planned[0].Replicas, address) && !slices.Contains(replicas, address) {
				replicas = append(replicas, address)
			}
		}
		c.include(replicas...)
		if k := slices.IndexFunc(jobs, func(j Job) bool { return j.Shard == s.From }); k >= 0 {
			replicas = jobs[k].apply(s, replicas)
		}
		c.Shards = append(c.Shards, Shard{s.Range, replicas})
	}
	for _, s := range c.Shards {
		c.include(s.Replicas...)
	}
	seen.Describe(c.Nodes)
	return c, nil
}

// Holds returns the IDs of the shards that have a replica on a node.
func (l *Layout) Holds(address string) (ids []shard.ID) {
	for _, s := range l.Shards {
		if slices.Contains(s.Replicas, address) {
			ids = append(ids, s.From)
		}
	}
	return ids
}

func size(r shard.Range) int { return int(r.To - r.From) }

// refusal says why a change is impossible.
type refusal struct{ error }

func refuse(format string, args ...any) error { return refusal{fmt.Errorf(format, args...)} }
