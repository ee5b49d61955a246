package rules

import (
	"fmt"
	"slices"
	"sort"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// rowBans starts the companion row that lists a conversation's banned users, in ascending order.
// Fields follow if a ban has an end, or is not the backend's.
const rowBans = 'b'

// BansMax is part of the rules, so it never changes.
const BansMax = 10_000

// BansOf returns the ID of the companion that lists a conversation's banned users.
func BansOf(c parley.ConversationID) parley.ConversationID {
	return CompanionID(rowBans, c, [16]byte{})
}

// TimedBansMax is how many of the bans can have an end. It is part of the rules.
const TimedBansMax = 2000

// fieldBanEnds has userValues: when each timed ban ends.
const fieldBanEnds uint8 = 1

func validBanField(tag uint8, value []byte) bool {
	if tag == fieldStaffBans {
		return len(value) > 0 && len(value) <= BansMax/8
	}
	return tag == fieldBanEnds && userValues(value).valid(TimedBansMax)
}

func decodeBans(row []byte) ([]parley.UserID, error) {
	d := Decoder{Rest: row[1:]}
	users := d.Users()
	if len(d.Rest) > 0 {
		d.fields(validBanField)
	}
	if !d.Whole() || len(users) > BansMax || !slices.IsSortedFunc(users, CompareUsers) {
		return nil, fmt.Errorf("%w: invalid ban row (%d bytes)", engine.ErrCorrupt, len(row))
	}
	return users, nil
}

// cutBans returns the two parts of a BansOf companion, which may be nil, without copying them.
func cutBans(at *engine.Conversation) (users []byte, ends userValues) {
	users, list := splitBans(at)
	return users, list.get(fieldBanEnds)
}

func splitBans(at *engine.Conversation) (users []byte, list fields) {
	if at == nil {
		return nil, nil
	}
	d := Decoder{Rest: at.Row()[1:]}
	users = d.take(16 * int(d.U16()))
	if len(d.Rest) > 0 {
		list = d.Rest[2:]
	}
	return users, list
}

// BanEnd returns when a user's ban in a BansOf companion ends, or 0 if it does not.
func BanEnd(at *engine.Conversation, u parley.UserID) int64 {
	_, ends := cutBans(at)
	return ends.get(u)
}

func lapsed(end, now int64) bool { return end != 0 && end <= now }

// BansIn returns the users whom a BansOf companion, which may be nil, bans at a time.
func BansIn(at *engine.Conversation, now int64) (users []parley.UserID) {
	banned, ends := cutBans(at)
	for b := range slices.Chunk(banned, 16) {
		if u := parley.UserID(b); !lapsed(ends.get(u), now) {
			users = append(users, u)
		}
	}
	return users
}

// anyBanned reports whether one of the users is banned from the command's conversation.
func anyBanned(tx *engine.Tx, c parley.ConversationID, users ...parley.UserID) bool {
	return AnyBannedIn(tx.Conversation(BansOf(c)), tx.Time(), users...)
}

// AnyBannedIn reports whether a BansOf companion, which may be nil, bans one of the users at a time.
func AnyBannedIn(at *engine.Conversation, now int64, users ...parley.UserID) bool {
	banned, ends := cutBans(at)
	return slices.ContainsFunc(users, func(u parley.UserID) bool {
		_, is := sort.Find(len(banned)/len(u), func(i int) int { return CompareUsers(u, parley.UserID(banned[i*len(u):])) })
		return is && !lapsed(ends.get(u), now)
	})
}

// ban changes the list, and drops the bans that have lapsed. A separate command removes the member.
func (*Machine) ban(tx *engine.Tx, c *engine.Command, _ Decoder) engine.Result {
	x, ok := BanOf(c.Body)
	id, user, until, byStaff := x.Conversation, x.User, x.Until, !x.Actor.IsZero()
	badEnd := until != 0 && (until <= tx.Time() || !enabled(tx, Version6))
	if !ok || badEnd || (byStaff && !enabled(tx, Version7)) {
		return refuse(parley.BadRequest)
	}
	at, row := conversationIn(tx, c, id)
	if at == nil {
		return refuse(parley.NotMember)
	}
	list := tx.Conversation(BansOf(id))
	ofStaff := staffBansIn(list)
	switch code := x.staffRefusal(tx, row, ofStaff[user]); {
	case code != parley.OK:
		return refuse(code)
	case row.Kind() == parley.Direct, x.On && row.needs(user):
		return refuse(parley.NotAllowed)
	}
	_, before := cutBans(list)
	banned, ends := BansIn(list, tx.Time()), before.with(user, until, endsAfter(tx.Time()))
	switch i, is := slices.BinarySearchFunc(banned, user, CompareUsers); {
	case !x.On && !is, x.On && is && before.get(user) == until && ofStaff[user] == byStaff:
		return engine.Result{Repeat: true}
	case !x.On:
		banned = slices.Delete(banned, i, i+1)
	case ends.len() > TimedBansMax, !is && len(banned) == BansMax:
		return refuse(parley.TooLarge)
	case !is:
		banned = slices.Insert(banned, i, user)
	}
	b := appendUsers([]byte{rowBans}, banned)
	ofStaff[user] = byStaff
	if f := fields(nil).with(fieldBanEnds, ends).with(fieldStaffBans, staffBits(banned, ofStaff)); len(f) > 0 {
		b = f.appendTo(b)
	}
	if list == nil {
		tx.Create(BansOf(id), b)
	} else {
		copy(tx.Resize(list, len(b)), b)
	}
	return engine.Result{}
}
