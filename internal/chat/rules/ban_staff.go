package rules

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// fieldStaffBans, in the row of bans, has a bit for each banned user, the lowest bit first. It is set if the
// channel's staff have banned them. Only the backend can change the other bans.
const fieldStaffBans uint8 = 2

// Ban is the body of a ban command:
//
//	conversation (16)  user (16)  on (1)  [until (8)]  [actor (16)]
type Ban struct {
	Conversation parley.ConversationID
	User         parley.UserID
	On           bool
	Until        int64         // 0 for no end; needs Version6
	Actor        parley.UserID // zero for the backend; needs Version7
}

// AppendTo appends the body.
func (x Ban) AppendTo(b []byte) []byte {
	b = append(AppendActor(b, x.Conversation, x.User), byte(one(x.On)))
	if x.Until != 0 {
		b = AppendU64(b, uint64(x.Until))
	}
	if !x.Actor.IsZero() {
		b = append(b, x.Actor[:]...)
	}
	return b
}

// BanOf reads the body of a ban command, and reports whether it is well-formed.
func BanOf(body []byte) (Ban, bool) {
	d := Decoder{Rest: body}
	id, user, on := d.Conversation(), d.User(), d.U8()
	x := Ban{Conversation: id, User: user, On: on == 1}
	if x.On && len(d.Rest)%len(x.Actor) != 0 {
		x.Until = int64(d.U64())
		d.Bad = d.Bad || x.Until == 0
	}
	if len(d.Rest) > 0 {
		x.Actor = d.User()
		d.Bad = d.Bad || x.Actor.IsZero()
	}
	return x, d.Whole() && on <= 1
}

// staffRefusal returns OK if the actor is the backend, or may change the user's ban. ofStaff says that staff have set the current one.
func (x Ban) staffRefusal(tx *engine.Tx, row Conversation, ofStaff bool) parley.Code {
	by, target := row.Member(x.Actor), row.Member(x.User)
	switch {
	case x.Actor.IsZero():
		return parley.OK
	case by.None():
		return parley.NotMember
	case !row.Open(), !target.None() && target.Role() >= by.Role(), !ofStaff && anyBanned(tx, x.Conversation, x.User):
		return parley.NotAllowed
	}
	return by.Refusal(parley.MayRemoveMembers, tx.Time())
}

// staffBansIn returns the users whom staff have banned, from a BansOf companion that may be nil.
func staffBansIn(at *engine.Conversation) map[parley.UserID]bool {
	set := make(map[parley.UserID]bool)
	users, list := splitBans(at)
	bits := list.get(fieldStaffBans)
	for i := range min(len(users)/16, 8*len(bits)) {
		if bits[i/8]&(1<<(i%8)) != 0 {
			set[parley.UserID(users[16*i:])] = true
		}
	}
	return set
}

// staffBits returns the value of fieldStaffBans, or nil if no bit is set.
func staffBits(banned []parley.UserID, ofStaff map[parley.UserID]bool) []byte {
	bits := make([]byte, (len(banned)+7)/8)
	for i, u := range banned {
		bits[i/8] |= flagIf(1<<(i%8), ofStaff[u])
	}
	if len(bits) == 0 || slices.Max(bits) == 0 {
		return nil
	}
	return bits
}
