package replica

import (
	"slices"

	"github.com/parleychat/parley/internal/base/mutant"
)

// How long a new leader waits before it takes commands: for the clocks of voters that it has not
// heard, and for a successor if its own clock is far from theirs.
const (
	clocksWaitTicks    = 2*reportTicks + 5
	successorWaitTicks = 2 * electionTicks
)

// expectClocks names the voters to the monitor, and notes its verdict for the next report.
func (g *Group) expectClocks() {
	if g.opts.Clock == nil {
		return
	}
	alone := false
	for _, m := range g.members.Members {
		switch {
		case m.Learner:
		case m.ID != g.id:
			g.opts.Clock.Expect(m.Address)
		case g.members.voters() == 1 && g.term != nil: // until it leads, the members may be those of an old snapshot
			g.opts.Clock.Alone()
			alone = true
		}
	}
	g.alone.Store(alone)
	g.clock = g.opts.Clock.Check()
}

// clockVoters returns the argument of clock.Monitor.AddShard.
func (g *Group) clockVoters() (voters []string) {
	for _, m := range g.members.Members {
		switch {
		case m.Learner:
		case m.ID == g.id:
			voters = append(voters, "")
		default:
			voters = append(voters, m.Address)
		}
	}
	return voters
}

func (g *Group) hearClock(from ID, r *Report) {
	if m := g.members.Find(from); g.opts.Clock != nil && m != nil && !m.Learner && r.Time != 0 {
		g.opts.Clock.Hear(m.Address, r.Sample)
	}
}

// beats reports whether a member's node and this one are known to exchange their clocks in beats.
func (g *Group) beats(id ID) bool {
	return g.opts.Node != nil && (id == g.id || g.peer(id).report != nil)
}

func (g *Group) reportClock(r *Report) *Report {
	if g.opts.Clock != nil && slices.ContainsFunc(g.members.Members, func(m Member) bool { return !g.beats(m.ID) }) {
		r.Sample, r.Clock = g.opts.Clock.Sample(), g.clock
	}
	return r
}

func (g *Group) clockIsFar() bool { return g.clock.Far() && !mutant.On(mutant.ClockFarLeads) }

// waitsForClocks reports whether a new leader must not take commands yet. The wait is limited, because
// a wrong clock must not stop a shard: the monitor still keeps such a leader from deleting.
func (g *Group) waitsForClocks(t *Term) bool {
	if g.opts.Clock == nil {
		return false
	}
	g.clock = g.opts.Clock.Check()
	if g.clockIsFar() {
		return g.now-t.began < successorWaitTicks
	}
	unheard := false
	for _, m := range g.members.Members {
		otherVoter := m.ID != g.id && !m.Learner
		unheard = unheard || (otherVoter && (g.alive(m.ID) == nil || (g.beats(m.ID) && g.opts.Node.epochOf(m.Address) == epoch{})))
	}
	return g.clock.NoMajority && unheard && g.now-t.began < clocksWaitTicks
}
