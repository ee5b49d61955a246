package replica

import (
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/parleychat/parley"
)

// The requests of this file are idempotent, and each call takes one step. The caller repeats
// a request while it ends with ErrPending, and goes to the leader after ErrNotLeader. Other
// errors match parley.NotAllowed.
var (
	ErrPending   = errors.New("the change is in progress")
	ErrNotLeader = errors.New("this member is not the leader")
)

// request has the leader take a step, and calls done with the result. done must not wait,
// and may not be called if the group stops.
func (g *Group) request(step func() error, done func(error)) {
	if !g.do(func() {
		if g.term == nil || g.applied.Term != g.term.Number {
			done(ErrNotLeader)
		} else {
			done(step())
		}
	}) {
		done(ErrNotLeader)
	}
}

// propose proposes the next list of members. Raft ignores it while another change is pending.
func (g *Group) propose(kind pb.ConfChangeType, id ID, next *Members) error {
	if g.term.splitting.Load() {
		return ErrPending
	}
	change := &pb.ConfChange{Type: kind.Enum(), NodeId: new(uint64(id)), Context: next.encode()}
	if g.raft.ProposeConfChange(change) == nil {
		g.term.membersProposed = next.Version
	}
	return ErrPending // the caller repeats it
}

// Invite allows a node at an address to join.
func (g *Group) Invite(address string, done func(error)) {
	g.request(func() error {
		next := g.members.next()
		switch {
		case next.At(address) != nil || slices.Contains(next.Invited, address):
			return nil
		case len(next.Members)+len(next.Invited) >= MembersMax:
			return fmt.Errorf("%w: a cluster can have %d members and invitations", parley.NotAllowed, MembersMax)
		}
		next.Invited = append(next.Invited, address)
		return g.propose(pb.ConfChangeUpdateNode, g.id, next)
	}, done)
}

// Join adds a node as a learner. Its address must be invited, or that of a member whose
// place it takes because that one was wiped.
// Followers take note of the latter, so call it on all members until there is a leader.
func (g *Group) Join(id ID, address string, done func(error)) {
	g.do(func() {
		if former := g.members.At(address); former != nil && former.ID != id && g.alive(former.ID) == nil {
			g.peer(former.ID).wiped = true
		}
	})
	g.request(func() error {
		next := g.members.next()
		switch same, former := next.Find(id), next.At(address); {
		case same != nil && same.Address == address:
			return nil
		case same != nil:
			return fmt.Errorf("%w: duplicate member ID: %s", parley.NotAllowed, ExplainDuplicate(id, same.Address, address))
		case former != nil && (former.ID == g.id || g.alive(former.ID) != nil):
			return ErrPending // it may have been wiped a moment ago
		case former != nil:
			next.Invited = append(next.Invited, address)
			return g.remove(former.ID, next)
		case !slices.Contains(next.Invited, address):
			return fmt.Errorf("%w: %s is not a member of cluster %v; run `parley cluster add %[2]s`", parley.NotAllowed, address, g.cluster)
		}
		next.Invited = slices.DeleteFunc(next.Invited, func(a string) bool { return a == address })
		next.Members = append(next.Members, Member{id, address, true})
		return g.propose(pb.ConfChangeAddLearnerNode, id, next)
	}, done)
}

// emptyOnlyIf qualifies every advice to discard a replica. Several nodes may give it at once.
const emptyOnlyIf = "only if `parley cluster status` shows that every shard has a leader without it"

// ExplainDuplicate says why the node at one address has the ID of the member at another, and what to do.
func ExplainDuplicate(id ID, owner, user string) string {
	return fmt.Sprintf("%s has the data directory of the node at %s (member %v); if disks or addresses were swapped, swap them back; "+
		"if the node has moved, start it with --cluster-previous-address %[2]s; if it is a copy, empty it, but %[4]s",
		user, owner, id, emptyOnlyIf)
}

// Remove removes the member or the invitation at an address. The leader hands over first.
func (g *Group) Remove(address string, done func(error)) { g.removeAt(address, false, done) }

// Release is Remove for a node that goes on running: its member stops with ErrReleased.
func (g *Group) Release(address string, done func(error)) { g.removeAt(address, true, done) }

func (g *Group) removeAt(address string, release bool, done func(error)) {
	g.request(func() error {
		next := g.members.next()
		next.Placed = next.Placed || release
		switch m := next.At(address); {
		case m != nil:
			return g.remove(m.ID, next)
		case slices.Contains(next.Invited, address):
			next.Invited = slices.DeleteFunc(next.Invited, func(a string) bool { return a == address })
			return g.propose(pb.ConfChangeUpdateNode, g.id, next)
		}
		return nil
	}, done)
}

func (g *Group) remove(id ID, next *Members) error {
	next.Members = slices.DeleteFunc(next.Members, func(m Member) bool { return m.ID == id })
	alive := 0
	for _, m := range next.Members {
		if !m.Learner && (m.ID == g.id || g.alive(m.ID) != nil) {
			alive++
		}
	}
	switch {
	case alive < next.quorum():
		return fmt.Errorf("%w: without %v, only %d of %d voters would be reachable", parley.NotAllowed, id, alive, next.voters())
	case id == g.id:
		g.handOver()
		return ErrPending
	}
	next.VotersMin = min(next.VotersMin, next.voters())
	return g.propose(pb.ConfChangeRemoveNode, id, next)
}

// Transfer makes the voter at an address the leader. It succeeds when it is repeated there.
func (g *Group) Transfer(address string, done func(error)) {
	g.request(func() error {
		m := g.members.At(address)
		switch {
		case m != nil && m.ID == g.id:
			return nil
		case m == nil || !g.fit(m):
			return fmt.Errorf("%w: %s is not a voter that is reachable and can lead", parley.NotAllowed, address)
		}
		g.raft.TransferLeader(uint64(m.ID))
		return ErrPending
	}, done)
}

// Leave prepares a planned stop: this member hands over if it leads, and no longer campaigns.
func (g *Group) Leave() {
	g.leaving.Store(true)
	g.do(func() {
		if g.term != nil {
			g.report() // at once, or the successor could be asked to hand the leadership back, and would do so
		}
		g.handOver()
	})
}

func (g *Group) fit(m *Member) bool {
	r := g.alive(m.ID)
	return !m.Learner && r != nil && !r.Unfit && !r.Suspect
}

// handOver transfers leadership to the fit voter whose store is furthest, if there is one.
func (g *Group) handOver() {
	var best *Member
	for i := range g.members.Members {
		if m := &g.members.Members[i]; g.fit(m) && (best == nil || g.alive(m.ID).Applied > g.alive(best.ID).Applied) {
			best = m
		}
	}
	if best != nil && g.term != nil && g.raft.BasicStatus().LeadTransferee == raft.None {
		g.raft.TransferLeader(uint64(best.ID))
	}
}

// promoteWithin is by how many entries a learner may be behind when it becomes a voter.
const promoteWithin = 256

func (g *Group) promote() {
	var ready ID
	g.raft.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		caughtUp := p.State == tracker.StateReplicate && p.Match > 0 && p.Match+promoteWithin >= g.term.committed
		if p.IsLearner && caughtUp && g.alive(ID(id)) != nil && !g.awaitsShipping(ID(id)) {
			ready = ID(id)
		}
	})
	g.term.committed = g.applied.Index
	if ready != 0 {
		next := g.members.next()
		next.Find(ready).Learner = false
		_ = g.propose(pb.ConfChangeAddNode, ready, next) // the next call repeats it
	}
}
