package chat

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/readonly"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat/rules"
)

// revocationOf returns the entry for a command that apply has accepted, if its body alone gives one.
func revocationOf(c *engine.Command) (e revocation.Entry, ok bool) {
	switch b := c.Body; c.Kind {
	case rules.KindRevoke:
		e.Kind, e.Target = revocation.Device, [16]byte(b[16:])
	case rules.KindWithdraw:
		e.Kind, e.Target = revocation.Logout, [16]byte(b[16:])
	case rules.KindBlock:
		e.Kind, e.Target = [...]revocation.Kind{revocation.Unblock, revocation.Block}[b[32]], [16]byte(b[16:])
	case rules.KindBan:
		e.Kind, e.Target = [...]revocation.Kind{revocation.Unban, revocation.Ban}[b[32]], [16]byte(b[16:])
		ban, _ := rules.BanOf(b)
		e.Value, e.Token = ban.Until, ban.Actor
	case rules.KindSuspend:
		e.Kind = [...]revocation.Kind{revocation.Reinstatement, revocation.Suspension}[b[16]]
		e.Value = rules.SuspendedUntil(b)
	case rules.KindDeleteConversation:
		e.Kind = revocation.Deletion
		copy(e.Target[:], b[16:])
	case rules.KindUninvite:
		e.Kind, e.Target = revocation.Invitation, [16]byte(b[32:])
	case rules.KindRemove:
		e.Kind, e.Target = revocation.Removal, [16]byte(b[32:])
		if e.Target == [16]byte(b[16:]) {
			e.Value = revocation.Left
		}
	case rules.KindRole:
		e.Kind, e.Target, e.Value = revocation.Role, [16]byte(b[32:]), int64(b[48])
	case rules.KindGovern:
		e.Kind, e.Value = revocation.Policy, int64(b[32])
	case rules.KindTimer:
		d := rules.Decoder{Rest: b[32:]}
		e.Kind, e.Value = revocation.Timer, int64(d.U32())
		e.Token = [16]byte(b[16:]) // the actor
	case rules.KindHold:
		e.Kind, e.Value = revocation.Hold, int64(b[32])
	case rules.KindEncrypt:
		e.Kind = revocation.Encryption
	case rules.KindDelete:
		d := rules.Decoder{Rest: b}
		t := d.Target()
		if (t.Actor == t.Author && !t.Actor.IsZero()) || rules.HoldsCopies(t.Conversation) { // authors delete too often for a list
			return e, false
		}
		e.Kind, e.Value = revocation.Message, t.At
		binary.LittleEndian.PutUint64(e.Target[:], uint64(t.Seq))
	default:
		return e, false
	}
	e.Tenant, e.Of = c.Tenant, [16]byte(c.Body)
	return e, true
}

// watchRevocations is called before a command is appended, because some entries depend on the state before it.
// It returns what lists the entries once apply has accepted the command.
func (s *Service) watchRevocations(ctx context.Context, c *engine.Command) (list func(revocationTurn) error, err error) {
	var more []revocation.Entry
	d, wasOwner := rules.Decoder{Rest: c.Body}, false
	viewerLeaves := false // a public channel, which they could join again; see watchClosing
	switch c.Kind {
	case rules.KindAdd:
		id, _, users := d.Conversation(), d.User(), d.Users()
		more, err = s.rejoins(ctx, c.Tenant, id, users)
	case rules.KindJoin:
		id, user := d.Conversation(), d.User()
		more, err = s.rejoins(ctx, c.Tenant, id, []parley.UserID{user})
	case rules.KindRemove:
		id, actor, who := d.Conversation(), d.User(), d.User()
		err = s.lookRow(ctx, c.Tenant, id, func(row rules.Conversation, _ parley.Seq) {
			m := row.Member(who)
			wasOwner = !m.None() && m.Role() == parley.RoleOwner
			viewerLeaves = actor == who && m.None() && row.Public()
		})
	case rules.KindControl:
		if on, set := rules.PublicOf(c.Body); set && !on && d.Conversation().IsChannel() && !s.opts.Engine.Restoring {
			return s.watchClosing(ctx, c)
		}
	case rules.KindProfile:
		if u, what := d.User(), d.U8(); what&(rules.ChangePrivacy|rules.ChangeHideReads) != 0 {
			return s.watchPrivacy(ctx, c, u), nil
		}
	}
	if err != nil && !errors.Is(err, parley.NotMember) { // apply says so
		return nil, err
	}
	// A read-only token withdraws a device only to make room, which each login can do. That restricts nobody.
	makesRoom := c.Kind == rules.KindWithdraw && readonly.In(ctx)
	return func(turn revocationTurn) error {
		if e, ok := revocationOf(c); ok && !viewerLeaves && !makesRoom {
			more = append(more, e)
		}
		more = append(more, controlEntries(c)...)
		if !wasOwner {
			return s.listRevocations(ctx, c.Partition, turn, more)
		}
		heir, err := s.succession(ctx, c.Tenant, parley.ConversationID(c.Body))
		return errors.Join(err, s.listRevocations(ctx, c.Partition, turn, append(more, heir...)))
	}, nil
}

// followRetryWindow is how long after a follower's last change a repeated request lists their return.
// A follower's row does not show an earlier leave, and without a limit every repeat would list all that it names.
const followRetryWindow = time.Hour

// rejoins returns the entries for those of some users who are former members of a conversation. These
// include plain members who may have returned by an earlier attempt that has ended before it was listed.
func (s *Service) rejoins(
	ctx context.Context, tenant parley.TenantID, c parley.ConversationID, users []parley.UserID,
) (entries []revocation.Entry, err error) {
	add := func(u parley.UserID) {
		entries = append(entries, revocation.Entry{Tenant: tenant, Kind: revocation.Rejoin, Of: c, Target: u})
	}
	var outside []parley.UserID // of a channel, who have no role in it
	var viewer []bool           // for each of them: the channel is public, and they have never had a role
	err = s.lookRow(ctx, tenant, c, func(row rules.Conversation, _ parley.Seq) {
		for _, u := range users {
			m, _, known := row.Find(u)
			switch {
			case known && m.Role() > parley.RoleMember:
			case c.IsChannel():
				outside, viewer = append(outside, u), append(viewer, row.Public() && !known)
			case known && (m.Role() == 0 || m.Left() != 0):
				add(u)
			}
		}
	})
	for i := 0; err == nil && i < len(outside); i++ {
		err = s.engine.Look(ctx, s.engine.Partition(tenant, c), rules.FollowerOf(c, outside[i]), func(v *engine.View, at *engine.Conversation) {
			if at == nil {
				return
			}
			f, _ := rules.DecodeFollower(at.Row()) // the engine has checked the row
			if viewer[i] && !f.Removed() {         // their leaving was not listed
				return
			}
			if !f.Follows() || v.Time()-f.Changed() < followRetryWindow.Microseconds() {
				add(outside[i])
			}
		})
	}
	return entries, err
}

// succession returns the entry for a conversation's only owner, who may have inherited the role without a command.
func (s *Service) succession(ctx context.Context, tenant parley.TenantID, c parley.ConversationID) ([]revocation.Entry, error) {
	roles, err := s.staffOf(ctx, tenant, c)
	owners := roles.owners()
	if len(owners) != 1 {
		return nil, err
	}
	return []revocation.Entry{{Tenant: tenant, Kind: revocation.Role, Of: c, Target: owners[0], Value: int64(parley.RoleOwner)}}, err
}

// watchPrivacy is watchRevocations for a command that sets a user's privacy settings.
func (s *Service) watchPrivacy(ctx context.Context, c *engine.Command, u parley.UserID) func(revocationTurn) error {
	read := func() int64 {
		p, _ := s.Profile(u)
		return revocation.PrivacyValue(p.LastSeenTo, p.HideReads)
	}
	before := read()
	return func(turn revocationTurn) error {
		e := revocation.Entry{Tenant: c.Tenant, Kind: revocation.Privacy, Of: u, Value: read()}
		if before == 0 && e.Value == 0 { // the defaults
			return nil
		}
		turn.repeat = before == e.Value
		return s.listRevocations(ctx, c.Partition, turn, []revocation.Entry{e})
	}
}
