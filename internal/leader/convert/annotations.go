package convert

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/wire"
)

func (e *Encoder) annotations(a *parley.Amended) (out []*wire.Annotation) {
	for i := range a.Annotations {
		out = append(out, e.annotation(&a.Annotations[i]))
	}
	if a.Summary != nil {
		out = append(out, threadMark(e.summary(a.Summary)))
	}
	return out
}

func (e *Encoder) annotation(a *parley.Annotation) *wire.Annotation {
	w := &wire.Annotation{Type: wire.AnnotationType(a.Type), Count: uint32(a.Count)}
	personal := a.Count > 0
	if personal {
		w.Mine = a.Value
	} else {
		w.Value = a.Value
	}
	for _, tally := range a.Tallies {
		w.Tallies = append(w.Tallies, &wire.Tally{Count: uint32(tally.Count), Users: e.subjects(tally.Users)})
	}
	for i := range a.Encrypted {
		value := &wire.EncryptedValue{Digest: a.Encrypted[i].Digest[:]}
		if personal {
			value.User = e.Subject(a.Encrypted[i].User)
		}
		w.Encrypted = append(w.Encrypted, value)
	}
	return w
}

// MessageList returns a page of messages. It shares the list's memory.
func (e *Encoder) MessageList(c parley.ConversationID, list *chat.MessageList) *wire.ServerMessage {
	return &wire.ServerMessage{MessageList: &wire.MessageList{
		Conversation: c[:], Version: uint64(list.Version), Messages: e.messages(list.Messages), Cursor: list.Cursor,
	}}
}

func (e *Encoder) messages(list []parley.Message) []*wire.Message {
	out := make([]*wire.Message, len(list))
	for i := range list {
		out[i] = &wire.Message{}
		e.Message(out[i], &list[i])
	}
	return out
}

func sequences(list []parley.Seq) (out []uint64) {
	for _, seq := range list {
		out = append(out, uint64(seq))
	}
	return out
}
