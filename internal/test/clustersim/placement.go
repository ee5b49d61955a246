package clustersim

import (
	"errors"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// planPlacement schedules splits and moves within some ticks.
func (w *world) planPlacement(ticks int) {
	boundaries := w.random.Perm(partitions - 1)
	for _, i := range boundaries[:pick(w, []int{1, 1, 1, 2, 2, 3})] {
		w.later(w.random.IntN(ticks*2/3), func() { w.splitsDue = append(w.splitsDue, shard.ID(i+1)) })
	}
	var move func()
	move = func() {
		if !w.moveReplica(w.anyNode(), 0) {
			w.later(5, move)
		}
	}
	if w.chance(40) {
		w.later(w.random.IntN(ticks), move)
	}
}

// splitIfDue stops the leader's services and proposes a split. They start again when it has ended.
func (p *member) splitIfDue() {
	w, term := p.w, p.term
	i := slices.IndexFunc(w.splitsDue, func(at shard.ID) bool { return p.serves.Has(at) && at != p.shard })
	if i < 0 || !w.chance(30) || (p.history().stableVoters() == 0 && w.chance(80)) { // that is often refused
		return
	}
	at := w.splitsDue[i]
	p.stopped, p.busy = p.led, true
	p.stopServices()
	w.event(p, "splits proposed", at)
	w.keepDevice()
	if !w.layAmbush(p.history(), w.intact(), stepProposed) {
		w.beforeSplit(p)
	}
	term.StartSplit(at, func(err error) {
		switch {
		case p.term != term || p.mount.dead:
			return
		case err == nil && engine.Owned(p.engine).To != at:
			w.fail("%v has the partitions %v after a split at %d", p, engine.Owned(p.engine), at)
		case err != nil:
			w.event(p, "splits refused or interrupted", err)
		}
		p.stopped = nil
	})
}

// beforeSplit may take a follower away for the time of the split.
func (w *world) beforeSplit(leader *member) {
	sleeper := pick(w, w.members(leader.shard, func(p *member) bool { return p != leader }))
	if sleeper == nil || (!w.faulty && w.repairs) || !w.chance(30) {
		return
	}
	ticks := pick(w, []int{20, 80, 150})
	if w.event(sleeper, "fault: asleep during a split", ticks); w.chance(50) {
		w.isolate(sleeper.node, ticks)
	} else {
		sleeper.node.kill(w.chance(50))
		sleeper.node.startAt = w.after(ticks)
	}
	if w.chance(50) { // so that the log no longer has the split
		leader.history().cutsDue = 5
	}
	// The third member then loses its store after it has acknowledged the split; see feed.
	third := pick(w, w.members(leader.shard, func(p *member) bool { return p != leader && p != sleeper }))
	if third != nil && w.chance(50) && w.impairLater(third.node, func() { third.node.loseCatalogue(third.shard) }) {
		w.event(third, "fault: store lost during a split")
		w.later(10, third.node.killIfDoomed)
	}
}

// splitChanges is about how many changes to the disk a split and the start of its child make.
const splitChanges = 60

// feed gives the engine one step, and may have the process die during a split.
func (p *member) feed() bool {
	w, n := p.w, p.node
	s := engine.ReplicaOf(p.engine).Splitting()
	if s != nil && s.Index != p.split {
		n.killIfDoomed()
		w.reached(stepSplitting)
		p.split = s.Index
		if w.faulty && w.chance(15) {
			n.killAfter(1 + w.random.IntN(splitChanges))
			n.powerless = w.chance(60)
		}
	}
	worked := p.group.StepFeed()
	if s != nil && p.mount.dead {
		w.event(p, "kills during a split")
	}
	return worked
}

// change adds a node to a shard, and removes another once the first votes. Either may be nil.
type change struct{ add, remove *node }

// changeable returns a shard whose members may change now, and its number of voters, or 0.
func (w *world) changeable() (*history, int) {
	h := &w.histories[w.anyShard()]
	if w.impaired() > 0 {
		return h, 0
	}
	return h, h.stableVoters()
}

// invite starts to add a node that has no replica of a shard.
func (w *world) invite(h *history) bool {
	free := slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return n.leaving || h.lists(n) })
	h.change.add = pick(w, free[:min(len(free), 2)])
	if h.change.add != nil {
		h.change.add.wanted = true
	}
	return h.change.add != nil
}

func (w *world) addMember(*node, int) bool {
	h, voters := w.changeable()
	return voters > 0 && w.invite(h)
}

func (w *world) removeMember(n *node, _ int) bool {
	h, voters := w.changeable()
	if voters < 4 || !h.lists(n) {
		return false
	}
	h.change.remove, n.leaving = n, !w.sharded
	return true
}

func (w *world) moveReplica(n *node, _ int) bool {
	h, voters := w.changeable()
	if !w.sharded || voters == 0 || !h.lists(n) {
		return false
	}
	intact := w.intact()
	if !w.invite(h) {
		return false
	}
	w.layAmbush(h, intact, stepInvited)
	h.change.remove = n
	w.event(n, "moves", h.change.add)
	return true
}

// repeatChange does what an operator or the placement controller repeats until it has succeeded.
func (w *world) repeatChange(id shard.ID) {
	h := &w.histories[id]
	c := &h.change
	if c.add != nil {
		if m := h.members.At(c.add.address); m != nil && !m.Learner {
			c.add = nil
		}
	}
	if c.remove != nil && !h.lists(c.remove) {
		c.remove = nil
	}
	if *c == (change{}) || !w.chance(30) {
		return
	}
	done := func(err error) {
		if err != nil && !errors.Is(err, replica.ErrPending) && !errors.Is(err, replica.ErrNotLeader) && !errors.Is(err, parley.NotAllowed) {
			w.fail("change of members: %w", err)
		}
	}
	// Also at a leader that is splitting.
	switch p := pick(w, w.members(id, func(p *member) bool { return p.term != nil })); {
	case p == nil:
	case c.add != nil:
		p.group.Invite(c.add.address, done)
	case w.sharded:
		h.released[c.remove.number] = true
		w.reached(stepReleasing)
		p.group.Release(c.remove.address, done)
	default:
		p.group.Remove(c.remove.address, done)
	}
}
