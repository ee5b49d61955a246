package chat

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// The log marks imported edits and reactions, so that a later import can replace them without undoing anyone else's change.

var (
	errEditedHere  = fmt.Errorf("%w: the message was edited in Parley, and an import does not replace that edit", parley.AlreadyExists)
	errReactedHere = fmt.Errorf("%w: the user's reaction was not imported, and an import does not replace it", parley.AlreadyExists)
)

// RulesInForce returns the shard's rules version.
func (a Admin) RulesInForce() uint32 {
	return a.Service.rules.Load()
}

// ImportEdit gives an imported message the content that it got in another system at a time, which must be after 1970.
// Without a body, the message only shows as edited.
func (a Admin) ImportEdit(ctx context.Context, c parley.ConversationID, seq parley.Seq, at time.Time, to Revision) error {
	s := a.Service
	f, err := s.targetFor(ctx, a.Identity(), c, seq)
	if err != nil {
		return err
	}
	if err := s.mayImportEdit(ctx, a.Tenant, &f); err != nil {
		return err
	}
	r := rules.Revision{After: f.edit, Imported: at.UnixMicro(), Body: f.Body, Card: f.Card}
	if to.Body != nil && to.IsText != (f.Kind == parley.KindText) {
		return fmt.Errorf("%w: message %d is of kind %v; a text message takes text, and any other data", parley.BadRequest, seq, f.Kind)
	} else if to.Body != nil {
		r.Body, r.Card = to.Body, *cmp.Or(to.Card, new(""))
	}
	if f.edit != 0 && bytes.Equal(r.Body, f.Body) && r.Card == f.Card {
		return nil
	}
	if err := cmp.Or(s.checkBody(f.Kind, r.Body), s.checkCard(r.Card, f.Kind, r.Body), checkCardEdit(f.Card, r.Card)); err != nil {
		return err
	}
	if f.edits >= editsMax {
		return fmt.Errorf("%w: edit limit reached: message %d and the messages stored with it were edited %d times",
			parley.TooLarge, seq, f.edits)
	}
	t := f.target(parley.UserID{})
	code, err := s.apply(ctx, s.engine.Partition(a.Tenant, c), a.Tenant, rules.KindRevise, r.AppendTo(rules.AppendTarget(nil, &t)))
	if code == parley.Unavailable {
		return errEditedMeanwhile
	}
	return cmp.Or(err, explain(ctx, rules.KindEdit, code))
}

// mayImportEdit checks the newest edit. Apply refuses the command if another one comes between.
func (s *Service) mayImportEdit(ctx context.Context, tenant parley.TenantID, f *found) error {
	switch {
	case f.Deleted:
		return fmt.Errorf("%w: message %d was deleted", parley.TooLate, f.Seq)
	case f.Imported.IsZero():
		return fmt.Errorf("%w: message %d was not imported", parley.BadRequest, f.Seq)
	case f.encryptedSince != 0:
		return fmt.Errorf("%w: the backend cannot edit messages in an encrypted conversation", parley.Encrypted)
	case f.edit == 0:
		return nil
	}
	o := overlay{service: s, p: s.engine.Partition(tenant, f.Conversation), c: f.Conversation}
	newest, _, err := o.edited(ctx, f.changes, f.Seq, f.edit)
	if err == nil && newest.Imported == 0 {
		return errEditedHere
	}
	return err
}

// ImportReaction is Service.React for a reaction from another system. A channel does not record that it is imported.
func (a Admin) ImportReaction(ctx context.Context, user parley.UserID, c parley.ConversationID, seq parley.Seq, emoji string) error {
	s := a.Service
	if c.IsChannel() && emoji == "" {
		return fmt.Errorf("%w: a channel does not record which reactions are imported, so an import removes none", parley.BadRequest)
	}
	err := s.react(ctx, parley.Identity{Tenant: a.Tenant, User: user}, c, seq, emoji, !c.IsChannel())
	if errors.Is(err, parley.AlreadyExists) {
		return errReactedHere
	}
	return err
}

// ImportHidden is Hide, which in a channel also works for a follower.
func (s *Service) ImportHidden(ctx context.Context, by parley.Identity, c parley.ConversationID, r parley.SeqRange) error {
	if !c.IsChannel() {
		return s.Hide(ctx, by, c, r)
	}
	return s.hide(ctx, by, c, r, rules.MarkImported(hideCommand(by, c, r)))
}

// ImportDeletion is Service.DeleteAny for an imported message that was deleted in the other system, which is no act of
// moderation. It reports whether the message may have files.
func (a Admin) ImportDeletion(ctx context.Context, c parley.ConversationID, seq parley.Seq) (files bool, err error) {
	s := a.Service
	f, err := s.targetFor(ctx, a.Identity(), c, seq)
	if err != nil {
		return false, err
	}
	if !f.Deleted && f.Imported.IsZero() {
		return false, fmt.Errorf("%w: message %d was not imported", parley.BadRequest, seq)
	}
	t := f.target(parley.UserID{})
	return f.Deleted || len(f.Media) > 0, s.appendTo(ctx, a.Identity(), c, rules.KindDelete, rules.AppendDelete(nil, &t, f.Thread))
}
