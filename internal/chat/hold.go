package chat

import (
	"context"
	"errors"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard"
)

// Apply keeps the messages of a conversation on hold. It cannot keep their files and their authors' names, which are
// stored elsewhere. Whatever destroys those checks for a hold and then acts, inside Service.destroying. A hold is
// acknowledged only when everything that may have missed it has ended, on every shard.

// conversationRef names a conversation of a tenant.
type conversationRef struct {
	Tenant       parley.TenantID
	Conversation parley.ConversationID
}

var (
	callSettleHold = shard.Method[bool, none]{Name: "chat.settle-hold"}
	callIsHeld     = shard.Method[conversationRef, bool]{Name: "chat.is-held"}
)

func (x *shards) serveHolds() {
	perform(x, callSettleHold, x.service.settleHere)
	handle(x, callIsHeld, x.service.isHeld)
	handle(x, callHoldsOf, x.service.holdsHere)
}

// Hold puts a conversation on hold, or releases it; see parley.Controls.Hold. It is idempotent. Setting a hold
// needs every shard. After a retryable error the hold may be on.
func (a Admin) Hold(ctx context.Context, c parley.ConversationID, on bool) error {
	s := a.Service
	if !on {
		return s.appendHold(ctx, a.Tenant, c, false)
	}
	if err := s.settleHold(ctx, false); err != nil { // a leader of 0.7.0 refuses while it is held below version 9
		return err
	}
	if err := s.appendHold(ctx, a.Tenant, c, true); err != nil {
		return err
	}
	return s.settleHold(ctx, true)
}

func (s *Service) appendHold(ctx context.Context, t parley.TenantID, c parley.ConversationID, on bool) error {
	return s.appendTo(ctx, parley.Identity{Tenant: t}, c, rules.KindHold, rules.AppendHold(nil, c, on))
}

// settleHold is settleHere on all shards.
func (s *Service) settleHold(ctx context.Context, wait bool) error {
	if s.shards == nil {
		return s.settleHere(ctx, wait)
	}
	return askAll(ctx, s, callSettleHold, s.peers.All(), wait, nil)
}

// settleHere returns, with wait, when all that this shard was destroying is gone.
func (s *Service) settleHere(_ context.Context, wait bool) error {
	if wait {
		s.destroying.bar(parley.UserID{}, s.now())
	}
	return nil
}

// BeginDestroying delays the acknowledgement of new holds until end is called.
func (s *Service) BeginDestroying() (end func()) {
	return s.destroying.enter(nil).Done
}

// RefuseIfHeld returns parley.Held if a conversation of this shard is on hold, and the actor is the backend or has a role
// in it. It lets a request that deletes in a later step fail before its first.
func (s *Service) RefuseIfHeld(ctx context.Context, by parley.Identity, c parley.ConversationID) error {
	held := false
	err := s.lookStored(ctx, by.Tenant, c, func(row rules.Conversation) {
		held = row.Held() && (by.User.IsZero() || !row.Member(by.User).None())
	})
	if held {
		return parley.Held
	}
	return err
}

// isHeld reports whether a conversation of any shard is on hold, or may be.
func (s *Service) isHeld(ctx context.Context, c conversationRef) (held bool, err error) {
	if p, foreign := s.elsewhere(c.Tenant, c.Conversation); foreign {
		return callIsHeld.Call(ctx, s.peers, p, c)
	}
	err = s.lookStored(ctx, c.Tenant, c.Conversation, func(row rules.Conversation) { held = row.Held() })
	return held || s.MayLackHolds(), err
}

// MayLackHolds reports whether the shard's recovery is unfinished. Nothing must expire then.
func (s *Service) MayLackHolds() bool {
	if engine.ReplicaOf(s.engine) == nil {
		return false
	}
	unfinished, err := engine.ValuesOf(s.engine).Get(revocation.UnfinishedKey)
	return unfinished != nil || err != nil
}

// holdAgain repeats a hold or its release after a restore.
func (s *Service) holdAgain(ctx context.Context, e *revocation.Entry) error {
	err := s.appendHold(ctx, e.Tenant, e.Of, e.Value != 0)
	if e.Value == 0 && errors.Is(err, parley.NotMember) {
		return nil
	}
	return err
}
