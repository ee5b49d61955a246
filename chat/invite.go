package chat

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
	invitesMax  = 16
	atExpires   = 16
	atLeftUses  = 24
	atInvitedBy = 28
)

type invite []byte

func (i invite) expires() int64      { return int64(binary.LittleEndian.Uint64(i[atExpires:])) }
func (i invite) left() uint32        { return binary.LittleEndian.Uint32(i[atLeftUses:]) }
func (i invite) over(now int64) bool { return i.expires() != 0 && now >= i.expires() }

// invite is the one at a place.
func (c conversation) invite(n int) invite {
	at := conversationSize + c.texts() + n*inviteSize
	return invite(c[at : at+inviteSize])
}

// findInvite is the place of a code that is not over, -1 if there is none.
func (c conversation) findInvite(code [16]byte, now int64) int {
	for n := range c.invites() {
		if i := c.invite(n); [16]byte(i[:16]) == code && !i.over(now) {
			return n
		}
	}
	return -1
}

// inviting is the row with one more invite, and without those that are over.
func (c conversation) inviting(add invite, now int64) conversation {
	from := conversationSize + c.texts()
	out := append(make(conversation, 0, len(c)+inviteSize), c[:from]...)
	for n := range c.invites() {
		if i := c.invite(n); !i.over(now) {
			out = append(out, i...)
		}
	}
	out = append(out, add...)
	out[atInvites] = byte((len(out) - from) / inviteSize)
	return append(out, c[c.places():]...)
}

// without is the row without the n-th invite.
func (c conversation) without(n int) conversation {
	at := conversationSize + c.texts() + n*inviteSize
	out := append(append(make(conversation, 0, len(c)-inviteSize), c[:at]...), c[at+inviteSize:]...)
	out[atInvites]--
	return out
}

// letIn makes a code by which strangers join.
func (m *Machine) letIn(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, actor, code, expires, uses := d.conversation(), d.user(), d.digest(), int64(d.u64()), d.u32()
	if !d.whole() || expires < 0 || expires != 0 && expires <= tx.Time() || code == [16]byte{} {
		return refuse(parley.BadRequest)
	}
	at, by, refused := authorized(tx, c, id, actor, toInvite)
	if refused != parley.OK {
		return refuse(refused)
	}
	if by.row.findInvite(code, tx.Time()) >= 0 {
		return engine.Result{Repeat: true, Version: by.row.version()}
	}
	i := appendU32(appendU64(append(make(invite, 0, inviteSize), code[:]...), uint64(expires)), uses)
	row := by.row.inviting(append(i, actor[:]...), tx.Time())
	if row.invites() > invitesMax {
		return refuse(parley.GroupFull)
	}
	return engine.Result{Version: replace(tx, at, row).version()}
}

// shut takes a code back.
func (m *Machine) shut(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, actor, code := d.conversation(), d.user(), d.digest()
	if !d.whole() {
		return refuse(parley.BadRequest)
	}
	at, by, refused := authorized(tx, c, id, actor, toInvite)
	if refused != parley.OK {
		return refuse(refused)
	}
	n := by.row.findInvite(code, tx.Time())
	if n < 0 {
		return engine.Result{Repeat: true, Version: by.row.version()}
	}
	return engine.Result{Version: replace(tx, at, by.row.without(n)).version()}
}

// join makes a stranger who has a code a member.
func (m *Machine) join(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, user, code := d.conversation(), d.user(), d.digest()
	if !d.whole() {
		return refuse(parley.BadRequest)
	}
	at, row := conversationIn(tx, c, id)
	if at == nil {
		return refuse(parley.BadInvite)
	}
	n := row.findInvite(code, tx.Time())
	switch {
	case !row.member(user).none():
		return engine.Result{Repeat: true, Version: row.version()}
	case row.kind() == parley.Channel:
		return m.joinChannel(tx, c, at, user, n)
	case n < 0, row.present() == 0 && enabled(tx, rules2): // it would have no owner
		return refuse(parley.BadInvite)
	case row.full() || anyBanned(tx, id, user):
		return refuse(parley.NotAllowed)
	}
	fresh, refused := m.room(tx, row, []parley.UserID{user})
	if refused != parley.OK {
		return refuse(refused)
	}
	seq := tx.Link(at, row.ordinal())
	row = replace(tx, at, conversation(at.Row()).used(n).joined(fresh, seq))
	if enabled(tx, rules2) {
		row.takePart(user)
	}
	touchSome(tx, id, row, fresh)
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c, regrouped: true})
}

// used is the row after somebody came by the n-th invite.
func (c conversation) used(n int) conversation {
	left := c.invite(n).left()
	if left == 1 {
		return c.without(n)
	}
	out := append(make(conversation, 0, len(c)), c...)
	if left > 1 {
		binary.LittleEndian.PutUint32(out.invite(n)[atLeftUses:], left-1)
	}
	return out
}
