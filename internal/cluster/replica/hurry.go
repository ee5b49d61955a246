package replica

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// A commit needs only a majority. The followers that acknowledge first get each entry at once. The
// others get theirs in batches, which saves them most of their syncs and wake-ups. A follower that
// was late is tried again every reportTicks, and with any entry that follows an uncommitted one.

// acknowledged notes whether a follower's answer came after those that a commit needs.
func (g *Group) acknowledged(m *pb.Message) {
	if g.term == nil || m.GetType() != pb.MsgAppResp || m.GetTerm() != g.term.Number {
		return
	}
	p := g.peer(ID(m.GetFrom()))
	if m.GetReject() {
		p.spare = false
		return
	} else if m.GetIndex() <= p.acked {
		return
	}
	earlier := 0
	for _, other := range g.members.Members {
		if !other.Learner && other.ID != g.id && g.peer(other.ID).acked >= m.GetIndex() {
			earlier++
		}
	}
	p.acked, p.spare = m.GetIndex(), earlier+1 >= g.members.quorum()
}

// hurry sends the next entry to all followers at once.
func (g *Group) hurry() {
	for _, p := range g.peers {
		p.spare = false
	}
}

// mayWait decides Message.MayWait. No append waits during a split or a change of members or leader.
func (g *Group) mayWait(m *pb.Message) bool {
	if kind := m.GetType(); kind == pb.MsgHeartbeat || kind == pb.MsgHeartbeatResp {
		return len(m.GetContext()) == 0 // else a read waits for it
	}
	t := g.term
	if m.GetType() != pb.MsgApp || t == nil || t.splitting.Load() || t.membersProposed > g.members.Version ||
		g.raft.BasicStatus().LeadTransferee != raft.None {
		return false
	}
	return len(m.GetEntries()) == 0 || (g.peer(ID(m.GetTo())).spare && m.GetIndex() <= m.GetCommit())
}
