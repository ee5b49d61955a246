package client

import (
	"context"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Pinned reports whether the message is pinned.
func (m Message) Pinned() bool {
	_, pinned := m.annotation(parley.AnnotationPin)
	return pinned
}

// PinMessage pins or unpins a message for all members, which needs parley.MayPin. More than parley.PinsMax
// pins are parley.TooLarge, unless the server can unpin one that the user does not see.
// It returns when the device shows the change.
func (c *Client) PinMessage(ctx context.Context, id parley.ConversationID, seq parley.Seq, pinned bool) error {
	var value []byte
	if pinned {
		value = []byte{1}
	}
	if err := c.annotate(ctx, id, seq, parley.AnnotationPin, value); err != nil {
		return err
	}
	_, err := c.create(ctx, &wire.Request{State: &wire.GetState{Conversation: id[:]}})
	return err
}

// PinnedMessages fetches the pinned messages that the user can read, the latest pin first.
func (c *Client) PinnedMessages(ctx context.Context, id parley.ConversationID) ([]Message, error) {
	var all []Message
	q := &wire.GetPinnedMessages{Conversation: id[:]}
	for range parley.PinsMax {
		page, cursor, err := c.listMessages(ctx, id, &wire.Request{PinnedMessages: q})
		if err != nil {
			return nil, err
		}
		all, q.Cursor = append(all, page...), cursor
		if cursor == 0 {
			break
		}
	}
	return all, nil
}

// listMessages sends a request whose reply is a MessageList.
func (c *Client) listMessages(ctx context.Context, id parley.ConversationID, q *wire.Request) (page []Message, cursor uint64, err error) {
	err = c.call(ctx, q, true, func(m *wire.ServerMessage) {
		page, cursor = messagesOf(id, m.MessageList.GetMessages()), m.MessageList.GetCursor()
	})
	return c.withReplies(page), cursor, err
}

// adoptPins takes the pins of a state, which include the messages that the user has hidden.
func (v *conversation) adoptPins(pins []uint64) {
	v.PinnedMessages = nil
	for _, seq := range pins {
		if !ranges(v.Hidden).contains(parley.Seq(seq)) {
			v.PinnedMessages = append(v.PinnedMessages, parley.Seq(seq))
		}
	}
}

// dropPins removes the pins of messages that are gone. c.mu is held.
func (c *Client) dropPins(v *conversation, gone parley.SeqRange) {
	if slices.ContainsFunc(v.PinnedMessages, gone.Contains) {
		v.PinnedMessages = slices.DeleteFunc(v.PinnedMessages, gone.Contains)
		c.put(v)
	}
}
