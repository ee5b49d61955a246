package placement

import (
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

// Refill asks for a recovered shard to have as many replicas as it had.
type Refill struct {
	shard.Range
	Survivor string   `json:"survivor"` // the address of its leader
	Former   []string `json:"former"`   // those of its voters before the loss
}

// Refill plans the replicas of recovered shards, on nodes that answer. If there are too few of those,
// the plan waits for nodes at the former addresses.
func (c *Controller) Refill(ctx context.Context, shards []Refill) (*Report, error) {
	return c.Request(ctx, &Change{refills: &shards})
}

// former returns the known addresses of the voters that the recovered shards had.
func (c *Change) former() (addresses []string) {
	if c.refills == nil {
		return nil
	}
	for _, r := range *c.refills {
		addresses = append(addresses, without(r.Former, []string{""})...)
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}

func (c *Change) refill(l *Layout) error {
	if c.refills == nil {
		return nil
	}
	for _, r := range *c.refills {
		l.include(r.Survivor)
		for i := range l.Shards {
			if r.Has(l.Shards[i].From) { // several if a split is pending
				l.refill(&l.Shards[i], r)
			}
		}
	}
	return nil
}

func (l *Layout) refill(s *Shard, r Refill) {
	wanted, planned := min(max(len(r.Former), 1), ReplicasMax), slices.Concat([]string{r.Survivor}, s.Replicas, r.Former)
	s.Replicas = nil
	keep := func(down bool) {
		for _, address := range planned {
			if n := l.node(address); n != nil && !n.Drained && n.Down == down && len(s.Replicas) < wanted && !slices.Contains(s.Replicas, address) {
				s.Replicas = append(s.Replicas, address)
			}
		}
	}
	keep(false)
	_ = l.fill(s, l.node(r.Survivor).Region, wanted) // it adds as many as it can
	if l.regions.Spread {                            // a second copy in one region is better than none
		keep(false)
	}
	keep(true)
	if len(s.Replicas) == 0 {
		s.Replicas = []string{r.Survivor}
	}
}

// Readdress gives a node of the plan another address. It neither begins nor resumes a plan.
func (c *Controller) Readdress(from, to string) error {
	select {
	case <-c.loaded:
	default:
		return fmt.Errorf("%w: the cluster has not planned its shards yet", parley.Unavailable)
	}
	c.changing.Lock()
	defer c.changing.Unlock()
	c.mu.Lock()
	p := *c.plan
	c.mu.Unlock()
	if p.node(from) == nil {
		return nil
	}
	p.Layout = *p.clone()
	moved := *p.node(from)
	moved.Address, moved.Down = to, false
	p.Nodes = slices.DeleteFunc(p.Nodes, func(n Node) bool { return n.Address == from })
	p.include(to)
	*p.node(to) = moved
	for i := range p.Shards {
		s := &p.Shards[i]
		if j := slices.Index(s.Replicas, from); j >= 0 && slices.Contains(s.Replicas, to) {
			s.Replicas = slices.Delete(s.Replicas, j, j+1)
		} else if j >= 0 {
			s.Replicas[j] = to
		}
	}
	p.Jobs = slices.Clone(p.Jobs) // without its job, a shard would keep one replica too many
	for i := range p.Jobs {
		if j := &p.Jobs[i]; j.From == from {
			j.From = to
		} else if j.To == from {
			j.To = to
		}
	}
	p.Jobs = slices.DeleteFunc(p.Jobs, func(j Job) bool { return j.From == j.To })
	return c.store(&p)
}
