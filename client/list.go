package client

import (
	"bytes"
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Archive puts a conversation among the archived ones, or takes it out again, on all
// devices of the user.
func (c *Client) Archive(ctx context.Context, id parley.ConversationID, archived bool) error {
	return c.done(ctx, &wire.Request{Prefer: &wire.Prefer{Conversation: id[:], Archive: &archived}}, true)
}

// Pin has a conversation stand before the others, or no longer, on all devices of the
// user.
func (c *Client) Pin(ctx context.Context, id parley.ConversationID, pinned bool) error {
	return c.done(ctx, &wire.Request{Prefer: &wire.Prefer{Conversation: id[:], Pin: &pinned}}, true)
}

// Block has the user take nothing of another one any more, who does not learn of it. It
// returns their conversation.
func (c *Client) Block(ctx context.Context, user string) (Conversation, error) {
	return c.create(ctx, &wire.Request{Block: &wire.Block{User: user}})
}

// Unblock ends a Block. What was sent meanwhile stays away.
func (c *Client) Unblock(ctx context.Context, user string) (Conversation, error) {
	return c.create(ctx, &wire.Request{Block: &wire.Block{User: user, Off: true}})
}

// Listed is a conversation in the list, with the newest message that the user can see: its
// Seq is 0 where there is none. Of a long text it is the beginning, of other kinds no body.
type Listed struct {
	Conversation
	Preview Message
}

// ListPage is a page of the user's list: the pinned ones, on the first page, then the others,
// the newest messages first.
type ListPage struct {
	Pinned []Listed
	Others []Listed
	Cursor []byte // of the next page; empty behind the last
}

// List asks for a page of the user's conversations, behind a cursor or from the start: those
// that are archived, or all others. A device that has just begun shows its first screen by
// this, before it has heard of all conversations.
func (c *Client) List(ctx context.Context, cursor []byte, archived bool) (page ListPage, err error) {
	err = c.call(ctx, &wire.Request{List: &wire.GetList{Cursor: cursor, Archived: archived}}, true, func(m *wire.ServerMessage) {
		if w := m.ListPage; w != nil {
			page = ListPage{Pinned: c.listed(w.Pinned), Others: c.listed(w.States), Cursor: bytes.Clone(w.Cursor)}
		}
	})
	return page, err
}

// listed takes over the states of a list. c.mu is held.
func (c *Client) listed(states []*wire.State) (list []Listed) {
	for _, w := range states {
		id, ok := conversationOf(w.Conversation)
		if !ok || c.outdated(c.session, id) {
			continue
		}
		c.session.touched(id)
		v := c.takeState(id, w)
		if v == nil {
			continue
		}
		l := Listed{Conversation: v.clone()}
		if w.Preview != nil {
			l.Preview = messageOf(id, w.Preview)
		}
		list = append(list, l)
	}
	return list
}

// Badge sums up what waits in all conversations but those that are muted or archived;
// mentions count in any.
type Badge struct {
	Unread        uint64
	Conversations int // with unread messages, or marked as unread
	Mentions      int
	Threads       int `json:",omitempty"` // followed threads with unread replies

	// Total is the number for the application's icon: the sum of Conversation.TotalUnread.
	Total uint64 `json:",omitempty"`
}

// Badge asks for it.
func (c *Client) Badge(ctx context.Context) (b Badge, err error) {
	err = c.call(ctx, &wire.Request{Badge: &wire.GetBadge{}}, true, func(m *wire.ServerMessage) {
		if w := m.Badge; w != nil {
			b = Badge{Unread: w.Unread, Conversations: int(w.Conversations), Mentions: int(w.Mentions), Threads: int(w.Threads)}
			b.Total = w.Total
		}
	})
	return b, err
}
