package sim

import (
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/verify"
)

// violated records a broken invariant. Unlike an error of a request, no disk fault excuses it.
func (g *groups) violated(format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	g.w.lock(func() { g.w.fail("%w", err) })
	return err
}

// checkClaim requires that no one-time package is handed out twice.
func (g *groups) checkClaim(packages []chat.ClaimedKey) error {
	for _, p := range packages {
		switch {
		case p.Package == nil || p.LastResort:
		case g.claimed[string(p.Package)]:
			return g.violated("one-time key package %.16x was handed out twice", p.Package)
		default:
			g.claimed[string(p.Package)] = true
			g.count("one-time packages claimed")
		}
	}
	return nil
}

// checkCommit requires that one handshake is acknowledged for each epoch.
func (g *groups) checkCommit(q *commit) error {
	if g.epochs[q.id()] != nil {
		return g.violated("%v: two handshakes were acknowledged for epoch %d of group %x", q.conversation, q.Epoch, q.Group)
	}
	g.epochs[q.id()], q.acknowledged = q, true
	g.count([]string{chat.HandshakeCreate: "groups created", chat.HandshakeCommit: "commits", chat.HandshakeJoin: "external commits"}[q.Type])
	return nil
}

// checkSend requires that a message that was just accepted has the current epoch, and that no
// removed user or revoked device has the keys of that epoch.
func (g *groups) checkSend(ctx context.Context, s *chat.Service, d *device, used *commit) error {
	c := used.conversation
	group, err := chat.Groups{Service: s}.Get(ctx, d.Identity, c)
	if !g.heard(err) {
		return err
	}
	members, err := s.Members(ctx, d.Identity, c)
	if !g.heard(err) {
		return err
	}
	if group.Latest == nil || g.commitOf(group.Latest.Handshake).id() != used.id() {
		return g.violated("%v: a message was accepted for epoch %d of group %x, which is not current", c, used.Epoch, used.Group)
	}
	for _, l := range g.commitOf(group.Latest.Handshake).leaves {
		member := slices.ContainsFunc(members, func(m chat.Member) bool { return m.User == l.User })
		if !member || g.revoked[l.Key] {
			return g.violated("%v: a message was accepted that device %x of user %v can read (member=%v, revoked=%v)",
				c, l.Device, l.User, member, g.revoked[l.Key])
		}
	}
	g.count("messages")
	return nil
}

// check finds every acknowledged handshake in the model, which must have no epoch twice.
func (g *groups) check(m *verify.Model) error {
	for _, c := range g.encrypted {
		e := m.Conversations[c].Encryption
		if e == nil {
			return fmt.Errorf("%v: encryption was acknowledged and is off", c)
		}
		for i, epoch := range e.Epochs {
			if slices.Contains(e.Epochs[:i], epoch) {
				return fmt.Errorf("%v: the group log has two handshakes for %+v", c, epoch)
			}
		}
	}
	for _, q := range g.commits {
		epoch := verify.GroupEpoch{Group: [16]byte(q.Group[16:]), Number: q.Epoch}
		if q.acknowledged && !slices.Contains(m.Conversations[q.conversation].Encryption.Epochs, epoch) {
			return fmt.Errorf("%v: the handshake for %+v was acknowledged and is gone", q.conversation, epoch)
		}
	}
	return nil
}

// compare checks that the node shows each group as the model has it, and that the newest
// handshake is not another one than was acknowledged for its epoch.
func (g *groups) compare(ctx context.Context, s *chat.Service, m *verify.Model) error {
	for _, c := range g.encrypted {
		conv := m.Conversations[c]
		i := slices.IndexFunc(g.users[:], func(u parley.Identity) bool {
			who := conv.Members[u.User]
			return who != nil && who.Role != 0 && !who.Blocked && !conv.Closed
		})
		if i < 0 {
			continue
		}
		group, err := chat.Groups{Service: s}.Get(ctx, g.users[i], c)
		if err != nil {
			return fmt.Errorf("group of %v: %w", c, err)
		}
		e := conv.Encryption
		if group.Version != e.Version || group.Stale != e.Stale || (group.Latest == nil) != (len(e.Epochs) == 0) {
			return fmt.Errorf("%v: the node has group %+v, the model %+v", c, group, e.GroupState)
		}
		if group.Latest == nil {
			continue
		}
		h := group.Latest.Handshake
		q := g.commitOf(h)
		if acknowledged := g.epochs[q.id()]; (acknowledged != nil && acknowledged != q) ||
			int(h.Count) != len(e.Epochs) || h.Epoch != e.Epoch.Number || h.Roster != e.RosterDigest() {
			return fmt.Errorf("%v: the newest handshake is %+v, which is not the acknowledged one, or not that of the model's %+v",
				c, *h, e.GroupState)
		}
	}
	return nil
}
