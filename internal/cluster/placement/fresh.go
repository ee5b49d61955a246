package placement

import (
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
)

// A voter gets its replica of a child, or at least its ID there, from its replica of the parent. A
// shard is fresh from the plan of its split until all its voters have been seen running. Until then
// they may still need their replicas of the shards before it.

// stillFresh returns the shards of a layout that are new or were fresh, and are not complete now.
func stillFresh(l *Layout, old *plan, seen *Observation) []shard.ID {
	fresh := []shard.ID{}
	for _, s := range l.Shards[1:] {
		i, now := old.owner(s.From), seen.state(s.From)
		existed, complete := i >= 0 && old.Shards[i].From == s.From, now != nil && len(now.Down) == 0
		if !complete && (!existed || old.isFresh(s.From)) {
			fresh = append(fresh, s.From)
		}
	}
	return fresh
}

// isFresh assumes the worst of a pending plan of release 0.2.0, which has no list.
func (p *plan) isFresh(id shard.ID) bool {
	_, listed := slices.BinarySearch(p.Fresh, id)
	return listed || (p.Fresh == nil && p.Pending)
}

// obstacle says why a step must not remove a voter yet, or returns "".
func (w *work) obstacle(ctx context.Context, s State, step Step) string {
	if step.Action != Remove || !slices.Contains(s.Replicas, step.Node) {
		return ""
	}
	for _, later := range w.plan.Shards {
		next, stays := later.From == s.To, slices.Contains(later.Replicas, step.Node)
		if later.From < s.To || !w.plan.isFresh(later.From) || (!next && !stays) {
			continue
		}
		if _, complete := w.complete.Load(later.From); complete {
			continue
		}
		switch child, err := w.state(ctx, later.From); {
		case err != nil && next: // splits are applied in order, so its leader vouches for the data of the earlier children too
			return fmt.Sprintf("the replica on %s stays until shard %d has a leader", step.Node, later.From)
		case stays && slices.Contains(child.Down, step.Node) && !mutant.On(mutant.SplitParentLeavesEarly):
			return fmt.Sprintf("the replica on %s stays until that node runs shard %d; drain the node if it is lost", step.Node, later.From)
		case err == nil && len(child.Down) == 0:
			w.complete.Store(later.From, true)
		}
	}
	return ""
}
