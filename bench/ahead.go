package bench

import (
	"unsafe"

	"github.com/parleychat/parley/internal/base/prefetch"
	"github.com/parleychat/parley/wire"
)

// aheadMin is from how many messages in one read on it is worth while to look ahead.
const aheadMin = 4

// ahead asks for the memory that the messages of a read need, before they are taken in.
// Conversations and places lie anywhere, and to wait for one after the other would be
// most of what a message costs here.
func (u *user) ahead(messages []*wire.ServerMessage) {
	if !prefetch.Peeks || len(messages) < aheadMin || u.run.Scenario.SDK.enabled() { // a draft has chosen its place
		return
	}
	near, sent := u.near[:0], 0
	for _, m := range messages {
		p := int32(-1)
		switch {
		case m.ReplyTo != 0:
			if i := int(m.ReplyTo & (slotsMax - 1)); m.Sent != nil && i < len(u.slots) {
				p = u.slots[i].place
				sent++
			}
		case m.Message != nil:
			p = u.byID.find(m.Message.Conversation, anyPlace)
			if len(m.Message.Data) >= bodyHead {
				u.aheadOfFill(stampOf(m.Message.Data))
			}
		case m.Marks != nil:
			u.aheadOf(u.byID.find(m.Marks.Conversation, anyPlace))
			continue
		}
		if p >= 0 {
			u.aheadOf(p)
			c := u.conversation(p)
			prefetch.Line(prefetch.Address(c))
			near = append(near, c)
		}
	}
	for len(u.drawn) < sent { // as many are sent in their place
		u.drawn = append(u.drawn, u.draw())
	}
	for _, p := range u.drawn[:sent] {
		u.aheadOf(p)
	}
	for _, c := range near {
		prefetch.Line(prefetch.Address(unsafe.SliceData(c.said)) + uintptr(len(c.said))*unsafe.Sizeof(said{}))
	}
	u.near = near
	for _, p := range u.drawn[:sent] {
		u.aheadOfFill(stamp{conversation: uint32(u.rooms[p]), sender: uint32(u.index), number: u.places[p].number + 1})
	}
}

// aheadOfFill asks for the beginning of what a body is filled with.
func (u *user) aheadOfFill(s stamp) {
	pool, at := s.fill(u.run.Scenario.Ciphertext)
	prefetch.Lines(prefetch.Address(&pool[at]))
}

// aheadOf asks for a place.
func (u *user) aheadOf(p int32) {
	if p >= 0 {
		at := prefetch.Address(&u.places[p])
		prefetch.Line(at)
		prefetch.Line(at + unsafe.Sizeof(place{})/2) // it may lie across three lines
		prefetch.Line(at + unsafe.Sizeof(place{}) - 1)
	}
}
