package clustersim

import "slices"

// step is a point in a split or a move.
type step int

const (
	stepProposed step = iota
	stepSplitting
	stepSplit
	stepLed
	stepInvited
	stepMembers
	stepCopied
	stepInstalled
	stepReleasing
	stepDeleted
)

var stepNames = [...]string{
	stepProposed:  "the proposal of a split",
	stepSplitting: "a member met the split",
	stepSplit:     "the first member finished the split",
	stepLed:       "a leader's services started",
	stepInvited:   "an invitation",
	stepMembers:   "a change of members",
	stepCopied:    "the copy of a snapshot",
	stepInstalled: "the install of a snapshot",
	stepReleasing: "the request for a removal",
	stepDeleted:   "the deletion of a replica",
}

// ambush restarts a node at one step of a split or move, and replaces a disk at the same step or a
// later one. Every shard has had three intact voters, so each must survive that.
type ambush struct {
	shard           *history // nil unless one is under way
	restartIn, loss int      // steps
	restarted       *node
	last            step
}

// intact reports whether every shard can lose a disk, and no change of members is under way.
func (w *world) intact() bool {
	for _, r := range w.shards {
		if w.histories[r.From].stableVoters() < 3 {
			return false
		}
	}
	return w.impaired() == 0
}

// layAmbush may start one at the first step of a split or move, before which the cluster was intact.
func (w *world) layAmbush(h *history, intact bool, first step) bool {
	if !intact || !w.faulty || w.ambush.shard != nil || !w.chance(50) {
		return false
	}
	restartIn := w.random.IntN(2) * w.random.IntN(7)
	w.ambush = ambush{shard: h, restartIn: restartIn + 1, loss: restartIn + 1 + w.random.IntN(8)}
	w.reached(first)
	return true
}

// reached counts a step of any shard.
func (w *world) reached(s step) {
	a := &w.ambush
	if a.shard == nil || !w.faulty || w.impaired() > 0 { // another fault has come first
		*a = ambush{}
		return
	}
	a.last = s
	a.restartIn--
	if a.restartIn == 0 {
		a.restarted = a.target(w)
		w.event(a.restarted, "ambush: restart after "+stepNames[s])
		a.restarted.kill(w.chance(50))
		a.restarted.startAt = w.after(pick(w, []int{1, 5, 20, 80}))
		if w.chance(50) { // so that the node needs a snapshot
			a.shard.cutsDue = 5
		}
		restarted := a.restarted
		w.later(100, func() { // the steps have run out
			if a.shard != nil && a.restarted == restarted {
				w.loseDisk()
			}
		})
	}
	a.loss--
	if a.loss == 0 {
		w.loseDisk()
	}
}

// target returns a node that has a replica of the shard, or is about to get one.
func (a *ambush) target(w *world) *node {
	return pick(w, slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return !a.shard.lists(n) && n != a.shard.change.add }))
}

// loseDisk ends the ambush. Unlike impair, it does not wait until the members agree on their list.
func (w *world) loseDisk() {
	a := w.ambush
	w.ambush = ambush{}
	if w.impaired() > 0 {
		return
	}
	n := a.target(w)
	for _, r := range w.shards {
		n.catchUpTo[r.From] = w.histories[r.From].commit
	}
	mark(&n.behind, allPartitions, true)
	n.onDisk = n.wipe
	n.killIfDoomed()
	w.event(n, "ambush: disk lost after "+stepNames[a.last])
	w.counts["fault: disk lost after a restart"]++
}
