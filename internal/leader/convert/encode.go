package convert

import (
	"slices"
	"time"
	"unsafe"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/wire"
)

// Micros returns a time in Unix microseconds, and 0 for the zero time.
func Micros(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMicro()
}

// Message sets the fields that pages and pushes have in common. w shares m's memory, so the
// body must not change while w is in use.
func (e *Encoder) Message(w *wire.Message, m *parley.Message) {
	w.Seq, w.Ordinal = uint64(m.Seq), uint64(m.Ordinal)
	w.From = e.Subject(m.From)
	w.Stream, w.Number = uint64(m.Stream), uint32(m.Number)
	w.Kind, w.At = wire.Kind(m.Kind), Micros(m.At)
	w.Text, w.Data, w.Event = "", nil, nil
	w.ReplyTo, w.Forwarded, w.Imported = uint64(m.ReplyTo), m.Forwarded, Micros(m.Imported)
	w.Mentions, w.Media, w.Metadata = e.subjects(m.Mentions), nil, m.Metadata
	for i := range m.Media {
		w.Media = append(w.Media, m.Media[i][:])
	}
	w.Amended, w.EditedAt, w.Deleted = uint64(m.Version), Micros(m.EditedAt), m.Deleted
	w.Moderated = m.Moderated
	w.Reactions, w.Streaming = e.reactions(m.Reactions), m.Streaming
	w.Card, w.Notice, w.Silent, w.MentionsEveryone = m.Card, m.Notice, m.Silent, m.MentionsEveryone
	w.Markdown, w.Failed = m.Markdown, m.Failed
	w.Thread, w.ThreadOnly, w.Annotations = uint64(m.Thread), m.ThreadOnly, nil
	if m.Annotations != nil || m.Summary != nil { // saves a call for most messages
		w.Annotations = e.annotations(&m.Amended)
	}
	switch v := m.Event; {
	case v != nil:
		w.Event = &wire.Event{
			Type: wire.EventType(v.Type), Role: wire.Role(v.Role), Title: v.Title, Policy: policy(v.Policy),
			Timer: uint32(v.Timer / time.Second), Users: e.subjects(v.Users), ByOperator: m.From.IsZero(), Seq: uint64(v.Seq),
		}
	case m.Kind == parley.KindText:
		w.Text = unsafe.String(unsafe.SliceData(m.Body), len(m.Body))
	default:
		w.Data = m.Body
	}
}

// Sender completes a message of a room, whose thousands of readers would otherwise each ask for the profile.
func (e *Encoder) Sender(w *wire.Message, from parley.UserID, staff []parley.UserID) {
	_, p := e.Person(from)
	w.FromName, w.FromPicture, w.FromStaff = p.Name, p.Picture, slices.Contains(staff, from)
}

func (e *Encoder) reactions(list []parley.Reaction) (out []*wire.Reaction) {
	for i := range list {
		r := &list[i]
		out = append(out, &wire.Reaction{Emoji: r.Emoji, Count: uint32(r.Count), Mine: r.Mine, Users: e.subjects(r.Users)})
	}
	return out
}

// Amendment returns the fields that pages and pushes have in common.
func (e *Encoder) Amendment(a *chat.Amendment) *wire.Amendment {
	w := &wire.Amendment{
		Seq: uint64(a.Seq), Version: uint64(a.Version), Deleted: a.Deleted, EditedAt: Micros(a.EditedAt), Reactions: e.reactions(a.Reactions),
		Moderated:   a.Moderated,
		Annotations: e.annotations(&a.Amended), Thread: uint64(a.Thread),
	}
	if a.HasThread && a.Summary == nil {
		w.Annotations = append(w.Annotations, threadMark(nil))
	}
	if a.Own {
		w.Own = wire.AnnotationType(a.Annotated)
	}
	if a.Edited {
		w.Body = Body(a.Kind, a.Body)
		w.Body.Card, w.Body.Failed = a.Card, a.Failed
	}
	return w
}

// Member sets all of w.
func (e *Encoder) Member(w *wire.Member, m *chat.Member) {
	subject, p := e.Person(m.User)
	w.User, w.Role = subject, wire.Role(m.Role)
	w.Delivered, w.Read = uint64(m.Delivered), uint64(m.Read)
	w.Name, w.Picture = p.Name, p.Picture
	w.Service, w.SilencedUntil = p.Service, Micros(m.SilencedUntil)
}

// State returns a conversation's state. It shares st's memory.
func (e *Encoder) State(st *chat.State) *wire.State {
	w := &wire.State{}
	e.SetState(w, &wire.Member{}, st)
	return w
}

// SetState is State without allocations. peer receives the other member of a direct conversation.
func (e *Encoder) SetState(w *wire.State, peer *wire.Member, st *chat.State) {
	w.Conversation, w.Kind, w.Title = st.Conversation[:], wire.ConversationKind(st.Kind), st.Title
	w.Last, w.Version, w.Changed = uint64(st.Last), uint64(st.Version), Micros(st.Changed)
	w.Role = wire.Role(st.Role)
	w.Delivered, w.Read = uint64(st.Marks.Delivered), uint64(st.Marks.Read)
	w.Unread, w.UnreadBlocked = st.Unread(), st.UnreadBlocked
	w.Ordinal, w.ReadOrdinal = uint64(st.Ordinal), uint64(st.ReadOrdinal)
	w.Own, w.OwnAtRead = st.Own, st.OwnAtRead
	w.MarkedUnread, w.MutedUntil = st.MarkedUnread, Micros(st.MutedUntil)
	w.Gone, w.Amended, w.Active, w.Mentions = st.Gone, uint64(st.Amended), Micros(st.Active), uint32(st.Mentions)
	w.Archived, w.Pinned, w.Blocked = st.Archived, st.Pinned, st.Blocked
	w.Picture, w.Policy, w.Members = st.Picture, policy(st.Policy), uint32(st.Members)
	w.Timer = uint32(st.Timer / time.Second)
	w.Metadata, w.ExternalId = st.Metadata, st.ExternalID
	w.EncryptedSince, w.GroupEntries = uint64(st.EncryptedSince), st.GroupEntries
	w.BackendOwned, w.Controls = st.BackendOwned, controls(&st.Controls)
	w.May, w.SilencedUntil, w.MayAfterSilence = uint32(st.May), Micros(st.SilencedUntil), uint32(st.MayAfterSilence)
	w.Peer, w.Left, w.Deleted, w.Removed = nil, st.Left, st.Deleted, st.Removed
	w.Pins, w.Threads = sequences(st.Pins()), unreadThreads(st.UnreadThreads())
	w.Call = uint64(st.Call())
	if st.Kind == parley.Direct {
		e.Member(peer, &st.Peer)
		w.Peer = peer
	}
}

// Page returns a page of history. It shares the memory that p's items point to, but not the items themselves.
func (e *Encoder) Page(c parley.ConversationID, p *chat.Page) *wire.Page {
	out := &wire.Page{
		Conversation: c[:], Last: uint64(p.Last), Version: uint64(p.Version),
		From: uint64(p.Range.From), To: uint64(p.Range.To), Items: make([]*wire.Item, len(p.Items)),
	}
	items, messages := make([]wire.Item, len(p.Items)), make([]wire.Message, len(p.Items))
	for i := range p.Items {
		it := &p.Items[i]
		out.Items[i] = &items[i]
		if it.Withheld != 0 {
			items[i].Withheld = &wire.Withheld{
				From: uint64(it.Range.From), To: uint64(it.Range.To), Reason: wire.Withheld_Reason(it.Withheld),
			}
			continue
		}
		items[i].Message = &messages[i]
		e.Message(&messages[i], &it.Message)
		if p.Room && !slices.Contains(p.Banned, it.Message.From) {
			e.Sender(&messages[i], it.Message.From, p.Staff)
		}
	}
	return out
}

// Body returns a copy of a message's body.
func Body(k parley.Kind, b []byte) *wire.Body {
	if k == parley.KindText {
		return &wire.Body{Text: string(b)}
	}
	return &wire.Body{Data: append([]byte(nil), b...)}
}

// Ranges converts ranges of sequence numbers.
func Ranges(list []parley.SeqRange) []*wire.SeqRange {
	out := make([]*wire.SeqRange, len(list))
	for i, r := range list {
		out[i] = &wire.SeqRange{From: uint64(r.From), To: uint64(r.To)}
	}
	return out
}

// Sent returns the receipt for a message that was stored earlier.
func Sent(seq parley.Seq, at time.Time) *wire.ServerMessage {
	return &wire.ServerMessage{Sent: &wire.Sent{Seq: uint64(seq), At: at.UnixMicro()}}
}

func policy(p parley.Policy) *wire.Policy {
	if p == 0 {
		return nil
	}
	return &wire.Policy{
		AdminsSend: p&parley.AdminsSend != 0, MembersAdd: p&parley.MembersAdd != 0,
		MembersEdit: p&parley.MembersEdit != 0, OpenHistory: p&parley.OpenHistory != 0,
	}
}
