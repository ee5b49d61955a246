package model

import (
	"slices"

	"github.com/parleychat/parley/wire"
)

// held is what a device holds of a conversation.
type held struct {
	state    *wire.State
	items    []*wire.Item // of sequence 1 and so on, without a gap
	amended  uint64       // the version up to which it knows the changes of messages
	members  map[string]*wire.Member
	read     uint64 // what the device itself has said
	outdated bool   // the members are to be asked for again

	blocks func(user string) bool
}

// lose deletes messages of a range.
func (h *held) lose(r *wire.SeqRange) {
	for seq := r.From; seq <= min(r.To, uint64(len(h.items))); seq++ {
		if h.items[seq-1].Message != nil {
			h.items[seq-1] = withheld(seq, wire.Withheld_HIDDEN)
		}
	}
}

// lacks reports whether messages count that the device does not hold any more.
func (h *held) lacks() bool {
	return slices.ContainsFunc(h.items, func(i *wire.Item) bool {
		return i.Withheld != nil && i.Withheld.Reason != wire.Withheld_NOT_YOURS
	})
}

// next adds the item behind the last one. Is it beyond the state, that goes on with it.
func (h *held) next(i *wire.Item, self string) {
	h.items = append(h.items, i)
	m, s := i.Message, h.state
	seq := uint64(len(h.items))
	if m != nil {
		m.Conversation, m.Version = nil, 0 // as in pages
	}
	if m == nil || seq <= s.Last {
		if m != nil && m.Ordinal == 0 && m.Kind != wire.Kind_KIND_SYSTEM {
			m.Ordinal = h.ordinal(seq - 1)
			if !m.ThreadOnly {
				m.Ordinal++
			}
		}
		return
	}
	s.Last, s.Active = seq, m.At
	if m.Kind == wire.Kind_KIND_SYSTEM {
		h.hear(m.Event)
		return
	}
	if !m.ThreadOnly {
		s.Ordinal++
	}
	m.Ordinal = s.Ordinal // a receipt does not say it
	switch {
	case m.ThreadOnly && (m.From == self || m.Deleted):
	case m.From == self:
		s.Own++
	case m.Deleted: // before it came
		s.Gone++
	case h.blocks(m.From):
		if !m.ThreadOnly {
			s.UnreadBlocked++
		}
	case mentions(m, self):
		s.Mentions++
	}
}

// ordinal is how many messages count up to a sequence.
func (h *held) ordinal(seq uint64) uint64 {
	for ; seq > 0; seq-- {
		if m := h.items[seq-1].Message; m != nil {
			return m.Ordinal
		}
	}
	return 0
}

// hear takes from a system message what it says of the conversation.
func (h *held) hear(e *wire.Event) {
	switch e.GetType() {
	case wire.EventType_EVENT_RENAMED:
		h.state.Title = e.Title
	case wire.EventType_EVENT_PINNED:
		h.state.Pins = slices.Insert(without(h.state.Pins, e.Seq), 0, e.Seq)
	case wire.EventType_EVENT_UNPINNED:
		h.state.Pins = without(h.state.Pins, e.Seq)
	case wire.EventType_EVENT_TIMER:
		h.state.Timer = e.Timer
	case wire.EventType_EVENT_POLICY:
		h.state.Policy = e.Policy
	case wire.EventType_EVENT_ADDED:
		h.state.Members += uint32(len(e.Users))
	case wire.EventType_EVENT_JOINED:
		h.state.Members++
	case wire.EventType_EVENT_REMOVED:
		h.state.Members -= uint32(len(e.Users))
	case wire.EventType_EVENT_LEFT:
		h.state.Members--
	}
	h.outdated = true
}

// amend brings what was changed about a message into what is held of it.
func (h *held) amend(a *wire.Amendment, self string) {
	if a.Seq == 0 || a.Seq > uint64(len(h.items)) || h.items[a.Seq-1].Message == nil || a.Version < h.items[a.Seq-1].Message.Amended {
		return
	}
	m := h.items[a.Seq-1].Message
	s := h.state
	if a.Deleted && !m.Deleted && a.Version > s.Amended && m.From != self && a.Seq > s.Read && !s.Blocked {
		if !m.ThreadOnly {
			s.Gone++
		}
		if h.blocks(m.From) && !m.ThreadOnly {
			s.UnreadBlocked--
		}
		if mentions(m, self) && !h.blocks(m.From) {
			s.Mentions--
		}
	}
	m.Amended, m.Deleted, m.EditedAt = a.Version, a.Deleted, a.EditedAt
	if a.Body != nil {
		m.Text, m.Data, m.Card, m.Failed = a.Body.Text, a.Body.Data, a.Body.Card, a.Body.Failed
	}
	if a.Deleted {
		*m = wire.Message{Seq: m.Seq, Ordinal: m.Ordinal, From: m.From, Kind: m.Kind, Amended: a.Version, Deleted: true, Moderated: a.Moderated,
			Thread: m.Thread, ThreadOnly: m.ThreadOnly}
		h.dropPin(m.Seq)
	}
	takeAnnotations(m, a)
	m.Reactions = a.Reactions
	for _, r := range m.Reactions {
		r.Mine = slices.Contains(r.Users, self)
	}
	sortReactions(m.Reactions)
}

// mark takes in what another member has received and read.
func (h *held) mark(m *wire.MarksChanged) {
	if p := h.state.Peer; p != nil && p.User == m.User {
		p.Delivered, p.Read = m.Delivered, m.Read
	}
	if x := h.members[m.User]; x != nil {
		x.Delivered, x.Read = m.Delivered, m.Read
	}
}

// acknowledged takes in what the device itself has read. A session that reads to the last
// message is not told what follows from it, and newer ones may have come before the answer: so
// the device counts by what it holds.
func (h *held) acknowledged(read uint64, self string) {
	s := h.state
	read = min(read, s.Last)
	if read <= s.Read || s.Blocked {
		return
	}
	s.Read, s.Delivered, s.MarkedUnread = read, max(s.Delivered, read), false
	s.ReadOrdinal, s.OwnAtRead, s.Gone, s.Mentions, s.UnreadBlocked = h.ordinal(read), s.Own, 0, 0, 0
	for _, i := range h.items[read:] {
		switch m := i.Message; {
		case m == nil || m.Kind == wire.Kind_KIND_SYSTEM:
		case m.ThreadOnly && (m.From == self || m.Deleted):
		case m.From == self:
			s.OwnAtRead--
		case m.Deleted:
			s.Gone++
		case h.blocks(m.From):
			if !m.ThreadOnly {
				s.UnreadBlocked++
			}
		case mentions(m, self):
			s.Mentions++
		}
	}
}
