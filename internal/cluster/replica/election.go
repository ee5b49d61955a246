package replica

import (
	"math/rand/v2"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// election is the timer of a member that does not lead.
type election struct {
	heard    uint64 // when the leader last was
	at       uint64 // when to campaign
	failures int    // campaigns since there was a leader
	eager    bool   // see campaignEagerly
}

// heard restarts the timer after a message that raft has accepted from a leader, or a vote.
func (g *Group) heard(m *pb.Message) {
	s := g.raft.BasicStatus()
	fromLeader := s.Lead == m.GetFrom() && s.GetTerm() == m.GetTerm() &&
		(m.GetType() == pb.MsgApp || m.GetType() == pb.MsgHeartbeat || m.GetType() == pb.MsgSnap)
	switch {
	case fromLeader:
		g.heardLeader()
	case m.GetType() == pb.MsgVote && s.GetVote() == m.GetFrom():
		g.awaitVotes()
		g.election.eager = false
	}
}

// silenceTicks is after how long a leader counts as lost. A follower's time advances in strides, so
// it may have heard the leader up to one stride later than it has noted.
const silenceTicks = electionTicks + heartbeatTicks

func (g *Group) heardLeader() {
	g.election = election{heard: g.now, at: g.now + silenceTicks + 1 + g.random.Uint64N(electionTicks/2)}
}

// awaitVotes gives an election time for its syncs, which are slow when many groups have one at once.
func (g *Group) awaitVotes() { g.election.at = g.now + 15 + g.random.Uint64N(15) }

// turnTicks is how long a member leaves an election to another, so that they do not split the vote.
const turnTicks = 10

// answeredPreVote waits for a candidate that can win, and does not wait for one that cannot.
func (g *Group) answeredPreVote(granted bool) {
	if e := &g.election; granted {
		e.at = max(e.at, g.now+turnTicks)
	} else if s := g.raft.BasicStatus(); e.failures == 0 && s.Lead == raft.None && s.GetTerm() == g.storage.tail.Term {
		e.at = min(e.at, g.now+1)
	}
}

// campaignSoon is for a member that knows of no leader. It cannot disturb one that exists:
// those who hear it ignore the pre-vote.
func (g *Group) campaignSoon() { g.election.at = g.now + 1 + g.random.Uint64N(5) }

func (g *Group) tickElection() {
	e := &g.election
	if g.now-e.heard >= silenceTicks {
		_ = g.raft.ForgetLeader() // it never fails; from now on this member answers pre-votes
	}
	if s := &g.storage; !s.writer.has(s.voted) { // a new campaign would discard the one that waits for the disk
		e.at++
		return
	}
	if e.eager {
		g.campaignEagerly()
		return
	}
	if g.now < e.at {
		return
	}
	wait := uint64(min(4<<min(e.failures, 4), electionTicks))
	e.at, e.failures = g.now+wait+g.random.Uint64N(wait), e.failures+1
	// A member that is unfit gives the others time to win.
	if g.mayLead() && (e.failures > 3 || (!g.unfit() && g.feeder.waiting() < 1024)) && !g.leaving.Load() {
		_ = g.raft.Campaign() // it never fails
	}
}

// Unreachable says that the process at an address has certainly ended, because connections
// to it are refused. If that was the leader, an election starts without the usual timeout.
func (g *Group) Unreachable(address string) {
	g.do(func() {
		m := g.members.At(address)
		if m == nil {
			return
		}
		p := g.peer(m.ID)
		p.refused, p.current = g.now, false
		if g.Resting() {
			p.lose()
			g.publish()
		}
		g.loseLeader(m.ID)
	})
}

// loseLeader starts an election if a member that is gone was the leader. The other voters take
// turns, in an order that differs between shards, so that the lost node's shards spread over them.
func (g *Group) loseLeader(gone ID) {
	s := g.raft.BasicStatus()
	if uint64(gone) != s.Lead || s.RaftState != raft.StateFollower {
		return
	}
	_ = g.raft.ForgetLeader() // it never fails
	place := func(id ID) uint64 { return rand.NewPCG(uint64(id), uint64(g.opts.Shard)<<32^s.GetTerm()).Uint64() }
	g.election.at = g.now + 1
	for _, m := range g.members.Members {
		if m.ID != gone && m.ID != g.id && g.fit(&m) && place(m.ID) < place(g.id) {
			g.election.at += turnTicks
		}
	}
}

// hungAfter is how long a write to the log or the state files may take before its disk counts as hung.
const hungAfter = 5 * time.Second

func (g *Group) timeSaving() {
	serial := g.storage.writer.durable.Load().Serial
	g.saving++
	if serial != g.saved || serial == g.storage.state.Serial {
		g.saving, g.saved = 0, serial
	}
}

func (g *Group) diskHangs() bool {
	return g.storage.log.Writing() > hungAfter || g.saving > uint64(hungAfter/TickInterval)
}

// unfit reports whether this member should not lead. A log that is briefly full is only
// waiting for its next file.
func (g *Group) unfit() bool {
	return g.leaving.Load() || g.full > electionTicks || g.diskHangs() || g.clockIsFar() || g.storeIsUnfit()
}

func (g *Group) storeIsUnfit() bool { return g.engine.Health().ReadOnly || g.replica.Damage() != nil }
