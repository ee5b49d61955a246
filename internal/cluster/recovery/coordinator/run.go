package coordinator

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/shard"
)

// The routes of a leader. Each takes a POST that can be repeated.
const (
	// IncarnationPath takes the shard's new parley.Incarnation, and returns the IDs of its API keys.
	IncarnationPath = "/cluster/recovery/incarnation"
	// UnfinishedPath returns a recovered shard's peer.Unfinished.
	UnfinishedPath = "/cluster/recovery/unfinished"
	// RepeatPath takes a Repeat, and returns descriptions of what it could not repeat.
	RepeatPath = "/cluster/recovery/repeat"
	// RefillPath, of shard 0, takes a list of placement.Refill.
	RefillPath = "/cluster/recovery/refill"
	// FinishPath lets a recovered shard serve clients.
	FinishPath = "/cluster/recovery/finish"
)

// Repeat asks a shard to repeat the erasures and revocations that the recovered shards may lack.
type Repeat struct {
	Recovered []shard.Range `json:"recovered"`
	Since     time.Time     `json:"since"`
	Names     []string      `json:"names"` // of the objects at the backup locations, sorted

	HoldsOnly bool `json:"holds_only,omitempty"` // all shards repeat their holds before any erases
}

// Outcome is the result of Run.
type Outcome struct {
	NotRepeated []string `json:"not_repeated"` // revocations that the operator must check
	Warnings    []string `json:"warnings"`
}

// termGap is how far a new group's first term is above all known ones. Terms rise by one in an
// election, so no member of the old group gets there.
const termGap = 1 << 20

// Run carries out a plan. The order of its steps matters:
//
//  1. The fences stop the old groups, also those whose members return later.
//  2. The other shards change their incarnation, so that no client can reach a recovered shard
//     without having been told. A repeated run draws another, which a lost history cannot have had.
//  3. The survivors found new groups, which serve other shards but no clients.
//  4. Erasures and revocations are repeated, and more replicas planned.
//  5. The recovered shards serve clients.
func (p *Plan) Run(ctx context.Context) (out Outcome, err error) {
	out = Outcome{NotRepeated: []string{}, Warnings: []string{}}
	// The random part orders the groups of two commands that run at once.
	term, incarnation := p.seen.term+termGap+rand.Uint64N(termGap), parley.Incarnation(rand.Uint64()|1) //nolint:gosec // no secrets
	lost := slices.DeleteFunc(slices.Clone(p.Shards), func(l Loss) bool { return l.Resumed })
	if len(lost) > 0 || p.Uneven {
		var keys []string
		err = p.fence(ctx, lost, term)
		if err == nil {
			err = p.restore(ctx, lost)
		}
		if err == nil {
			keys, err = p.announce(ctx, lost, incarnation)
		}
		if err == nil {
			err = p.refound(ctx, lost, peer.Refound{Fence: peer.Fence{Term: term}, Placed: p.seen.placed, Incarnation: incarnation, APIKeys: keys})
		}
	}
	if err != nil || len(p.Shards) == 0 {
		return out, err
	}
	out.NotRepeated, err = p.repeat(ctx)
	if err != nil {
		return out, err
	}
	if err := p.refill(ctx); err != nil {
		out.Warnings = append(out.Warnings, fmt.Sprintf(`cannot plan more replicas; run "parley cluster rebalance --set-replicas N": %v`, err))
	}
	p.opts.Progress("opening the recovered shards to clients")
	return out, each(p.Shards, func(_ int, l Loss) error { return p.post(ctx, l.From, FinishPath, true, new(bool)) })
}

func (p *Plan) order(ctx context.Context, address string, o peer.Order) error {
	_, err := p.opts.Client.Order(ctx, address, o)
	return err
}

func (p *Plan) fence(ctx context.Context, lost []Loss, term uint64) error {
	var fences []peer.Fence
	for _, l := range lost {
		fences = append(fences, peer.Fence{Range: l.Range, Term: term})
	}
	if len(fences) == 0 {
		return nil
	}
	p.opts.Progress("fencing the old groups")
	return each(p.seen.nodes, func(_ int, n peer.Inventory) error { return p.order(ctx, n.Address, peer.Order{Fences: fences}) })
}

func (p *Plan) restore(ctx context.Context, lost []Loss) error {
	return each(p.seen.nodes, func(_ int, n peer.Inventory) error {
		for _, l := range lost {
			if !l.Restore || l.Node != n.Address {
				continue
			}
			p.opts.Progress(fmt.Sprintf("restoring shard %d on %s", l.From, l.Node))
			restore := &peer.Restore{Range: l.Range, Location: l.Location, Store: p.seen.store}
			if err := p.order(ctx, l.Node, peer.Order{Restore: restore}); err != nil {
				return fmt.Errorf("restore shard %d: %w", l.From, err)
			}
		}
		return nil
	})
}

// announce changes the incarnation of all shards that are not lost, also of those that a split makes
// meanwhile. It returns the API keys that they accept, or nil if none knows.
func (p *Plan) announce(ctx context.Context, lost []Loss, to parley.Incarnation) (keys []string, err error) {
	p.opts.Progress("changing the incarnation of the other shards")
	var mu sync.Mutex
	done := map[shard.Range]bool{}
	for _, l := range lost {
		done[l.Range] = true
	}
	for {
		open := slices.DeleteFunc(slices.Clone(p.seen.shards), func(g group) bool { return done[g.Range] })
		if len(open) == 0 {
			slices.Sort(keys)
			return slices.Compact(keys), nil
		}
		err := each(open, func(_ int, g group) error {
			var own []string
			err := p.post(ctx, g.From, IncarnationPath, to, &own)
			mu.Lock()
			defer mu.Unlock()
			done[g.Range] = true
			if own != nil {
				keys = append(own, keys...)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		seen, err := look(ctx, p.opts.Client, p.opts.Peers)
		if err != nil {
			return nil, err
		}
		p.seen = seen
	}
}

func (p *Plan) refound(ctx context.Context, lost []Loss, common peer.Refound) error {
	return each(lost, func(_ int, l Loss) error {
		p.opts.Progress(fmt.Sprintf("recovering shard %d on %s", l.From, l.Node))
		o := common
		o.Range, o.Former = l.Range, l.Voters
		if len(o.Former) == 0 {
			o.Former = p.usualVoters(l.Node)
		}
		if err := p.order(ctx, l.Node, peer.Order{Refound: &o}); err != nil {
			return fmt.Errorf("recover shard %d: %w", l.From, err)
		}
		return nil
	})
}

// usualVoters returns as many addresses as another shard has members, for one of which no replica is
// left. All but the first are empty: the placement plan chooses those.
func (p *Plan) usualVoters(first string) []string {
	voters := []string{first}
	for _, g := range p.seen.shards {
		if m := g.members(); m != nil {
			return append(voters, make([]string, len(m.Members)-1)...)
		}
	}
	return voters
}

// repeat waits for the new leaders, and has all shards repeat what they know.
func (p *Plan) repeat(ctx context.Context) (notRepeated []string, err error) {
	p.opts.Progress("repeating erasures and revocations")
	r := Repeat{Names: p.names}
	planned := slices.Clone(p.Shards)
	err = each(p.Shards, func(i int, l Loss) error {
		var u peer.Unfinished
		err := p.post(ctx, l.From, UnfinishedPath, true, &u)
		p.Shards[i].Newest, p.Shards[i].Voters = u.Since, u.Former
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, l := range p.Shards {
		r.Since, r.Recovered = p.since(), append(r.Recovered, l.Range)
	}
	for i, l := range planned {
		if l.Restore && l.Newest.After(p.Shards[i].Newest) { // a backup is complete beyond its last change
			p.Shards[i].Newest = l.Newest
		}
	}
	if len(revocation.Holds(revocation.ParseAll(r.Names), true)) > 0 {
		holds := r
		holds.HoldsOnly = true
		err := each(p.seen.shards, func(_ int, g group) error { return p.post(ctx, g.From, RepeatPath, holds, new([]string)) })
		if err != nil {
			return nil, err
		}
	}
	failed := make([][]string, len(p.seen.shards))
	err = each(p.seen.shards, func(i int, g group) error { return p.post(ctx, g.From, RepeatPath, r, &failed[i]) })
	return append([]string{}, slices.Concat(failed...)...), err
}

// refillWithin limits the wait for the placement controller, during which the recovered shards serve nobody.
const refillWithin = 30 * time.Second

// refill does nothing in a cluster of one shard on all nodes, whose former members are invited.
func (p *Plan) refill(ctx context.Context) error {
	if !p.seen.placed {
		return nil
	}
	p.opts.Progress("planning more replicas")
	ctx, cancel := context.WithTimeout(ctx, refillWithin)
	defer cancel()
	var refills []placement.Refill
	for _, l := range p.Shards {
		refills = append(refills, placement.Refill{Range: l.Range, Survivor: l.Node, Former: l.Voters})
	}
	return p.post(ctx, shard.Meta, RefillPath, refills, new(placement.Report))
}
