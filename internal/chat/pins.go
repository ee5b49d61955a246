package chat

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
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

// retryPin retries a pin that has failed only because the list is full. Pins that the user cannot see, those of former members
// or of a blocked peer, could fill it permanently. So an admin, or a user of a direct conversation, first unpins the oldest of those.
func (s *Service) retryPin(ctx context.Context, by parley.Identity, pin *rules.Annotate) error {
	c, unseen := pin.Conversation, parley.Seq(0)
	err := s.lookPlace(ctx, by, c, func(m rules.Member, _ parley.Seq) {
		pins := m.Row.Listed(parley.AnnotationPin)
		if len(pins) < parley.PinsMax || slices.Contains(pins, pin.Seq) || (!c.IsDirect() && m.Role() < parley.RoleAdmin) {
			return
		}
		for _, seq := range pins {
			if !m.BelongsAt(seq) {
				unseen = seq
			}
		}
	})
	if err == nil && unseen > 0 {
		err = s.unpinUnseen(ctx, by, c, unseen)
	}
	if err != nil && !errors.Is(err, parley.TooLate) { // the deletion of that message has made room
		return err
	}
	return s.appendTo(ctx, by, c, rules.KindAnnotate, pin.AppendTo(nil))
}

// unpinUnseen acts in the user's own name. In the backend's, it would show a peer that they had been blocked.
func (s *Service) unpinUnseen(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq) error {
	f, err := s.targetFor(ctx, parley.Identity{Tenant: by.Tenant}, c, seq)
	if err != nil {
		return err
	}
	unpin := rules.Annotate{Target: f.target(by.User), Type: parley.AnnotationPin}
	return s.appendTo(ctx, by, c, rules.KindAnnotate, unpin.AppendTo(nil))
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
