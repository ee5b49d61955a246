package client

import (
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/card"
)

// Send puts a message into the outbox and returns once it is durable there. It
// goes out by itself, after all earlier ones of its conversation; DraftChanged
// tells what became of it. The body must not be changed any more.
//
// An outbox that is full is parley.Overloaded, a body that the server would not
// take parley.TooLarge, and text is not valid UTF-8 parley.BadRequest; then nothing was stored.
func (c *Client) Send(id parley.ConversationID, kind parley.Kind, body []byte) (Draft, error) {
	return c.SendWith(id, kind, body, Extras{})
}

// SendWith is Send of a message that answers another, was forwarded, mentions members or
// shows files, or carries metadata. Metadata above parley.MetadataMax is parley.TooLarge, and
// metadata that is not a JSON object parley.BadRequest. A malformed or oversized card is parley.BadCard.
func (c *Client) SendWith(id parley.ConversationID, kind parley.Kind, body []byte, extras Extras) (Draft, error) {
	if !kind.BySender() {
		return Draft{}, fmt.Errorf("client: %w: clients cannot send messages of kind %v", parley.BadRequest, kind)
	}
	if err := checkExtras(extras); err != nil {
		return Draft{}, err
	}
	extras, err := c.inThread(id, extras)
	if err != nil {
		return Draft{}, err
	}
	c.mu.Lock()
	err = c.usable()
	if err == nil && (c.waiting >= c.o.OutboxMax || c.waitingBytes+len(body)+len(extras.Metadata)+len(extras.Card) > c.o.OutboxBytesMax) {
		err = fmt.Errorf("client: outbox is full (%d drafts): %w", c.waiting, parley.Overloaded)
	}
	if err == nil {
		err = c.fits(id, kind, body, extras)
	}
	if err != nil {
		c.mu.Unlock()
		return Draft{}, err
	}
	out, p := c.enter(id, kind, body, extras).Draft, c.change()
	c.mu.Unlock()
	return out, c.await(p)
}

// SendText is Send of a text.
func (c *Client) SendText(id parley.ConversationID, text string) (Draft, error) {
	return c.Send(id, parley.KindText, []byte(text))
}

// enter gives a draft the next number of its lane. c.mu is held.
func (c *Client) enter(id parley.ConversationID, kind parley.Kind, body []byte, extras Extras) *draft {
	l := c.lane(id)
	d := &draft{Draft: Draft{
		ID: c.meta.NextDraft, Conversation: id, Stream: l.Stream, Number: l.Next, Kind: kind, Body: body, Extras: extras, Status: Queued,
	}}
	c.meta.NextDraft++
	c.putMeta()
	l.Next++
	l.drafts = append(l.drafts, d)
	c.drafts[d.ID] = d
	c.waiting++
	c.waitingBytes += d.size()
	c.setTyping(id, false)
	c.storeLane(l, d)
	c.enqueue(l)
	return d
}

// fits refuses a body that the server would.
func (c *Client) fits(id parley.ConversationID, kind parley.Kind, body []byte, extras Extras) error {
	if kind == parley.KindText && !utf8.Valid(body) {
		return fmt.Errorf("client: text is not valid UTF-8: %w", parley.BadRequest)
	}
	if c.meta.BodyMax > 0 && len(body) > c.meta.BodyMax {
		return fmt.Errorf("client: message body is %d bytes, limit is %d: %w", len(body), c.meta.BodyMax, parley.TooLarge)
	}
	if err := c.fitsCard(body, extras); err != nil {
		return err
	}
	if c.encrypted(id) && extras.CardType() == card.Poll { // the server cannot tell that it is a poll
		if v := c.conversations[id]; v.Controls.Permissions[parley.MayPoll] != 0 && !v.May.Has(parley.MayPoll) {
			return fmt.Errorf("client: the user lacks the permission poll: %w", parley.NotAllowed)
		}
	}
	return c.fitsEncrypted(id, kind, body, extras)
}

// Draft is a draft of this device. Of those that were sent, the last 1,000 are
// kept; their status goes on to Delivered and Read.
func (c *Client) Draft(id uint64) (Draft, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	d := c.drafts[id]
	if d == nil {
		return Draft{}, fmt.Errorf("%w: draft %d", ErrUnknown, id)
	}
	out := d.Draft
	if v := c.conversations[d.Conversation]; v != nil && out.Status == Sent {
		out.Status = v.TickOf(Message{Seq: out.Seq, Extras: out.Extras})
	}
	return out, nil
}

// Drafts are the queued and failed drafts of a conversation, the oldest first.
func (c *Client) Drafts(id parley.ConversationID) []Draft {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []Draft
	for _, d := range c.drafts {
		if d.Conversation == id && d.Status != Sent {
			all = append(all, d.Draft)
		}
	}
	slices.SortFunc(all, func(a, b Draft) int { return int(int64(a.ID) - int64(b.ID)) })
	return all
}

// errNotFailed reports a draft that is on its way or sent.
var errNotFailed = errors.New("client: the draft has not failed")

// Resend puts a failed draft into the outbox anew, behind what is there, and
// returns the draft that took its place.
func (c *Client) Resend(id uint64) (Draft, error) {
	c.mu.Lock()
	old, err := c.failed(id)
	if err == nil {
		err = c.fits(old.Conversation, old.Kind, old.Body, old.Extras)
	}
	if err != nil {
		c.mu.Unlock()
		return Draft{}, err
	}
	c.drop(old) // which makes the room that the new one takes
	out, p := c.enter(old.Conversation, old.Kind, old.Body, old.Extras).Draft, c.change()
	c.mu.Unlock()
	return out, c.await(p)
}

// Discard forgets a failed draft.
func (c *Client) Discard(id uint64) error {
	c.mu.Lock()
	d, err := c.failed(id)
	if err != nil {
		c.mu.Unlock()
		return err
	}
	c.drop(d)
	p := c.change()
	c.mu.Unlock()
	return c.await(p)
}

func (c *Client) failed(id uint64) (*draft, error) {
	d := c.drafts[id]
	switch {
	case c.usable() != nil:
		return nil, c.usable()
	case d == nil:
		return nil, fmt.Errorf("%w: draft %d", ErrUnknown, id)
	case d.Status != Failed:
		return nil, fmt.Errorf("%w: draft %d", errNotFailed, id)
	}
	return d, nil
}

// drop takes a failed draft out of the store.
func (c *Client) drop(d *draft) {
	delete(c.drafts, d.ID)
	c.waiting--
	c.waitingBytes -= d.size()
	p := c.change()
	p.changes.Dropped = append(p.changes.Dropped, d.ID)
	c.notes.forget(note{kind: noteDraft, draft: d.ID})
}
