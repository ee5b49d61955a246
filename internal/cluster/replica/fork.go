package replica

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// A disk that was rolled back to a snapshot has lost entries without a trace. With a member that was
// down, it forms a majority that commits others in their place: the log forks. Raft would let the two
// sides overwrite or acknowledge each other's entries, so members compare their histories in every
// report. Two that contradict each other exchange only reports. Once a leader has confirmed its majority
// without the other member, that one stops.

// ErrForked says that the group has gone on without entries that this member has committed. Keep its data.
var ErrForked = fmt.Errorf("%w: it has acknowledged changes that the other replicas have lost, as after a rollback of a disk", ErrDiverged)

// fork is what is known of a peer whose history contradicts this member's.
type fork struct {
	found bool // by this member, and not only by the peer
}

// compareHistory reports whether the sender of a report is on the other side of a fork.
func (g *Group) compareHistory(m *Message) bool {
	p, r := g.peer(m.From), m.report
	theirs := r.History
	found := g.history.Contradicts(theirs)
	if last := theirs.last(); g.term != nil && last.Term == g.term.Number && last.Index > g.storage.tail.Index {
		found = true // the term has had another leader
	}
	switch {
	case r.Fork == forkLost:
		g.stop(ErrForked)
	case !found && r.Fork == "":
		p.fork = nil
		return false
	case p.fork == nil:
		g.opts.Logger.Error("another replica has different committed entries, as after a rollback of a disk; ignoring it",
			"member", m.Address, "own", g.history.tip(), "other", theirs)
	}
	*p = peer{address: m.Address, heard: g.now, fork: &fork{found: found}}
	return true
}

// The values of Report.Fork.
const (
	forkFound = "found" // the recipient's history contradicts the sender's
	forkLost  = "lost"  // and the sender leads a majority without it
)

// reportForks takes the place of the usual report for the peers on the other side of a fork.
func (g *Group) reportForks() {
	for id, p := range g.peers {
		if p.fork == nil || (g.now-p.heard >= electionTicks && g.members.Find(id) == nil) {
			continue
		}
		r := g.ownReport()
		if p.fork.found {
			r.Fork = forkFound
		}
		g.transmit(&Message{To: id, report: r})
		if g.term == nil || g.now-p.heard >= electionTicks {
			continue
		}
		g.term.readIndex(func(err error) { // only Poll calls it without an error
			if err == nil && p.fork != nil {
				lost := g.ownReport()
				lost.Fork = forkLost
				g.transmit(&Message{To: id, report: lost})
			}
		})
	}
}

// crossesFork reports whether a message of raft must be dropped. It covers the time until the sender's
// first report.
func (g *Group) crossesFork(m *pb.Message) bool {
	s := g.raft.BasicStatus()
	if m.GetTerm() < s.GetTerm() {
		return false
	}
	excluded := func(term, index uint64) bool { return term != 0 && g.history.excludes(spanOf(entryID{term, index})) }
	forked := false
	switch m.GetType() { //nolint:exhaustive // the others say nothing about a log
	case pb.MsgPreVote:
		if (entryID{m.GetLogTerm(), m.GetIndex()}) != g.storage.tail { // the candidate checks this before the answer
			g.transmit(&Message{To: ID(m.GetFrom()), report: g.ownReport()})
		}
	case pb.MsgPreVoteResp, pb.MsgVoteResp:
		return !m.GetReject() && g.lacksCommitted()
	case pb.MsgAppResp:
		return s.RaftState == raft.StateLeader && m.GetTerm() == s.GetTerm() && !m.GetReject() && m.GetIndex() > g.storage.tail.Index
	case pb.MsgHeartbeat:
		return m.GetTerm() == s.GetTerm() && s.Lead != raft.None && s.Lead != m.GetFrom()
	case pb.MsgSnap:
		forked = excluded(m.GetSnapshot().GetMetadata().GetTerm(), m.GetSnapshot().GetMetadata().GetIndex())
	case pb.MsgApp:
		if m.GetIndex() < g.history.last().Index { // seldom, so the usual append costs nothing
			forked = excluded(m.GetLogTerm(), m.GetIndex()) ||
				slices.ContainsFunc(m.GetEntries(), func(e *pb.Entry) bool { return excluded(e.GetTerm(), e.GetIndex()) })
		}
	}
	return forked
}

// lacksCommitted reports whether another member has a committed entry that this one lacks. Only a
// voter that has forgotten the entry can then elect this one.
func (g *Group) lacksCommitted() bool {
	return slices.ContainsFunc(g.members.Members, func(m Member) bool {
		r := g.alive(m.ID)
		return r != nil && g.storage.tail.before(r.History.last())
	})
}

// forgotAcknowledged reports whether a current leader's heartbeat names entries that this member does
// not remember having acknowledged. Its log may have others at their indexes.
func (g *Group) forgotAcknowledged(heartbeat *pb.Message) bool {
	return heartbeat.GetCommit() > g.storage.lastIndex() || (heartbeat.GetCommit() > 0 && heartbeat.GetTerm() > g.matched)
}
