package replica

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
)

// Receive takes a message from another member. It does not wait.
func (g *Group) Receive(m *Message) {
	if m.Cluster == g.cluster && m.To == g.id && m.From != g.id && !m.ForNode() {
		g.do(func() { g.receive(m) })
	}
}

func (g *Group) receive(m *Message) {
	if g.misplaced(m) || (m.report != nil && g.compareHistory(m)) {
		return
	}
	p := g.peer(m.From)
	if p.fork != nil {
		return
	}
	p.address, p.heard, p.refused, p.wiped = m.Address, g.now, 0, false
	if m.report != nil {
		g.reported(m.From, m.report)
		return
	}
	if g.crossesFork(m.raft) {
		return
	}
	current := m.raft.GetTerm() >= g.raft.BasicStatus().GetTerm()
	switch m.raft.GetType() { //nolint:exhaustive // the others go to raft as they are
	case pb.MsgVote, pb.MsgPreVote:
		if !g.mayVoteFor(entryID{m.raft.GetLogTerm(), m.raft.GetIndex()}) {
			return
		}
	case pb.MsgVoteResp:
		// Raft would let a candidate win without its own vote. After a crash it could then lead that term again.
		if s := &g.storage; !s.writer.has(s.voted) {
			s.writes = append(s.writes, write{commit: s.commit, voted: s.voted, responses: []*pb.Message{m.raft}})
			return
		}
	case pb.MsgTimeoutNow:
		if !g.mayLead() {
			return
		}
	case pb.MsgApp:
		if g.storage.full() {
			return
		}
	case pb.MsgHeartbeat:
		if current && g.forgotAcknowledged(m.raft) {
			g.lostEntries(m.raft.GetTerm())
			return
		}
	case pb.MsgSnap:
		snapshot := m.raft.GetSnapshot().GetMetadata()
		at := entryID{snapshot.GetTerm(), snapshot.GetIndex()}
		if !current || g.storage.full() {
			return
		}
		if at.Index > g.raft.BasicStatus().GetCommit() && !g.storage.has(at.Index, at.Term) {
			r, ok := p.report, false
			if r == nil || !slices.ContainsFunc(r.Cuts, func(d Digest) bool { return d.Index >= at.Index }) {
				return // a newer report says which splits the snapshot has
			}
			at, ok = g.unfinishedSplit(r)
			if !ok {
				g.stop(ErrBehind)
			}
			if !ok || at.Index <= g.raft.BasicStatus().GetCommit() {
				return
			}
		}
		// The log reaches that far, so the message only says what is committed.
		m = &Message{raft: &pb.Message{
			Type: pb.MsgApp.Enum(), From: m.raft.From, To: m.raft.To, Term: m.raft.Term, Index: &at.Index, LogTerm: &at.Term, Commit: &at.Index,
		}}
	}
	_ = g.raft.Step(m.raft) // it refuses only responses of strangers
	g.heard(m.raft)
	g.acknowledged(m.raft)
}

// Poll does everything that is due, and reports whether there was anything. It is for manual mode.
func (g *Group) Poll() (worked bool) {
	if g.opts.Manual && g.Resting() { // like run, it needs a signal, so that tests find a missing one
		select {
		case <-g.wake:
		default:
			return false
		}
	}
	g.mu.Lock()
	inbox, notices := g.inbox, g.notices
	g.inbox, g.notices = nil, nil
	g.mu.Unlock()
	for _, f := range inbox {
		if g.Err() == nil {
			f()
		}
	}
	if notices != nil { // after the reports, which may be older
		g.notified(notices)
	}
	worked = len(inbox)+len(notices) > 0
	for g.Err() == nil {
		more, err := g.poll()
		if err != nil {
			g.stop(fmt.Errorf("raft log: %w", err))
		}
		if !more {
			break
		}
		worked = true
	}
	if g.Resting() && g.Err() == nil {
		g.wakeIfDue()
	}
	return worked
}

func (g *Group) poll() (worked bool, err error) {
	responses, err := g.storage.advance()
	for _, m := range responses {
		g.send(m)
	}
	if err == nil {
		err = g.apply()
	}
	g.lead()
	if err != nil || !g.raft.HasReady() {
		return len(responses) > 0, err
	}
	ready := g.raft.Ready()
	g.published.Store(g.raft.BasicStatus().GetTerm())
	for _, m := range ready.Messages {
		switch m.GetTo() {
		case raft.LocalAppendThread:
			g.storage.store(m)
		case raft.LocalApplyThread:
			g.applying = append(g.applying, m)
		default:
			g.send(m)
		}
	}
	for _, s := range ready.ReadStates {
		g.term.confirmed(s.RequestCtx)
	}
	if ready.SoftState != nil {
		if ready.RaftState == raft.StateCandidate {
			g.awaitVotes()
		}
		g.publish()
	}
	return true, nil
}

func (g *Group) send(m *pb.Message) {
	to := ID(m.GetTo())
	if to == g.id {
		_ = g.raft.Step(m) // as in receive
		return
	}
	if m.GetType() == pb.MsgTransferLeader { // raft forwards the request of a leader that was just deposed
		return
	}
	if m.GetType() == pb.MsgAppResp && !m.GetReject() {
		g.matched = max(g.matched, m.GetTerm())
	}
	if m.GetType() == pb.MsgPreVoteResp {
		g.answeredPreVote(!m.GetReject())
	}
	g.transmit(&Message{To: to, raft: m, MayWait: g.mayWait(m), Notice: m.GetType() == pb.MsgApp && len(m.GetEntries()) == 0})
	if m.GetType() == pb.MsgSnap { // the member fetches one by itself, and raft goes on probing meanwhile
		g.raft.ReportSnapshot(m.GetTo(), raft.SnapshotFailure)
	}
}

func (g *Group) transmit(m *Message) {
	m.Cluster, m.From, m.Address = g.cluster, g.id, g.opts.Address
	if member := g.members.Find(m.To); member != nil {
		g.opts.Transport.Send(member.Address, m)
	} else if p := g.peers[m.To]; p != nil && p.address != "" {
		g.opts.Transport.Send(p.address, m)
	}
}

// apply takes committed entries. Raft hands them over only when they are durable here, so
// the store never gets ahead of the log. Changes of members wait only for the state files,
// however far behind the store is.
func (g *Group) apply() error {
	for len(g.applying) > 0 {
		m := g.applying[0]
		for ; len(m.GetEntries()) > 0; m.Entries = m.GetEntries()[1:] {
			e := m.GetEntries()[0]
			entry := engine.Entry{Index: e.GetIndex(), Term: e.GetTerm()}
			if e.GetType() == pb.EntryNormal {
				entry.Data = e.GetData()
			} else if done, err := g.changeMembers(e); !done {
				return err
			}
			entry.Members, g.applied = g.encoded, entryID{entry.Term, entry.Index}
			g.history.History = g.history.with(g.applied, entry.Data, true)
			g.shipping.committed.Store(entry.Index)
			if g.term == nil && !g.opts.Manual {
				g.feeder.addLate(step{entry: entry})
			} else {
				g.feeder.add(step{entry: entry})
			}
		}
		g.applying = slices.Delete(g.applying, 0, 1)
		for _, response := range m.GetResponses() {
			g.send(response)
		}
	}
	return nil
}

// changeMembers reports false if it is to be repeated once the state files have the change.
func (g *Group) changeMembers(e *pb.Entry) (done bool, err error) {
	change := &pb.ConfChange{}
	if err := proto.Unmarshal(e.GetData(), change); err != nil {
		return false, err
	}
	members, err := decodeMembers(change.GetContext())
	if err != nil || members.Version != g.members.Version+1 { // else it was derived from an older list
		return err == nil, err
	}
	s := &g.storage
	if e.GetIndex() > s.state.Configured.Index {
		s.state.Configured = entryID{e.GetTerm(), e.GetIndex()}
		s.configured = s.saveLater()
	}
	if !s.writer.has(s.configured) && !mutant.On(mutant.ReplicaMembersBeforeSync) {
		return false, nil
	}
	g.raft.ApplyConfChange(change)
	g.term.askAgain()
	g.members, g.encoded = members, change.GetContext()
	g.opts.Node.list(g)
	g.opts.Logger.Info("cluster membership changed", "members", members.Members, "invited", members.Invited)
	g.publish()
	return true, nil
}

// Tick advances the timers by TickInterval. It is for manual mode.
func (g *Group) Tick() {
	if g.Resting() || g.Err() != nil {
		return
	}
	g.now++
	g.full++
	if !g.storage.full() {
		g.full = 0
	}
	g.timeSaving()
	if g.raft.BasicStatus().RaftState == raft.StateLeader {
		g.raft.Tick()
	} else {
		g.tickElection()
	}
	if g.now%reportTicks != 0 {
		return
	}
	if err := g.maintain(); err != nil {
		g.stop(err)
	}
	g.measureProgress()
	g.hurry()
	g.expectClocks()
	g.updateCalm()
	g.resting.Store(g.mayRest())
	g.report()
	g.publish()
}
