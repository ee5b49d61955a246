package clustersim

import (
	"slices"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// incident is something that happens to a cluster with self-repair. n has a replica.
type incident struct {
	name   string
	weight int
	run    func(r *repair, n *node)
}

var incidents = []incident{
	{"node destroyed", 3, (*repair).destroy},
	{"node away", 2, (*repair).takeAway},
	{"replica failed", 1, (*repair).failReplica},
	{"zone down", 2, (*repair).failZone},
	{"network partitioned", 2, (*repair).partition},
	{"controller cut off from a node", 1, (*repair).hide},
	{"split without a node", 1, (*repair).split},
	{"paused or off", 1, (*repair).pause},
	{"rolling upgrade", 1, (*repair).upgrade},
}

// repairEvents are what enough seeds must have counted.
func repairEvents() []string {
	all := []string{
		"repair: replicas of a dead node rebuilt", "repair: failed replicas rebuilt", "repair: replicas balanced", "repair: leaders balanced",
		"repair: failovers of the controller during a move", "repair: copies withdrawn", "repair: observations of an outage",
		"repair: observations without a majority", "repair: nodes that returned after their replicas were rebuilt",
	}
	for _, x := range incidents {
		all = append(all, "repair: "+x.name)
	}
	return all
}

// runRepair turns self-repair on in some seeds, once the other faults have stopped. All nodes run,
// and no command is given.
func (w *world) runRepair() {
	if !w.repairs {
		return
	}
	w.await("all members to recover", w.settled)
	for _, n := range w.nodes {
		n.wanted = true
		if n.release != chat.NewestRules {
			n.release = chat.NewestRules
			n.kill(false)
		}
	}
	for known := shard.Map(nil); w.err == nil && !slices.Equal(known, w.shards); { // a split may still be in a log
		known = w.shards
		w.converge()
	}
	r := &repair{w: w, settings: placement.DefaultSettings(placement.RepairOn)}
	r.settings.Delay, r.settings.MaxMoves, r.settings.Balance = repairDelay*replica.TickInterval, 1+w.random.IntN(2), w.chance(80)
	for _, s := range w.shards {
		mark(&r.voters, s, len(w.histories[s.From].voters()))
	}
	r.replan()
	var tick func()
	tick = func() {
		r.tick()
		w.later(observeEvery, tick)
	}
	w.later(1, tick)
	for range 2 {
		var weighted []incident
		for _, x := range incidents {
			weighted = append(weighted, slices.Repeat([]incident{x}, x.weight)...)
		}
		if x := pick(w, weighted); w.err == nil && r.hasSpare() {
			n := w.nodeAt(pick(w, w.histories[w.anyShard()].voters()))
			w.clients.active = w.chance(70) // or else the groups rest
			w.event(n, "repair: "+x.name)
			x.run(r, n)
			r.settle()
		}
	}
	r.acted = w.now
	w.await("self-repair to come to rest", func() bool { return w.now > r.acted+2*observeEvery*stepsPerTick && r.settled() })
	w.timers = nil
}

// The seeds 7, 17, 27 and so on have self-repair.
const repairEvery, repairSeed = 10, 7

func (r *repair) hasSpare() bool {
	return len(slices.DeleteFunc(slices.Clone(r.w.nodes), func(n *node) bool { return !n.wanted })) > slices.Max(r.voters[:])
}

func (r *repair) settled() bool { return len(r.jobs) == 0 && r.w.settled() }

// settle waits until each shard has as many working voters as it had.
func (r *repair) settle() {
	w := r.w
	w.await("self-repair to restore all replicas", r.settled)
	for _, s := range w.shards {
		if voters := w.histories[s.From].voters(); len(voters) != r.voters[s.From] {
			w.fail("shard %d had %d voters, and now has %v", s.From, r.voters[s.From], voters)
		}
	}
}

// pass lets time pass. With a disturbance, that hits the first move, or the controller during it.
func (r *repair) pass(ticks int, disturb bool) {
	w := r.w
	for end := w.after(ticks); w.err == nil && w.now < end; w.advance() {
		if !disturb || len(r.jobs) == 0 || !w.chance(10) {
			continue
		}
		disturb = false
		j, n := r.jobs[0], w.nodeAt(r.jobs[0].To)
		switch leader := w.leader(pick(w, []shard.ID{shard.Meta, shard.Meta, j.Shard})); {
		case w.chance(15):
			w.network.lossyUntil = w.after(40)
		case leader == nil || w.chance(30):
			n.kill(w.chance(50))
			n.startAt = w.after(pick(w, []int{5, 2 * repairDelay}))
		case w.chance(50):
			leader.node.kill(w.chance(50))
		default:
			w.isolate(leader.node, repairDelay)
		}
	}
}

func (r *repair) holds(n *node) bool {
	return slices.ContainsFunc(r.w.shards, func(s shard.Range) bool { return r.w.histories[s.From].lists(n) })
}

func (r *repair) stop(n *node) {
	n.wanted = false
	n.kill(r.w.chance(50))
}

// restart ends stop.
func (r *repair) restart(n *node) {
	n.wanted = true
	if !r.holds(n) && len(n.stored()) > 0 {
		r.w.event(n, "repair: nodes that returned after their replicas were rebuilt")
	}
}

func (r *repair) destroy(n *node) {
	r.stop(n)
	n.onDisk = n.wipe
	r.pass(3*repairDelay, r.w.chance(70))
	r.settle()
	n.wanted = r.w.chance(30) // a new machine gets its address
}

// takeAway stops a node, which returns before, during or after the repair.
func (r *repair) takeAway(n *node) {
	r.stop(n)
	r.pass(pick(r.w, []int{repairDelay / 2, 2 * repairDelay, 3 * repairDelay, 4 * repairDelay}), r.w.chance(50))
	r.restart(n)
}

func (r *repair) failReplica(n *node) {
	if p := pick(r.w, r.w.members(r.w.anyShard(), func(p *member) bool { return p.node == n })); p != nil {
		p.check("stop", p.close())
		p.held = true
	}
	r.pass(2*repairDelay, r.w.chance(30))
}

// failZone stops the nodes of a zone, which return one after the other.
func (r *repair) failZone(n *node) {
	zone := slices.DeleteFunc(slices.Clone(r.w.nodes), func(o *node) bool { return zoneOf(o) != zoneOf(n) || !o.wanted })
	for _, o := range zone {
		r.stop(o)
	}
	r.pass(3*repairDelay, false)
	for _, o := range zone {
		r.restart(o)
		r.pass(repairDelay/2, false)
	}
}

func (r *repair) partition(n *node) {
	r.w.partition(n, 3*repairDelay)
	r.pass(3*repairDelay, false)
}

func (r *repair) hide(n *node) {
	if p := r.w.leader(shard.Meta); p != nil && p.node != n {
		r.w.cut(p.node, n, 3*repairDelay)
		r.w.cut(n, p.node, 3*repairDelay)
	}
	r.pass(3*repairDelay, false)
}

// split is an operator's plan that takes longer than the delay, while a node is away.
func (r *repair) split(n *node) {
	w, at := r.w, shard.ID(1+r.w.random.IntN(partitions-1))
	w.await("the moves to end", r.settled)
	r.busy, w.splitsDue = true, []shard.ID{at}
	r.stop(n)
	r.pass(2*repairDelay, false)
	w.await("a split", func() bool { return w.shards.Owner(at).From == at && w.leader(at) != nil })
	r.busy, r.fresh, w.splitsDue = false, append(r.fresh, at), nil
	r.replan()
	r.pass(pick(w, []int{20, 40, 2 * repairDelay}), w.chance(30))
	r.restart(n)
}

// pause stops self-repair before or during its work on a node that is away.
func (r *repair) pause(n *node) {
	r.stop(n)
	if r.w.chance(60) {
		r.w.await("a move", func() bool { return len(r.jobs) > 0 || !r.holds(n) })
	}
	r.settings.Mode = pick(r.w, []string{placement.RepairPaused, placement.RepairOff})
	r.pass(3*repairDelay, false)
	r.settings.Mode = placement.RepairOn
	r.restart(n)
}

// upgrade restarts the nodes one by one. One of them takes longer than the delay.
func (r *repair) upgrade(slow *node) {
	for i, n := range r.w.nodes {
		r.upgraded[i] = !r.upgraded[i]
		if !n.wanted {
			continue
		}
		r.stop(n)
		if r.pass(2, false); n == slow {
			r.pass(2*repairDelay+repairDelay/2, false)
		}
		r.restart(n)
		r.pass(10, false)
	}
}
