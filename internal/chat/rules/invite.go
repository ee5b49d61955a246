package rules

import (
	"encoding/binary"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// An invite is a code by which strangers join, as it stands in the row:
//
//	0      16        24     28   44
//	+------+---------+------+----+
//	| code | expires | left | by |
//	+------+---------+------+----+
//
// expires is 0 for never. left is how many may still come by it, 0 for any number;
// whoever comes last takes it away.
const (
	inviteSize  = 44
	InvitesMax  = 16
	atExpires   = 16
	atLeftUses  = 24
	AtInvitedBy = 28
)

// Invite is the bytes of one invitation in a conversation's row.
type Invite []byte

// Expires returns the expiry time in microseconds, or 0 for never.
func (i Invite) Expires() int64 { return int64(binary.LittleEndian.Uint64(i[atExpires:])) }

// Left returns the remaining uses, or 0 for any number.
func (i Invite) Left() uint32 { return binary.LittleEndian.Uint32(i[atLeftUses:]) }

// Over reports whether the invitation has expired.
func (i Invite) Over(now int64) bool { return i.Expires() != 0 && now >= i.Expires() }

// Invite is the one at a place.
func (c Conversation) Invite(n int) Invite {
	at := conversationSize + c.texts() + n*inviteSize
	return Invite(c[at : at+inviteSize])
}

// FindInvite is the place of a code that is not over, -1 if there is none.
func (c Conversation) FindInvite(code [16]byte, now int64) int {
	for n := range c.Invites() {
		if i := c.Invite(n); [16]byte(i[:16]) == code && !i.Over(now) {
			return n
		}
	}
	return -1
}

// inviting is the row with one more invite, and without those that are over.
func (c Conversation) inviting(add Invite, now int64) Conversation {
	from := conversationSize + c.texts()
	out := append(make(Conversation, 0, len(c)+inviteSize), c[:from]...)
	for n := range c.Invites() {
		if i := c.Invite(n); !i.Over(now) {
			out = append(out, i...)
		}
	}
	out = append(out, add...)
	out[atInvites] = byte((len(out) - from) / inviteSize)
	return append(out, c[c.Places():]...)
}

// without is the row without the n-th invite.
func (c Conversation) without(n int) Conversation {
	at := conversationSize + c.texts() + n*inviteSize
	out := append(append(make(Conversation, 0, len(c)-inviteSize), c[:at]...), c[at+inviteSize:]...)
	out[atInvites]--
	return out
}

// letIn makes a code by which strangers join.
func (m *Machine) letIn(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, code, expires, uses := d.Conversation(), d.User(), d.digest(), int64(d.U64()), d.U32()
	inThePast := expires != 0 && expires <= tx.Time()
	if !d.Whole() || expires < 0 || inThePast || code == [16]byte{} {
		return refuse(parley.BadRequest)
	}
	at, by, refused := authorized(tx, c, id, actor, parley.MayInvite)
	if refused != parley.OK {
		return refuse(refused)
	}
	if by.Row.FindInvite(code, tx.Time()) >= 0 {
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	}
	i := AppendU32(AppendU64(append(make(Invite, 0, inviteSize), code[:]...), uint64(expires)), uses)
	row := by.Row.inviting(append(i, actor[:]...), tx.Time())
	if row.Invites() > InvitesMax {
		return refuse(parley.GroupFull)
	}
	return engine.Result{Version: replace(tx, at, row).Version()}
}

// SeesInvites reports whether an actor may list and revoke invitations.
func (m Member) SeesInvites() bool { return m.May(parley.MayInvite) || m.rank() >= parley.RoleAdmin }

// shut takes a code back.
func (m *Machine) shut(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, code := d.Conversation(), d.User(), d.digest()
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	at, by, refused := authorized(tx, c, id, actor, parley.MayInvite)
	if at == nil || !by.SeesInvites() { // no control keeps a code in use
		return refuse(refused)
	}
	n := by.Row.FindInvite(code, tx.Time())
	if n < 0 {
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	}
	return engine.Result{Version: replace(tx, at, by.Row.without(n)).Version()}
}

// join makes a stranger who has a code a member.
func (m *Machine) join(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, user, code, dated := d.Conversation(), d.User(), d.digest(), d.dated()
	if !d.Whole() || (dated && !enabled(tx, Version5)) {
		return refuse(parley.BadRequest)
	}
	at, row := conversationIn(tx, c, id)
	if at == nil {
		return refuse(parley.BadInvite)
	}
	n := row.FindInvite(code, tx.Time())
	switch {
	case !row.Member(user).None():
		return engine.Result{Repeat: true, Version: row.Version()}
	case row.Kind() == parley.Channel:
		return m.joinChannel(tx, c, at, user, code)
	case n < 0, row.Present() == 0 && !row.BackendOwned() && enabled(tx, Version2): // it would have no owner
		return refuse(parley.BadInvite)
	case row.controlFlag(controlFrozenByBackend):
		return refuse(parley.Frozen)
	case row.Full() || anyBanned(tx, id, user):
		return refuse(parley.NotAllowed)
	}
	fresh, refused := m.room(tx, row, []parley.UserID{user})
	if refused != parley.OK {
		return refuse(refused)
	}
	seq := tx.Link(at, row.Ordinal())
	row = replace(tx, at, Conversation(at.Row()).used(n).joinedDated(fresh, seq, dated))
	if enabled(tx, Version2) {
		row.takePart(user)
	}
	touchSome(tx, id, row, fresh)
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c, regrouped: true})
}

// used is the row after somebody came by the n-th invite.
func (c Conversation) used(n int) Conversation {
	left := c.Invite(n).Left()
	if left == 1 {
		return c.without(n)
	}
	out := append(make(Conversation, 0, len(c)), c...)
	if left > 1 {
		binary.LittleEndian.PutUint32(out.Invite(n)[atLeftUses:], left-1)
	}
	return out
}
