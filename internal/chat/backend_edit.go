package chat

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// editAny replaces the body of any plaintext message, for the backend of its tenant. The edit
// window does not apply, and the author need not be a member any more.
func (s *Service) editAny(ctx context.Context, backend parley.Identity, c parley.ConversationID, seq parley.Seq, to Revision) error {
	f, err := s.targetFor(ctx, backend, c, seq)
	if err != nil {
		return err
	}
	body, card, err := to.complete(&f)
	if err != nil {
		return err
	}
	switch err := s.checkBody(f.Kind, body); {
	case err != nil:
		return err
	case card == f.Card && (f.repeatsEdit(body) || (to.Card != nil && len(to.Body) == 0 && !f.Deleted)):
		return nil
	case f.encryptedSince != 0:
		return fmt.Errorf("%w: the backend cannot edit messages in an encrypted conversation", parley.Encrypted)
	case f.Streaming:
		return errStillOpen
	case f.edits >= editsMax:
		return fmt.Errorf("%w: edit limit reached: message %d and the messages stored with it were edited %d times",
			parley.TooLarge, seq, f.edits)
	}
	return s.storeEdit(ctx, backend, &f, rules.KindEdit, body, card)
}

// targetFor is targetOf for a user or the backend. It also finds what the user has hidden.
func (s *Service) targetFor(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq) (_ found, err error) {
	sees, err := s.sightFor(ctx, by, c)
	if err != nil {
		return found{}, err
	}
	sees.hides = false
	return s.targetIn(ctx, by, c, &sees, seq)
}

// sightFor is sight for a user or the backend.
func (s *Service) sightFor(ctx context.Context, by parley.Identity, c parley.ConversationID) (sight, error) {
	if by.User.IsZero() {
		return s.sightOfAll(ctx, by.Tenant, c)
	}
	return s.sight(ctx, by, c)
}

// sightOfAll is operatorSight with an encryptedSince of 1 in an encrypted conversation.
func (s *Service) sightOfAll(ctx context.Context, tenant parley.TenantID, c parley.ConversationID) (sight, error) {
	sees, err := s.operatorSight(ctx, tenant, c)
	if err != nil {
		return sees, err
	}
	err = s.engine.Look(ctx, s.engine.Partition(tenant, c), c, func(_ *engine.View, at *engine.Conversation) {
		if row, ok := rules.RowOf(at, tenant); ok && row.Encrypted() {
			sees.encryptedSince = 1
		}
	})
	return sees, err
}
