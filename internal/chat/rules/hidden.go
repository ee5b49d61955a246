package rules

import (
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// Hidden are the messages that a member has deleted for himself: the row of a companion
// of the conversation, 'h' and then ranges, from (5) and to (5) each, in their order and
// apart from each other.
type Hidden []parley.SeqRange

// HiddenMax bounds the ranges. It decided the log, so it never changes.
const HiddenMax = 10_000

// HiddenOf returns the ID of the companion that stores a member's Hidden messages.
func HiddenOf(c parley.ConversationID, u parley.UserID) parley.ConversationID {
	return CompanionID(rowHidden, c, u)
}

// Encode returns the companion's row.
func (h Hidden) Encode() []byte {
	b := append(make([]byte, 0, 1+10*len(h)), rowHidden)
	for _, r := range h {
		b = append40(append40(b, uint64(r.From)), uint64(r.To))
	}
	return b
}

// DecodeHidden reads the row of a HiddenOf companion.
func DecodeHidden(b []byte) (h Hidden, err error) {
	d := Decoder{Rest: b}
	what := d.U8()
	for len(d.Rest) > 0 && !d.Bad {
		r := parley.SeqRange{From: parley.Seq(d.u40()), To: parley.Seq(d.u40())}
		touchesPrevious := len(h) > 0 && h[len(h)-1].To+1 >= r.From
		d.Bad = d.Bad || r.From == 0 || r.Empty() || touchesPrevious
		h = append(h, r)
	}
	if what != rowHidden || d.Bad {
		return nil, fmt.Errorf("%w: invalid hidden-messages row (%d bytes, type %x)", engine.ErrCorrupt, len(b), what)
	}
	return h, nil
}

// With is what is hidden with one more range.
func (h Hidden) With(r parley.SeqRange) Hidden {
	i, _ := slices.BinarySearchFunc(h, r.From, func(o parley.SeqRange, from parley.Seq) int {
		if o.To+1 < from {
			return -1
		}
		return 1
	})
	j := i
	for j < len(h) && h[j].From <= r.To+1 {
		r.From, r.To = min(r.From, h[j].From), max(r.To, h[j].To)
		j++
	}
	return slices.Concat(h[:i], Hidden{r}, h[j:])
}

// hide deletes messages for the actor alone, who has read them. From Version9 on, the command can be
// imported in a channel. Its actor may then be a follower.
func (m *Machine) hide(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, r := d.Conversation(), d.User(), parley.SeqRange{From: parley.Seq(d.Varint()), To: parley.Seq(d.Varint())}
	imported := id.IsChannel() && len(d.Rest) == 1 && enabled(tx, Version9) && d.Rest[0] == 1
	if imported {
		d.U8()
	}
	if !d.Whole() || r.From == 0 || r.Empty() {
		return refuse(parley.BadRequest)
	}
	at, by := conversationOf(tx, c, id, actor)
	var follower *following
	if by.None() && imported {
		follower, by = followerIn(tx, c, id, actor)
	}
	switch {
	case by.None():
		return refuse(parley.NotMember)
	case r.To > by.Read() || by.Row.Full():
		return refuse(parley.NotAllowed)
	}
	before := Hidden(nil)
	beside := tx.Conversation(HiddenOf(id, actor))
	if beside != nil {
		before, _ = DecodeHidden(beside.Row()) // CheckConversation has read it
	}
	now := before.With(r)
	switch {
	case slices.Equal(now, before):
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	case len(now) > HiddenMax:
		return refuse(parley.TooLarge)
	}
	row := now.Encode()
	if beside == nil {
		tx.Create(HiddenOf(id, actor), row)
	} else {
		copy(tx.Resize(beside, len(row)), row)
	}
	if follower != nil {
		return m.hiddenByFollower(tx, c, id, actor, follower)
	}
	by = by.in(tx.Alter(at))
	by.SetFlag(FlagHides, true)
	return m.preferred(tx, id, by, c)
}

// followerIn returns the row and the place of a user who follows a channel, or none.
func followerIn(tx *engine.Tx, c *engine.Command, id parley.ConversationID, u parley.UserID) (*following, Member) {
	at, row := conversationIn(tx, c, id)
	if f := followingOf(tx, id, u); at != nil && f.Follows() {
		return f, row.Following(u, &f.Follower)
	}
	return nil, Member{}
}

// hiddenByFollower records that a follower has hidden messages. Like their sends, that is in their place if they ever had a role.
func (m *Machine) hiddenByFollower(
	tx *engine.Tx, c *engine.Command, id parley.ConversationID, u parley.UserID, f *following,
) engine.Result {
	row := Conversation(tx.Alter(tx.Conversation(id)))
	if place, _, ok := row.Find(u); ok {
		place.SetFlag(FlagHides, true)
	} else {
		f.hides = true
	}
	return m.followed(tx, c, id, u, row, f)
}
