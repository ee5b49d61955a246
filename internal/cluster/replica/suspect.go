package replica

import (
	"errors"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/parleychat/parley/internal/base/mutant"
)

// Raft assumes that a member keeps what it has acknowledged. One whose log was damaged, or
// ended in a torn write, may not have: its vote could elect a leader that lacks a committed
// entry. Such a member is suspect until it has applied an entry of a later term.
//
// It cannot simply abstain, because after a power failure all members may be suspect. But
// every committed entry is on a majority, so some other member has it in every set of intact
// members that is large enough to overlap that majority, and among all the others as long as only a
// minority has lost it. The suspect asks such a set, and then supports only logs that are at least
// as new as all of theirs.

func (g *Group) isSuspect() bool {
	return g.storage.state.Suspect > g.applied.Term && !mutant.On(mutant.ReplicaDamagedVotes)
}

// mayVoteFor reports whether a log that ends with an entry is sure to have everything that
// this member has lost.
func (g *Group) mayVoteFor(last entryID) bool {
	if !g.isSuspect() {
		return true
	}
	if g.applied.Index < g.storage.state.Configured.Index { // it has lost a change of members, and cannot know whom to ask
		return false
	}
	voters, others, asked, intact := g.members.voters(), 0, 0, 0
	for _, m := range g.members.Members {
		// A wiped member never answers. If it is the minority with damage, a torn write here lost nothing.
		if m.Learner || m.ID == g.id || g.peer(m.ID).fork != nil || (g.peer(m.ID).wiped && !g.storage.state.Damaged) {
			continue
		}
		others++
		// Members that are still in an earlier term could yet help to commit a lost entry.
		if r := g.peer(m.ID).report; r != nil && r.Term >= g.storage.state.Suspect && !last.before(r.Last) {
			asked++
			if !r.Suspect {
				intact++
			}
		}
	}
	return asked == others || intact > voters-g.members.quorum()
}

func (g *Group) mayLead() bool { return g.members.votes(g.id) && g.mayVoteFor(g.storage.tail) }

// followSuspect moves to the term of a suspect member, which deposes a leader that still
// counts on the lost entries.
func (g *Group) followSuspect(from ID, term uint64) {
	if term > g.raft.BasicStatus().GetTerm() {
		response := &pb.Message{Type: pb.MsgAppResp.Enum(), From: new(uint64(from)), To: new(uint64(g.id)), Term: new(term)}
		_ = g.raft.Step(response) // fails only for strangers
		g.campaignSoon()
	}
}

// lostEntries handles a loss that the log itself did not show, such as a deleted file. The member
// moves past the term of the leader that counts on the entries, which a rolled-back disk has forgotten too.
func (g *Group) lostEntries(leaderTerm uint64) {
	g.storage.state.Term = max(g.storage.state.Term, leaderTerm)
	g.storage.suspect(true)
	g.stop(errors.Join(ErrRestart, g.storage.save()))
}
