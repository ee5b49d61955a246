package cluster

import (
	"time"
	"unsafe"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/wire"
)

// subject is how a user is known outside: empty for one who was erased.
func (r *Router) subject(u parley.UserID) string {
	s, _ := r.service.Subject(u)
	return s
}

// micros is a time on the wire; the zero time is 0.
func micros(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMicro()
}

// fillMessage sets what pages and pushes have in common. The data of w is m's own memory;
// from is the subject of m.From.
func (r *Router) fillMessage(w *wire.Message, m *parley.Message, from string) {
	w.Seq, w.Ordinal = uint64(m.Seq), uint64(m.Ordinal)
	w.From = from
	w.Stream, w.Number = uint64(m.Stream), uint32(m.Number)
	w.Kind, w.At = wire.Kind(m.Kind), micros(m.At)
	w.Text, w.Data, w.Event = "", nil, nil
	r.fillExtras(w, &m.Extras)
	w.Amended, w.EditedAt, w.Deleted = uint64(m.Amended.Version), micros(m.EditedAt), m.Deleted
	w.Reactions = r.wireReactions(m.Reactions)
	switch {
	case m.Event != nil:
		w.Event = r.wireEvent(m.Event)
		w.Event.ByOperator = m.From.IsZero()
	case m.Kind != parley.KindText: // a text's body is copied or not, as the caller can
		w.Data = m.Body
	}
}

func (r *Router) fillExtras(w *wire.Message, x *parley.Extras) {
	w.ReplyTo, w.Forwarded, w.Imported = uint64(x.ReplyTo), x.Forwarded, micros(x.Imported)
	w.Mentions, w.Media, w.Metadata = nil, nil, x.Metadata
	for _, u := range x.Mentions {
		w.Mentions = append(w.Mentions, r.subject(u))
	}
	for i := range x.Media {
		w.Media = append(w.Media, x.Media[i][:])
	}
}

func (r *Router) wireEvent(e *parley.Event) *wire.Event {
	out := &wire.Event{
		Type: wire.EventType(e.Type), Role: wire.Role(e.Role), Title: e.Title, Policy: wirePolicy(e.Policy), Timer: uint32(e.Timer / time.Second),
	}
	for _, u := range e.Users {
		out.Users = append(out.Users, r.subject(u))
	}
	return out
}

func (r *Router) fillMember(w *wire.Member, m *chat.Member) {
	subject, p := r.service.Person(m.User)
	w.User, w.Role = subject, wire.Role(m.Role)
	w.Delivered, w.Read = uint64(m.Delivered), uint64(m.Read)
	w.Name, w.Picture = p.Name, p.Picture
}

// fillState sets all of w but the conversation; peer is used for the other one of
// a direct conversation.
func (r *Router) fillState(w *wire.State, peer *wire.Member, st *chat.State) {
	w.Kind, w.Title = wire.ConversationKind(st.Kind), st.Title
	w.Last, w.Version, w.Changed = uint64(st.Last), uint64(st.Version), micros(st.Changed)
	w.Role = wire.Role(st.Role)
	w.Delivered, w.Read = uint64(st.Marks.Delivered), uint64(st.Marks.Read)
	w.Unread = st.Unread()
	w.Ordinal, w.ReadOrdinal = uint64(st.Ordinal), uint64(st.ReadOrdinal)
	w.Own, w.OwnAtRead = st.Own, st.OwnAtRead
	w.MarkedUnread, w.MutedUntil = st.MarkedUnread, micros(st.MutedUntil)
	w.Gone, w.Amended, w.Active, w.Mentions = st.Gone, uint64(st.Amended), micros(st.Active), uint32(st.Mentions)
	w.Archived, w.Pinned, w.Blocked = st.Archived, st.Pinned, st.Blocked
	w.Picture, w.Policy, w.Members = st.Picture, wirePolicy(st.Policy), uint32(st.Members)
	w.Timer = uint32(st.Timer / time.Second)
	w.Metadata, w.ExternalId = st.Metadata, st.ExternalID
	w.EncryptedSince, w.GroupEntries = uint64(st.EncryptedSince), st.GroupEntries
	w.Peer, w.Left = nil, st.Left
	if st.Kind == parley.Direct {
		r.fillMember(peer, &st.Peer)
		w.Peer = peer
	}
}

// shorten cuts a page to a number of bytes, from the side that was not asked
// for. One item stays.
func shorten(p *chat.Page, bytes int, backward bool) {
	for i := range p.Items {
		at := i
		if backward {
			at = len(p.Items) - 1 - i
		}
		if bytes -= p.Items[at].Bytes(); bytes >= 0 || i == 0 {
			continue
		}
		if backward {
			p.Items = p.Items[at+1:]
			p.Range.From = covers(&p.Items[0]).From
		} else {
			p.Items = p.Items[:at]
			p.Range.To = covers(&p.Items[at-1]).To
		}
		return
	}
}

// covers is the range of sequences that an item stands for.
func covers(it *chat.Item) parley.SeqRange {
	if it.Withheld != 0 {
		return it.Range
	}
	return parley.SeqRange{From: it.Message.Seq, To: it.Message.Seq}
}

// wirePage tells a page, whose memory it uses.
func (r *Router) wirePage(c parley.ConversationID, p *chat.Page) *wire.Page {
	out := &wire.Page{
		Conversation: c[:], Last: uint64(p.Last), Version: uint64(p.Version),
		From: uint64(p.Range.From), To: uint64(p.Range.To), Items: make([]*wire.Item, len(p.Items)),
	}
	items, messages := make([]wire.Item, len(p.Items)), make([]wire.Message, len(p.Items))
	var author parley.UserID // of the message before: many in a row are one's
	var name string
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
		if it.Message.From != author {
			author, name = it.Message.From, r.subject(it.Message.From)
		}
		r.fillMessage(&messages[i], &it.Message, name)
		if it.Message.Kind == parley.KindText {
			messages[i].Text = textOf(it.Message.Body)
		}
	}
	return out
}

// textOf is a body as a string, without a copy: nobody may change it while the string is in use.
func textOf(body []byte) string { return unsafe.String(unsafe.SliceData(body), len(body)) }
