package clustersim

import (
	"slices"

	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

func (n *node) startNode() {
	n.raft, n.mail = nil, nil
	var err error
	n.raft, err = replica.NewNode(replica.NodeOptions{Address: n.address, Transport: n, Clock: n.clock, Random: n.w.entropy})
	if err != nil {
		n.w.fail("%v: %w", n, err)
	}
}

// work does what the goroutines of a replica.Node would.
func (n *node) work() {
	if !n.alive() {
		return
	}
	for _, m := range n.mail {
		n.raft.Receive(m)
	}
	n.mail = n.mail[:0]
	if (n.w.now+7*n.number)%int(replica.BeatInterval/stepTime) == 0 {
		n.raft.Tick()
	}
	n.raft.Poll()
}

// observeRest counts the changes between rest and work.
func (p *member) observeRest() {
	w, resting := p.w, p.group.Resting()
	switch {
	case resting == p.resting:
	case resting:
		w.counts["members that began to rest"]++
		if slices.ContainsFunc(p.group.Status().Members, func(m replica.MemberStatus) bool { return !m.Reachable }) {
			w.counts["members that rested without another"]++
		}
	case w.faulty && !w.clients.active:
		w.counts["members woken during faults without clients"]++
	}
	p.resting = resting
}

// rests reports whether all members rest, except those of one node.
func (w *world) rests(except *node) bool {
	return !slices.ContainsFunc(w.shards, func(r shard.Range) bool {
		return len(w.members(r.From, func(p *member) bool { return p.node != except && !p.group.Resting() })) > 0
	})
}

// awaitRest waits until all members rest, know of each other, and have the same log.
func (w *world) awaitRest() {
	w.await("all groups to rest", func() bool {
		return w.rests(nil) && w.settled() && !slices.ContainsFunc(w.shards, func(r shard.Range) bool {
			leader := w.leader(r.From).group.Status()
			return len(w.members(r.From, func(p *member) bool {
				s := p.group.Status()
				return s.Commit != leader.Commit || s.Leader != leader.Self ||
					slices.ContainsFunc(s.Members, func(m replica.MemberStatus) bool { return !m.Reachable })
			})) > 0
		})
	})
}

func (w *world) pass(ticks int) {
	for end := w.after(ticks); w.now < end && w.err == nil; {
		w.advance()
	}
}

// lull lets the first faults meet a cluster that rests, and has no clients to wake it.
func (w *world) lull() {
	w.awaitRest()
	w.faulty = true
	w.pass(100)
}

// checkRest disturbs a cluster that rests, a few times. Nothing but the fault wakes it.
func (w *world) checkRest() {
	w.awaitRest()
	for i := 0; i < 2 && w.err == nil && w.intact(); i++ {
		id := w.anyShard()
		leader := w.leader(id)
		follower := pick(w, w.members(id, func(p *member) bool { return p != leader }))
		if w.chance(30) {
			w.network.lossyUntil = w.after(150)
		}
		d := pick(w, disturbances)
		w.event(leader, "at rest: "+d.name, follower)
		d.run(w, leader, follower)
		w.stopFaults()
		w.awaitRest()
	}
}

var disturbances = []struct {
	name string
	run  func(w *world, leader, follower *member)
}{
	{"reads", func(w *world, leader, _ *member) {
		w.network.lossyUntil = 0
		w.pass(delayMax / stepsPerTick) // for the messages in flight
		w.awaitRest()
		sent, reads := w.network.ofGroups, w.counts["confirmed reads"]
		w.probe(leader)
		w.await("a read", func() bool { return w.counts["confirmed reads"] > reads })
		if w.network.ofGroups == sent && w.rests(nil) { // else a store has begun to seal or erase
			w.counts["reads that woke no group"]++
		}
	}},
	{"leader cut off", func(w *world, leader, _ *member) {
		term := leader.term
		w.isolate(leader.node, 2*patience)
		w.await("a leader without a majority to step down", func() bool { return isClosed(term.Done()) })
		w.goOnWithout(leader, leader.node)
	}},
	{"leader paused", func(w *world, leader, _ *member) {
		leader.node.pausedUntil = w.after(3 * patience)
		w.isolate(leader.node, 3*patience)
		w.goOnWithout(leader, leader.node)
		w.network.cutUntil, leader.node.pausedUntil = [nodesMax][nodesMax]int{}, 0
		w.probe(leader)
	}},
	{"leader killed", func(w *world, leader, _ *member) {
		leader.node.kill(w.chance(50))
		leader.node.startAt = w.after(3 * patience)
		w.goOnWithout(leader, leader.node)
	}},
	{"leader's replica stopped", func(w *world, leader, _ *member) {
		leader.check("stop", leader.close())
		leader.held = true
		w.goOnWithout(leader, nil)
		leader.held, leader.id = false, 0
	}},
	{"leader's disk full", func(w *world, leader, _ *member) {
		term := leader.term
		leader.node.fullUntil = w.after(2 * patience)
		w.await("a leader with a full disk to hand over", func() bool { return isClosed(term.Done()) })
	}},
	{"follower not heard", func(w *world, leader, follower *member) {
		w.cut(follower.node, leader.node, 200)
		w.pass(200)
	}},
	{"follower gets only beats", func(w *world, _, follower *member) {
		w.network.beatsOnly = follower.node
		w.writeTo(follower.shard)
		w.pass(150)
		w.network.beatsOnly = nil
	}},
}

// goOnWithout waits for another leader, which no request may have caused, and for rest after a write.
func (w *world) goOnWithout(leader *member, down *node) {
	w.await("a successor of a resting leader", func() bool {
		p := w.leader(leader.shard)
		return p != nil && p != leader
	})
	w.writeTo(leader.shard)
	w.await("rest without a member", func() bool { return w.rests(down) })
}

func (w *world) writeTo(id shard.ID) {
	for _, box := range w.clients.boxes {
		if w.shards.Owner(box.room.partition).From == id {
			w.addDraft(box)
			break
		}
	}
	w.await("a message after rest", w.allAcknowledged)
}
