package convert

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/wire"
)

// threadMark returns the annotation of a root. The summary is nil in a push.
func threadMark(summary *wire.ThreadSummary) *wire.Annotation {
	return &wire.Annotation{Type: wire.AnnotationType_ANNOTATION_THREAD, Value: []byte{1}, Thread: summary}
}

func (e *Encoder) summary(s *parley.ThreadSummary) *wire.ThreadSummary {
	return &wire.ThreadSummary{
		Replies: uint32(s.Replies), Last: uint64(s.Newest), LastAt: Micros(s.NewestAt), Authors: e.subjects(s.Authors), Following: s.Following,
	}
}

// ThreadPage returns a page of replies. It shares p's memory.
func (e *Encoder) ThreadPage(c parley.ConversationID, p *chat.ThreadPage) *wire.ServerMessage {
	out := &wire.ThreadPage{
		Conversation: c[:], Version: uint64(p.Version), Summary: e.summary(&p.Summary), Replies: e.messages(p.Replies), More: p.More,
	}
	if p.Root != nil {
		out.Root = &wire.Message{}
		e.Message(out.Root, p.Root)
	}
	return &wire.ServerMessage{ThreadPage: out}
}

func unreadThreads(list []parley.UnreadThread) (out []*wire.UnreadThread) {
	for _, t := range list {
		out = append(out, &wire.UnreadThread{
			Root: uint64(t.Root), First: uint64(t.First), Last: uint64(t.Newest), Unread: uint32(t.Count), Mentions: uint32(t.Mentions),
		})
	}
	return out
}
