package replica

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/parleychat/parley/internal/base/mutant"
)

// A member counts only at one address. When it moves, the others first use the new one in memory,
// because there may be no leader until they do. The leader then logs it.

// Readdress takes a member's claim that it has moved. It is ignored while the member is heard at the
// old address, or another has the new one. The member repeats it until its own list has the new one.
func (g *Group) Readdress(id ID, from, to string) {
	g.do(func() {
		m := g.members.Find(id)
		if m != nil && m.Address == from && id != g.id && (g.alive(id) == nil || mutant.On(mutant.MoveWhileOriginalRuns)) {
			g.useAddress(id, to)
		}
		logged, err := decodeMembers(g.encoded)
		if err != nil || g.term == nil || g.applied.Term != g.term.Number || logged.Find(id) == nil || logged.Find(id).Address != from {
			return
		}
		next := g.members.next()
		if id == g.id && to == g.opts.Address && next.At(to) == nil {
			next.Find(id).Address = to
		}
		if next.Find(id).Address == to {
			next.Invited = slices.DeleteFunc(next.Invited, func(a string) bool { return a == to })
			_ = g.propose(pb.ConfChangeUpdateNode, g.id, next) // the next claim repeats it
		}
	})
}

// useAddress changes a member's address until the next change of members is applied.
func (g *Group) useAddress(id ID, address string) {
	if g.members.At(address) != nil {
		return
	}
	changed := g.members.next()
	changed.Version, changed.Find(id).Address = g.members.Version, address
	g.members = changed
	g.opts.Node.list(g)
	g.publish()
}

// misplaced reports whether a message comes from a member's ID at another address than the member's.
// A newer list in the sender's report tells of a move that this member has missed.
func (g *Group) misplaced(m *Message) bool {
	if x := g.members.Find(m.From); x == nil || x.Address == m.Address {
		return false
	}
	if r := m.report; r != nil && r.Members.Version > g.members.Version {
		if x := r.Members.Find(m.From); x != nil && x.Address == m.Address {
			g.useAddress(m.From, m.Address)
			return false
		}
	}
	return !mutant.On(mutant.MoveKeepsOldAddressHeard)
}
