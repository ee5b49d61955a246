package chat

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// altered ends a change of a group that is a message: row is as it is since.
func (m *Machine) altered(tx *engine.Tx, row conversation, t Told) engine.Result {
	if t.regrouped {
		row.membersChanged()
	}
	row.setActive(tx.Time())
	m.changed(tx, t.Conversation, row)
	t.Ordinal, t.Version = row.ordinal(), row.version()
	m.tell(tx, t, row)
	return engine.Result{Seq: t.Seq, Version: t.Version}
}

// replace puts another row in the place of a conversation's.
func replace(tx *engine.Tx, at *engine.Conversation, with conversation) conversation {
	row := tx.Resize(at, len(with))
	copy(row, with)
	return row
}

// add makes users members. Who is one already stays as he is.
func (m *Machine) add(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, actor, users := d.conversation(), d.user(), d.users()
	if !d.whole() || len(users) == 0 {
		return refuse(parley.BadRequest)
	}
	at, by, code := authorized(tx, c, id, actor, toAdd)
	if code != parley.OK {
		return refuse(code)
	}
	row := by.row
	fresh, code := m.room(tx, row, users)
	switch {
	case row.kind() == parley.Channel:
		return refuse(parley.BadRequest) // see follow
	case code != parley.OK:
		return refuse(code)
	case len(fresh) == 0:
		return engine.Result{Repeat: true, Version: row.version()}
	case anyBanned(tx, id, fresh...):
		return refuse(parley.NotAllowed)
	}
	seq := tx.Link(at, row.ordinal())
	row = replace(tx, at, conversation(at.Row()).joined(fresh, seq))
	if by.none() { // the backend
		row.takePart(fresh...)
		row.handOver()
	}
	touchSome(tx, id, row, fresh)
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c, regrouped: true})
}

func touchSome(tx *engine.Tx, id parley.ConversationID, row conversation, users []parley.UserID) {
	for _, u := range users {
		touch(tx, id, row.member(u))
	}
}

// room finds those of the users who are no members, if there is room for them.
func (m *Machine) room(tx *engine.Tx, row conversation, users []parley.UserID) ([]parley.UserID, parley.Code) {
	fresh, places, code := newcomers(row, users)
	if code == parley.OK && len(fresh) > 0 && (row.present()+len(fresh) > int(m.obeyed(tx).groupMax) || !row.mayGrow(len(fresh), places)) {
		code = parley.GroupFull
	}
	return fresh, code
}

// newcomers are those of the users who are no members, each once, and how many
// of them have no place yet.
func newcomers(row conversation, users []parley.UserID) (fresh []parley.UserID, places int, code parley.Code) {
	seen := make(map[parley.UserID]bool, len(users))
	for _, u := range users {
		if seen[u] {
			continue
		}
		seen[u] = true
		who, _, was := row.find(u)
		if was && who.role() != 0 {
			continue
		}
		if was && who.intervals() >= intervalsMax {
			return nil, 0, parley.NotAllowed
		}
		if !was {
			places++
		}
		fresh = append(fresh, u)
	}
	return fresh, places, parley.OK
}

// remove ends a membership: an admin's decision, or the member's own.
func (m *Machine) remove(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, actor, who := d.conversation(), d.user(), d.user()
	if !d.whole() {
		return refuse(parley.BadRequest)
	}
	if id.IsChannel() {
		if r, ok := m.unfollow(tx, c, id, actor, who); ok {
			return r
		}
	}
	at, by, ok := actorIn(tx, c, id, actor)
	switch {
	case !ok:
		return refuse(parley.NotMember)
	case by.row.kind() == parley.Direct || by.row.full():
		return refuse(parley.NotAllowed)
	}
	gone := by.row.member(who)
	if gone.none() {
		return refuse(parley.NotMember)
	}
	if actor != who && (!by.may(toRemove) || gone.role() >= by.rank()) || by.row.needs(who) && enabled(tx, rules2) {
		return refuse(parley.NotAllowed)
	}
	seq := tx.Link(at, by.row.ordinal())
	gone = gone.in(tx.Alter(at))
	wasOwner := gone.role() == parley.RoleOwner
	gone.end(seq)
	gone.setLeft(gone.row.version() + 1) // the one that the change brings
	if wasOwner {
		gone.row.handOver()
	}
	tx.Leave(who, id)
	if id.IsChannel() {
		f := followingOf(tx, id, who)
		f.version = gone.left()
		f.store(tx)
	}
	return m.altered(tx, gone.row, Told{Conversation: id, Seq: seq, command: c, also: who, regrouped: true})
}

// handOver finds a group an owner when it has none: the member of the highest
// role who sees back furthest, of those the one with the lowest id.
func (c conversation) handOver() {
	var heir member
	for i := range c.members() {
		m := c.place(i)
		switch {
		case m.role() == 0:
		case m.role() == parley.RoleOwner:
			return
		case heir.none() || m.role() > heir.role() || m.role() == heir.role() && m.newest().From < heir.newest().From:
			heir = m
		}
	}
	if !heir.none() {
		heir.setRole(parley.RoleOwner)
	}
}

// role gives a member another role; only an owner may.
func (m *Machine) role(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, actor, who, role := d.conversation(), d.user(), d.user(), parley.Role(d.u8())
	if !d.whole() || role < parley.RoleMember || role > parley.RoleOwner {
		return refuse(parley.BadRequest)
	}
	at, by, ok := actorIn(tx, c, id, actor)
	switch {
	case !ok:
		return refuse(parley.NotMember)
	case by.row.kind() == parley.Direct || by.row.full():
		return refuse(parley.NotAllowed)
	}
	target := by.row.member(who)
	switch {
	case target.none() && !id.IsChannel():
		return refuse(parley.NotMember)
	case !by.may(toPromote), role != parley.RoleOwner && !target.none() && target.onlyOwner() && enabled(tx, rules2):
		return refuse(parley.NotAllowed)
	case id.IsChannel():
		return m.staff(tx, c, at, by.row, who, role)
	case target.role() == role:
		return engine.Result{Repeat: true, Version: by.row.version()}
	}
	seq := tx.Link(at, by.row.ordinal())
	target = target.in(tx.Alter(at))
	target.setRole(role)
	target.row.handOver()
	return m.altered(tx, target.row, Told{Conversation: id, Seq: seq, command: c})
}

// prefer changes what a member sees for himself.
func (m *Machine) prefer(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, who, what, value := d.conversation(), d.user(), d.u8(), d.u64()
	p := preference{what, value}
	if d.whole() && p == (preference{preferConceal, 1}) && enabled(tx, rules2) {
		return conceal(tx, c, id, who)
	}
	if !d.whole() || !p.valid() {
		return refuse(parley.BadRequest)
	}
	at, by := conversationOf(tx, c, id, who)
	switch {
	case by.none() && id.IsChannel():
		return m.preferFollowing(tx, c, at, id, who, p)
	case by.none():
		return refuse(parley.NotMember)
	case what == preferBlock && by.row.kind() != parley.Direct:
		return refuse(parley.BadRequest)
	case p.held(by.muted(), by.row[by.at+atFlags]):
		return engine.Result{Repeat: true, Version: by.row.version()}
	case by.row.full():
		return refuse(parley.NotAllowed)
	}
	if what == preferBlock {
		return m.block(tx, c, at, id, by, value == 1)
	}
	by = by.in(tx.Alter(at))
	if what == preferMute {
		by.setMuted(int64(value))
	} else {
		by.setFlag(preferFlags[what], value == 1)
	}
	return m.preferred(tx, id, by, c)
}

// preference is what a member wants for himself.
type preference struct {
	what  uint8
	value uint64
}

var preferFlags = [...]uint8{preferUnread: flagUnread, preferArchive: flagArchived, preferPin: flagPinned, preferBlock: flagBlocks}

func (p preference) valid() bool {
	if p.what == preferMute {
		return int64(p.value) >= 0
	}
	return p.what >= preferUnread && p.what <= preferBlock && p.value <= 1
}

// held reports whether it is so already.
func (p preference) held(muted int64, flags uint8) bool {
	if p.what == preferMute {
		return muted == int64(p.value)
	}
	return flags&preferFlags[p.what] != 0 == (p.value == 1)
}

// preferred ends a change that one member alone sees.
func (m *Machine) preferred(tx *engine.Tx, id parley.ConversationID, by member, c *engine.Command) engine.Result {
	if by.flag(flagBlocks) {
		by = by.keepCutoff(tx, tx.Conversation(id))
	}
	return m.shownTo(tx, id, by, c, c.Kind == kindHide || by.flag(flagBlocks))
}

// shownTo counts a change and tells one member. With amends, their devices then ask for amendments.
func (m *Machine) shownTo(tx *engine.Tx, id parley.ConversationID, by member, c *engine.Command, amends bool) engine.Result {
	m.changed(tx, id, by.row)
	if amends {
		by.setLeft(by.row.version())
	}
	touch(tx, id, by)
	m.tell(tx, Told{Conversation: id, Version: by.row.version(), command: c, only: by.user()}, by.row)
	return engine.Result{Version: by.row.version()}
}

// block has a member of a direct conversation take nothing of the other one any more:
// what is sent meanwhile is outside the intervals in which he belongs, for ever.
func (m *Machine) block(tx *engine.Tx, c *engine.Command, at *engine.Conversation, id parley.ConversationID, by member, on bool) engine.Result {
	last := at.Last()
	if on {
		by = by.in(tx.Alter(at))
		by.setFlag(flagBlocks, true)
		by.setFlag(flagUnread, false)
		by.shut(last)
		by.freezeGroupLog()
		free := by.forgetMentions(0, by.mentions())
		return m.shownTo(tx, id, by.in(tx.Resize(at, len(by.row)-free)), c, true)
	}
	if by.intervals() >= intervalsMax {
		return refuse(parley.NotAllowed)
	}
	if by.newest().To == last || by.newest().From == never {
		by = by.in(tx.Alter(at))
	} else {
		by = by.in(tx.Resize(at, len(by.row)+intervalSize))
		by.addInterval()
	}
	by.open(last + 1)
	by.setFlag(flagBlocks, false)
	by.setRead(last, by.row.ordinal(), by.own())
	by.setDelivered(max(by.delivered(), last))
	by.setGone(0)
	skipped := by.cutoff() != 0
	if skipped {
		by = by.withCutoff(tx, at, cutoffLifted)
	}
	return m.shownTo(tx, id, by, c, skipped)
}
