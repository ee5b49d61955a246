package chat

import (
	"cmp"
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/rules"
)

// PinMessage pins or unpins a message for all members, as a member or the backend.
func (s *Service) PinMessage(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, pinned bool) error {
	var value []byte
	if pinned {
		value = []byte(annotationSet)
	}
	return s.Annotate(ctx, by, c, seq, parley.AnnotationPin, value)
}

func checkPin(_ *found, value []byte) (rules.Terms, error) {
	if len(value) > 0 && string(value) != annotationSet {
		return rules.Terms{}, fmt.Errorf("%w: the value of a pin is the byte 1, or empty to remove it", parley.BadRequest)
	}
	return rules.Terms{}, nil
}

// replaceUnseenPin repeats a pin that has failed only because the list is full, after removing the oldest pin that the user
// cannot see. Otherwise those of former members or of a blocked peer could fill the list permanently. In a group, it needs an admin.
func (s *Service) replaceUnseenPin(ctx context.Context, by parley.Identity, pin *rules.Annotate) error {
	if by.User.IsZero() { // the backend sees all
		return parley.TooLarge
	}
	c, unseen := pin.Conversation, parley.Seq(0)
	err := s.lookPlace(ctx, by, c, func(m rules.Member, _ parley.Seq) {
		pins := m.Row.Listed(parley.AnnotationPin)
		for _, seq := range pins {
			if len(pins) == parley.PinsMax && !m.BelongsAt(seq) && (c.IsDirect() || m.Role() >= parley.RoleAdmin) {
				unseen = seq
			}
		}
	})
	if err != nil || unseen == 0 {
		return cmp.Or[error](err, parley.TooLarge)
	}
	if err := s.PinMessage(ctx, parley.Identity{Tenant: by.Tenant}, c, unseen, false); err != nil {
		return err
	}
	return s.appendTo(ctx, by, c, rules.KindAnnotate, pin.AppendTo(nil))
}

// PinnedMessages returns the pinned messages that a user or the backend can read, the latest pin
// first. The first page has the cursor 0, and is the only one unless the messages are large.
func (s *Service) PinnedMessages(ctx context.Context, by parley.Identity, c parley.ConversationID, cursor uint64) (MessageList, error) {
	pins, err := s.pinsFor(ctx, by, c)
	if err != nil {
		return MessageList{}, err
	}
	p, err := s.newPicker(ctx, by, c)
	if err != nil {
		return MessageList{}, err
	}
	for i := cursor; i < uint64(len(pins)); i++ {
		if p.full() {
			return p.list(ctx, i)
		}
		if err := p.pick(ctx, pins[i], notDeleted); err != nil {
			return MessageList{}, err
		}
	}
	return p.list(ctx, 0)
}

func (s *Service) pinsFor(ctx context.Context, by parley.Identity, c parley.ConversationID) (pins []parley.Seq, err error) {
	if by.User.IsZero() {
		err = s.lookRow(ctx, by.Tenant, c, func(row rules.Conversation, _ parley.Seq) { pins = row.Listed(parley.AnnotationPin) })
	} else {
		err = s.lookPlace(ctx, by, c, func(m rules.Member, _ parley.Seq) { pins = m.Listed(parley.AnnotationPin) })
	}
	return pins, err
}
