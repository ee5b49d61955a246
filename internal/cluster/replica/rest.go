package replica

import (
	"go.etcd.io/raft/v3"

	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/base/mutant"
)

// A member is calm when it has a leader, nothing to do, and has not changed for calmTicks. It says
// so in its reports. It rests, without a timer, while it is calm and every other member either is
// calm in the same state or is known to be gone.
//
// No message means "rest" or "wake up", so none can be lost. A member that is awake repeats its
// reports, and a resting one answers them. What a member cannot report, that it has stopped or is
// cut off, its Node notices from the beats.

// calmTicks must not be less than electionTicks; see peer.lose.
const calmTicks = electionTicks

// rest is owned by Poll.
type rest struct {
	state restState
	since uint64 // when that last changed, or there was work
	calm  bool
}

// restState is what must not change while a member is calm.
type restState struct {
	term, leader uint64
	last         entryID
	cut, serial  uint64
}

// Resting reports whether the member rests.
func (g *Group) Resting() bool { return g.resting.Load() }

func (g *Group) updateCalm() {
	b, r := g.raft.BasicStatus(), &g.rest
	state := restState{b.GetTerm(), b.Lead, g.storage.tail, g.replica.Cut().Index, g.storage.state.Serial}
	if state != r.state || g.opts.Node == nil || g.hasWork(&b) {
		r.state, r.since = state, g.now
	}
	r.calm = g.now-r.since >= calmTicks
}

func (g *Group) hasWork(b *raft.BasicStatus) bool {
	s, t := &g.storage, g.term
	switch {
	case b.Lead == raft.None, b.LeadTransferee != raft.None:
	case g.applied != s.tail, g.applied.Term != b.GetTerm(), len(s.writes) > 0, g.feeder.waiting() > 0:
	case !s.writer.has(s.state.Serial), s.trimmed != 0, s.state.Suspect != 0, g.disputed != 0:
	case g.renewal.Load() != renewalNone && !mutant.On(mutant.ReplicaRestsBeforeErasure):
	case t != nil && (!t.elected || t.entry != nil || t.splitting.Load()):
	default:
		return g.unfit() || g.engine.Err() != nil
	}
	return true
}

func (g *Group) mayRest() bool {
	if !g.rest.calm || (g.term != nil && len(g.term.asked) > 0) {
		return false
	}
	leader, voters := ID(g.rest.state.leader), 0
	for _, m := range g.members.Members {
		switch {
		case m.Learner && !g.isGone(m): // it is yet to be promoted
			return false
		case m.ID == g.id || g.agrees(m):
			voters++
		case m.ID == leader || !g.isGone(m):
			return false
		}
	}
	return voters >= g.members.quorum() || mutant.On(mutant.ReplicaRestsInMinority)
}

// agrees reports whether another member is calm in this one's state. Equal cuts leave no digests to compare.
func (g *Group) agrees(m Member) bool {
	p := g.peer(m.ID)
	r := p.report
	return p.current && r.Calm == ID(g.rest.state.leader) && r.Last == g.storage.tail &&
		len(r.Cuts) > 0 && r.Cuts[len(r.Cuts)-1] == g.cuts[len(g.cuts)-1]
}

// isGone reports whether a member is silent for a reason whose end will wake the group: a node's
// first beat, or a new replica's first report.
func (g *Group) isGone(m Member) bool {
	p := g.peer(m.ID)
	if m.ID == g.id || g.alive(m.ID) != nil {
		return false
	}
	refusedRecently := p.refused != 0 && g.now-p.refused < electionTicks/2
	return g.opts.Node.epochOf(m.Address) == epoch{} || refusedRecently || mutant.On(mutant.ReplicaRestsWithoutMember)
}

// wakeIfDue follows everything that a resting member does.
func (g *Group) wakeIfDue() {
	g.updateCalm()
	if !g.mayRest() {
		g.resting.Store(false)
		g.publish()
	}
}

// heardCalm takes what a report says about rest.
func (g *Group) heardCalm(from ID, r *Report) {
	m := g.members.Find(from)
	if m == nil {
		return
	}
	// A report from before the member's node lost a replica may be that replica's.
	p, current := g.peer(from), r.Epoch != epoch{} && (r.Epoch == g.opts.Node.epochOf(m.Address) || mutant.On(mutant.ReplicaRestsOnOldReport))
	if current && !p.current { // it may have missed the last report
		g.sent = nil
	}
	p.current = current
	if s := g.raft.BasicStatus(); r.Calm == from && s.Lead == uint64(from) && s.GetTerm() == r.Term { // in place of a heartbeat
		g.heardLeader()
	}
	if g.Resting() && !r.Resting {
		g.transmit(&Message{To: from, report: g.ownReport()})
	}
}

// notify says that the node at an address is down, or else that its member must be heard again.
// Unlike a message, it is never dropped.
func (g *Group) notify(address string, down bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.notices == nil {
		g.notices = make(map[string]bool)
	}
	g.notices[address] = g.notices[address] || down
	g.signal()
}

func (g *Group) notified(notices map[string]bool) {
	for _, m := range g.members.Members {
		down, ok := notices[m.Address]
		if !ok {
			continue
		}
		p := g.peer(m.ID)
		p.current, p.refused = false, 0
		if down && g.Resting() { // else the group's own timers run
			p.lose()
			g.loseLeader(m.ID)
			g.publish()
		}
	}
}

// lose makes a member of a resting group, whose time stands still, count as silent.
func (p *peer) lose() { p.heard, p.current = 0, false }

// inspect is called by the Node while the group rests, for what a store and a clock do not announce.
func (g *Group) inspect(c clock.Status) {
	if g.opts.Clock != nil && g.alone.Load() {
		g.opts.Clock.Alone()
	}
	if (c.Far() || g.storeIsUnfit() || g.engine.Err() != nil) && !mutant.On(mutant.ReplicaRestsUninspected) {
		g.do(g.expectClocks)
	}
}
