package client

import (
	"bytes"
	"context"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// repliesMax limits the open streamed replies that a client follows.
const repliesMax = 64

// openReply is the text so far of a streamed reply. It is only in memory.
type openReply struct {
	conversation parley.ConversationID
	seq          parley.Seq
	text         []byte
	asking       bool // for the text
	again        bool // a part was missed while asking
}

// StopReply asks the writer of a streamed reply to finish it. It returns parley.TooLate if the
// reply has ended, and parley.NotAllowed to a user who cannot send to the conversation.
func (c *Client) StopReply(ctx context.Context, id parley.ConversationID, seq parley.Seq) error {
	return c.done(ctx, &wire.Request{StopText: &wire.StopText{Conversation: id[:], Seq: uint64(seq)}}, true)
}

// reply finds or adds a reply. c.mu is held.
func (c *Client) reply(id parley.ConversationID, seq parley.Seq) (r *openReply, added bool) {
	for _, r := range c.replies {
		if r.seq == seq && r.conversation == id {
			return r, false
		}
	}
	if len(c.replies) == repliesMax {
		c.replies = slices.Delete(c.replies, 0, 1)
	}
	r = &openReply{conversation: id, seq: seq}
	c.replies = append(c.replies, r)
	return r, true
}

// withReplies gives the placeholders among stored messages their text, and forgets the replies that have ended.
func (c *Client) withReplies(messages []Message) []Message {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range messages {
		m := &messages[i]
		if m.Streaming {
			v := c.conversations[m.Conversation]
			// Otherwise the user would not see it end, or would see the server's text in an encrypted conversation.
			m.Streaming = v != nil && !v.Left && !v.Blocked && !c.encrypted(m.Conversation)
		}
		if !m.Streaming {
			c.replies = slices.DeleteFunc(c.replies, func(r *openReply) bool { return r.seq == m.Seq && r.conversation == m.Conversation })
			continue
		}
		r, added := c.reply(m.Conversation, m.Seq)
		if added {
			c.askText(r)
		} else if len(r.text) > 0 {
			m.Body = bytes.Clone(r.text)
		}
	}
	return messages
}

// askTexts requests what was missed before the server knew what is watched. c.mu is held.
func (c *Client) askTexts() {
	for _, r := range c.replies {
		c.askText(r)
	}
}

// askText requests the text so far of a reply in a watched conversation. c.mu is held.
func (c *Client) askText(r *openReply) {
	s := c.session
	if s == nil || !slices.Contains(c.people.watched, r.conversation) {
		return
	}
	r.again = r.asking
	if r.asking {
		return
	}
	r.asking = true
	request := &wire.Request{GetText: &wire.GetText{Conversation: bytes.Clone(r.conversation[:]), Seq: uint64(r.seq)}}
	s.ask(request, func(m *wire.ServerMessage) {
		r.asking = false
		if m.GetTextPart() == nil {
			return
		}
		if c.addText(r, m.TextPart); r.again {
			c.askText(r)
		}
	})
}

// hintText takes a part of a reply. c.mu is held.
func (c *Client) hintText(w *wire.TextPart) {
	if id, ok := conversationOf(w.Conversation); ok {
		r, _ := c.reply(id, parley.Seq(w.Seq))
		c.addText(r, w)
	}
}

func (c *Client) addText(r *openReply, w *wire.TextPart) {
	offset, had := int(w.Offset), len(r.text)
	switch {
	case c.encrypted(r.conversation): // the server must not put text there
		return
	case offset > had:
		c.askText(r)
		return
	case offset == 0 && !bytes.HasPrefix(r.text, []byte(w.Text)):
		r.text = []byte(w.Text)
	case offset+len(w.Text) > had && offset+len(w.Text) <= c.meta.BodyMax:
		r.text = append(r.text, w.Text[had-offset:]...)
	default:
		return
	}
	c.notes.add(note{kind: noteAmended, conversation: r.conversation, messages: parley.SeqRange{From: r.seq, To: r.seq}})
}
