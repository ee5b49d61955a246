package chat

import (
	"context"
	"errors"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Suspend suspends or reinstates a user. A suspended user's logins and tokens are refused with
// parley.Suspended, and they get no push notifications. The caller closes their sockets afterwards.
// Their invitations do not work, and they inherit no conversation that has another heir. It is idempotent.
func (a Admin) Suspend(ctx context.Context, u parley.UserID, on bool) error {
	body := rules.AppendSuspend(nil, u, on, rules.SuspensionTerms{})
	return a.Service.appendAccount(ctx, parley.Identity{Tenant: a.Tenant, User: u}, rules.KindSuspend, body)
}

// Suspended reports whether a user of this shard is suspended.
func (a Admin) Suspended(u parley.UserID) bool { return a.Service.checkSuspension(u) != nil }

// checkSuspension returns parley.Suspended for a suspended user of this shard.
func (s *Service) checkSuspension(u parley.UserID) (err error) {
	s.engine.View(s.place(u), func(v *engine.View) {
		if slot := v.Find(rules.UserKey(u)); slot != nil && slot.Row().(*rules.User).Suspended {
			err = parley.Suspended
		}
	})
	return err
}

// suspended reports whether a user of any shard is suspended, as far as is known while their home is unreachable.
func (s *Service) suspended(ctx context.Context, u parley.UserID) (bool, error) {
	if !s.foreign(u) {
		return s.checkSuspension(u) != nil, nil
	}
	if err := DirectoryOf(s).Load(ctx, u); err != nil {
		return false, err
	}
	r := s.shards.cache.Peek(u)
	if r == nil {
		return false, errEvicted
	}
	return r.Value.Suspended, nil
}

// checkInviter returns parley.BadInvite while the user who made an invitation is suspended.
func (s *Service) checkInviter(ctx context.Context, tenant parley.TenantID, c parley.ConversationID, secret [16]byte) error {
	var inviter parley.UserID
	now := s.now().UnixMicro()
	err := s.lookRow(ctx, tenant, c, func(row rules.Conversation, _ parley.Seq) {
		if n := row.FindInvite(secret, now); n >= 0 {
			inviter = parley.UserID(row.Invite(n)[rules.AtInvitedBy:])
		}
	})
	if err != nil && !errors.Is(err, parley.NotMember) {
		return err
	}
	if inviter.IsZero() { // the backend, or the caller refuses the code
		return nil
	}
	suspended, err := s.suspended(ctx, inviter)
	if suspended {
		return parley.BadInvite
	}
	return err
}
