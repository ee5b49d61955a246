package convert

import (
	"bytes"
	"fmt"
	"strings"
	"unsafe"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/wire"
)

// ConversationID parses a conversation ID.
func ConversationID(b []byte) (parley.ConversationID, error) {
	if len(b) != len(parley.ConversationID{}) {
		return parley.ConversationID{}, fmt.Errorf("%w: conversation ID is %d bytes, must be 16", parley.BadRequest, len(b))
	}
	return parley.ConversationID(b), nil
}

// MediaID parses an attachment ID.
func MediaID(b []byte) (parley.MediaID, error) {
	if len(b) != len(parley.MediaID{}) {
		return parley.MediaID{}, fmt.Errorf("%w: attachment ID is %d bytes, must be 16", parley.BadRequest, len(b))
	}
	return parley.MediaID(b), nil
}

// Draft parses a send, except for its mentions. The draft shares the request's memory.
func Draft(d *parley.Draft, s *wire.Send) error {
	c, err := ConversationID(s.Conversation)
	if err != nil {
		return err
	}
	if s.Kind < wire.Kind_KIND_TEXT || s.Kind > wire.Kind_KIND_CIPHERTEXT {
		return fmt.Errorf("%w: clients cannot send messages of kind %d", parley.BadRequest, s.Kind)
	}
	body := s.Data
	if s.Kind == wire.Kind_KIND_TEXT {
		if len(s.Data) > 0 {
			return fmt.Errorf("%w: a text message must not have data", parley.BadRequest)
		}
		body = unsafe.Slice(unsafe.StringData(s.Text), len(s.Text))
	} else if s.Text != "" {
		return fmt.Errorf("%w: a message of kind %d must use data, not text", parley.BadRequest, s.Kind)
	}
	if err := chat.CheckExtras(len(s.Mentions), len(s.Media)); err != nil { // before any is looked up
		return err
	}
	d.Conversation, d.Stream, d.Number = c, parley.StreamID(s.Stream), parley.Number(s.Number)
	d.Kind, d.Body = parley.Kind(s.Kind), body
	d.Extras = parley.Extras{ReplyTo: parley.Seq(s.ReplyTo), Forwarded: s.Forwarded, Metadata: s.Metadata, Streaming: s.Streaming}
	d.Card, d.MentionsEveryone, d.Markdown = s.Card, s.MentionsEveryone, s.Markdown
	d.Thread, d.ThreadOnly = parley.Seq(s.Thread), s.ThreadOnly
	for _, b := range s.Media {
		id, err := MediaID(b)
		if err != nil {
			return err
		}
		d.Media = append(d.Media, id)
	}
	return nil
}

// Detach replaces the parts of a draft or a message that point into a reused buffer with copies.
func Detach(body *[]byte, x *parley.Extras) {
	*body, x.Metadata, x.Card = bytes.Clone(*body), strings.Clone(x.Metadata), strings.Clone(x.Card)
}

// Edit parses an edit. The revision is a copy.
func Edit(q *wire.Edit) (c parley.ConversationID, to chat.Revision, err error) {
	c, err = ConversationID(q.Conversation)
	if err != nil {
		return c, to, err
	}
	if q.Card != nil {
		to.Card = new(strings.Clone(*q.Card))
	}
	to.IsText = len(q.Data) == 0
	to.Body, err = actions.EditedBody(q.Text, q.Data)
	return c, to, err
}

// Acknowledgement parses one mark of an acknowledge request.
func Acknowledgement(m *wire.Mark) (chat.Acknowledgement, error) {
	c, err := ConversationID(m.Conversation)
	scope := parley.ReadFlat
	switch {
	case m.TimelineOnly && m.AllThreads, m.Thread != 0 && (m.TimelineOnly || m.AllThreads):
		err = fmt.Errorf("%w: a mark has at most one of thread, timeline_only and all_threads", parley.BadRequest)
	case m.TimelineOnly:
		scope = parley.ReadTimeline
	case m.AllThreads:
		scope = parley.ReadAll
	}
	return chat.Acknowledgement{
		Conversation: c,
		Watermarks:   parley.Watermarks{Delivered: parley.Seq(m.Delivered), Read: parley.Seq(m.Read)},
		Thread:       parley.Seq(m.Thread),
		Scope:        scope,
	}, err
}

// Policy parses a conversation's policy.
func Policy(w *wire.Policy) (p parley.Policy) {
	if w.AdminsSend {
		p |= parley.AdminsSend
	}
	if w.MembersAdd {
		p |= parley.MembersAdd
	}
	if w.MembersEdit {
		p |= parley.MembersEdit
	}
	if w.OpenHistory {
		p |= parley.OpenHistory
	}
	return p
}

// CreatedKind returns the kind of conversation that a request creates.
func CreatedKind(q *wire.Create) parley.ConversationKind {
	switch {
	case q.Channel:
		return parley.Channel
	case q.Peer != "":
		return parley.Direct
	}
	return parley.Group
}
