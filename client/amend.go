package client

import (
	"context"
	"errors"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// deletedMax is how many messages, and how many ranges, the server deletes at once.
const deletedMax = 100

// Edit gives one of the user's own messages another body. The server may have a time for
// that: past it, it is parley.TooLate. Like all calls that change a message it returns when
// the device shows the change.
func (c *Client) Edit(ctx context.Context, id parley.ConversationID, seq parley.Seq, body []byte) error {
	return c.amend(ctx, id, &wire.Request{Edit: &wire.Edit{Conversation: id[:], Seq: uint64(seq), Data: body}}, seq)
}

// EditText is Edit of a text.
func (c *Client) EditText(ctx context.Context, id parley.ConversationID, seq parley.Seq, text string) error {
	return c.amend(ctx, id, &wire.Request{Edit: &wire.Edit{Conversation: id[:], Seq: uint64(seq), Text: text}}, seq)
}

// Delete takes messages away for everyone: the user's own, and as an admin also those of
// others. They keep their sequences, and count as unread no longer.
func (c *Client) Delete(ctx context.Context, id parley.ConversationID, seqs ...parley.Seq) error {
	for part := range slices.Chunk(seqs, deletedMax) {
		q := &wire.Delete{Conversation: id[:], ForEveryone: true}
		for _, seq := range part {
			q.Ranges = append(q.Ranges, &wire.SeqRange{From: uint64(seq), To: uint64(seq)})
		}
		if err := c.amend(ctx, id, &wire.Request{Delete: q}, part...); err != nil {
			return err
		}
	}
	return nil
}

// Hide deletes messages for the user alone, on all his devices, up to what he has read.
func (c *Client) Hide(ctx context.Context, id parley.ConversationID, messages ...parley.SeqRange) error {
	if err := c.tellRead(ctx, id); err != nil {
		return err
	}
	for part := range slices.Chunk(messages, deletedMax) {
		q := &wire.Delete{Conversation: id[:]}
		for _, r := range part {
			q.Ranges = append(q.Ranges, &wire.SeqRange{From: uint64(r.From), To: uint64(r.To)})
		}
		err := c.call(ctx, &wire.Request{Delete: q}, true, func(*wire.ServerMessage) {
			if v := c.conversations[id]; v != nil {
				for _, r := range part {
					c.hide(v, r)
				}
				c.save(v)
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// React answers a message with an emoji, up to 64 bytes, in place of the one before. An
// empty one takes it back.
func (c *Client) React(ctx context.Context, id parley.ConversationID, seq parley.Seq, emoji string) error {
	return c.amend(ctx, id, &wire.Request{React: &wire.React{Conversation: id[:], Seq: uint64(seq), Emoji: emoji}}, seq)
}

// amend has messages changed, and then asks how they are: the push that says so may be
// lost, and in a channel nobody is told of reactions.
func (c *Client) amend(ctx context.Context, id parley.ConversationID, q *wire.Request, seqs ...parley.Seq) error {
	if err := c.awaitEncrypt(ctx, id); err != nil {
		return err
	}
	if err := c.done(ctx, q, true); err != nil {
		if r, ok := errors.AsType[*Refusal](err); ok {
			c.mu.Lock()
			c.refusedByControl(id, r.Code)
			c.mu.Unlock()
		}
		return err
	}
	return c.fetchAmendments(ctx, id, seqs...)
}

// fetchAmendments brings held messages up to date.
func (c *Client) fetchAmendments(ctx context.Context, id parley.ConversationID, seqs ...parley.Seq) error {
	ask := func() *wire.Request {
		g := &wire.GetAmendments{Conversation: id[:], From: uint64(slices.Min(seqs)), To: uint64(slices.Max(seqs))}
		if v := c.conversations[id]; v != nil && !id.IsChannel() {
			g.Since = uint64(v.Settled)
		}
		return &wire.Request{Amendments: g}
	}
	return c.callAs(ctx, ask, true, func(m *wire.ServerMessage) {
		if v := c.conversations[id]; v != nil && m.Amendments != nil && v.Incarnation == c.meta.Incarnation {
			c.layAll(v, m.Amendments, nil)
		}
	})
}

// Edits asks for all bodies that a message has had, the first one first. Of a deleted one
// there are none: it is parley.TooLate.
func (c *Client) Edits(ctx context.Context, id parley.ConversationID, seq parley.Seq) (edits []Edit, err error) {
	q := &wire.Request{Edits: &wire.GetEdits{Conversation: id[:], Seq: uint64(seq)}}
	err = c.call(ctx, q, true, func(m *wire.ServerMessage) {
		if m.Edits == nil {
			return
		}
		for _, w := range m.Edits.Bodies {
			edits = append(edits, Edit{At: timeOf(w.At), Body: bodyOf(w)})
		}
	})
	return edits, err
}
