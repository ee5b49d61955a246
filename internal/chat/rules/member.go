package rules

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// altered ends a change of a group that is a message: row is as it is since.
func (m *Machine) altered(tx *engine.Tx, row Conversation, t Told) engine.Result {
	if t.regrouped {
		row.membersChanged()
	}
	row.setActive(tx.Time())
	m.changed(tx, t.Conversation, row)
	t.Ordinal, t.Version = row.Ordinal(), row.Version()
	m.tell(tx, t, row)
	return engine.Result{Seq: t.Seq, Version: t.Version}
}

// replace puts another row in the place of a conversation's.
func replace(tx *engine.Tx, at *engine.Conversation, with Conversation) Conversation {
	row := tx.Resize(at, len(with))
	copy(row, with)
	return row
}

// add makes users members. Who is one already stays as he is.
func (m *Machine) add(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, users, shared := d.Conversation(), d.User(), d.Users(), d.Shared()
	dated := shared || d.dated()
	if !d.Whole() || len(users) == 0 || (dated && !enabled(tx, Version5)) {
		return refuse(parley.BadRequest)
	}
	at, by, code := authorized(tx, c, id, actor, parley.MayAddMembers)
	if code != parley.OK {
		return refuse(code)
	}
	row := by.Row
	fresh, code := m.room(tx, row, users)
	switch {
	case row.Kind() == parley.Channel:
		return refuse(parley.BadRequest) // see follow
	case shared && !by.mayShare():
		return refuse(parley.NotAllowed)
	case code != parley.OK:
		return refuse(code)
	case len(fresh) == 0:
		return engine.Result{Repeat: true, Version: row.Version()}
	case anyBanned(tx, id, fresh...):
		return refuse(parley.NotAllowed)
	}
	seq := tx.Link(at, row.Ordinal())
	row = replace(tx, at, Conversation(at.Row()).joinedOpen(fresh, seq, dated, shared))
	if by.None() { // the backend
		row.takePart(fresh...)
		row.handOver()
	}
	touchSome(tx, id, row, fresh)
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c, regrouped: true})
}

func touchSome(tx *engine.Tx, id parley.ConversationID, row Conversation, users []parley.UserID) {
	for _, u := range users {
		touch(tx, id, row.Member(u))
	}
}

// room finds those of the users who are no members, if there is room for them.
func (m *Machine) room(tx *engine.Tx, row Conversation, users []parley.UserID) ([]parley.UserID, parley.Code) {
	fresh, places, code := newcomers(row, users)
	if code == parley.OK && len(fresh) > 0 && (row.Present()+len(fresh) > int(m.obeyed(tx).GroupMax) || !row.mayGrow(len(fresh), places)) {
		code = parley.GroupFull
	}
	return fresh, code
}

// newcomers are those of the users who are no members, each once, and how many
// of them have no place yet.
func newcomers(row Conversation, users []parley.UserID) (fresh []parley.UserID, places int, code parley.Code) {
	seen := make(map[parley.UserID]bool, len(users))
	for _, u := range users {
		if seen[u] {
			continue
		}
		seen[u] = true
		who, _, was := row.Find(u)
		if was && who.Role() != 0 {
			continue
		}
		if was && who.intervals() >= IntervalsMax {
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
func (m *Machine) remove(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, who, afterBlock := d.Conversation(), d.User(), d.User(), d.afterBlock()
	mayAbandon := actor == who || (actor.IsZero() && enabled(tx, Version8))
	if !d.Whole() || (afterBlock && (!mayAbandon || !enabled(tx, Version7))) {
		return refuse(parley.BadRequest)
	}
	if id.IsChannel() {
		if r, ok := m.unfollow(tx, c, id, actor, who, afterBlock); ok {
			return r
		}
	}
	at, by, ok := actorIn(tx, c, id, actor)
	switch {
	case !ok:
		return refuse(parley.NotMember)
	case by.Row.Kind() == parley.Direct || by.Row.Full():
		return refuse(parley.NotAllowed)
	}
	gone := by.Row.Member(who)
	if gone.None() {
		return refuse(parley.NotMember)
	}
	if actor == who && by.Row.forbidsLeaving(who, afterBlock) {
		return refuse(parley.NotAllowed)
	}
	if code := by.Refusal(parley.MayRemoveMembers, tx.Time()); actor != who && code != parley.OK {
		return refuse(code)
	}
	if (actor != who && gone.Role() >= by.rank()) || (by.Row.needs(who) && !afterBlock && enabled(tx, Version2)) {
		return refuse(parley.NotAllowed)
	}
	seq := tx.Link(at, by.Row.Ordinal())
	gone = gone.in(tx.Alter(at)).clearThreads(tx, at, CountMax)
	wasOwner := gone.Role() == parley.RoleOwner
	gone.end(seq)
	gone.setLeft(gone.Row.Version() + 1) // the one that the change brings
	if wasOwner {
		gone.Row.handOver()
	}
	tx.Leave(who, id)
	removed := actor != who && gone.Row.Open()
	if id.IsChannel() {
		f := followingOf(tx, id, who)
		f.Version, f.removed = gone.Left(), removed
		f.store(tx)
	}
	return m.altered(tx, gone.Row, Told{Conversation: id, Seq: seq, command: c, also: who, regrouped: true, Removed: removed})
}

// handOver finds a group an owner when it has none: the member of the highest
// role who sees back furthest, of those the one with the lowest id.
func (c Conversation) handOver() {
	var heir Member
	for i := range c.Members() {
		m := c.Place(i)
		switch {
		case m.Role() == 0:
		case m.Role() == parley.RoleOwner:
			return
		case heir.None() || m.Role() > heir.Role() || (m.Role() == heir.Role() && m.Newest().From < heir.Newest().From):
			heir = m
		}
	}
	if !heir.None() && !c.BackendOwned() {
		heir.setRole(parley.RoleOwner)
	}
}

// role gives a member another role; only an owner may.
func (m *Machine) role(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, who, role := d.Conversation(), d.User(), d.User(), parley.Role(d.U8())
	dated := d.dated()
	if !d.Whole() || role < parley.RoleMember || role > parley.RoleOwner || (dated && !enabled(tx, Version5)) {
		return refuse(parley.BadRequest)
	}
	at, by, ok := actorIn(tx, c, id, actor)
	switch {
	case !ok:
		return refuse(parley.NotMember)
	case by.Row.Kind() == parley.Direct || by.Row.Full():
		return refuse(parley.NotAllowed)
	}
	target := by.Row.Member(who)
	switch code := by.Refusal(parley.MaySetRoles, tx.Time()); {
	case target.None() && !id.IsChannel():
		return refuse(parley.NotMember)
	case code != parley.OK:
		return refuse(code)
	case role != parley.RoleOwner && !target.None() && target.onlyOwner() && enabled(tx, Version2):
		return refuse(parley.NotAllowed)
	case id.IsChannel():
		return m.staff(tx, c, at, by.Row, who, role, dated)
	case target.Role() == role:
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	}
	seq := tx.Link(at, by.Row.Ordinal())
	target = target.in(tx.Alter(at))
	target.setRole(role)
	target.Row.handOver()
	return m.altered(tx, target.Row, Told{Conversation: id, Seq: seq, command: c})
}

// prefer changes what a member sees for himself.
func (m *Machine) prefer(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, who, what, value := d.Conversation(), d.User(), d.U8(), d.U64()
	p := preference{what, value}
	if d.Whole() && p == (preference{PreferConceal, 1}) && enabled(tx, Version2) {
		return conceal(tx, c, id, who)
	}
	if !d.Whole() || !p.valid() {
		return refuse(parley.BadRequest)
	}
	at, by := conversationOf(tx, c, id, who)
	switch {
	case by.None() && id.IsChannel():
		return m.preferFollowing(tx, c, at, id, who, p)
	case by.None():
		return refuse(parley.NotMember)
	case what == PreferBlock && by.Row.Kind() != parley.Direct:
		return refuse(parley.BadRequest)
	case p.held(by.Muted(), by.Row[by.At+atFlags]):
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	case by.Row.Full():
		return refuse(parley.NotAllowed)
	}
	if what == PreferBlock {
		return m.block(tx, c, at, id, by, value == 1)
	}
	by = by.in(tx.Alter(at))
	if what == PreferMute {
		by.setMuted(int64(value))
	} else {
		by.SetFlag(preferFlags[what], value == 1)
	}
	return m.preferred(tx, id, by, c)
}

// preference is what a member wants for himself.
type preference struct {
	what  uint8
	value uint64
}

var preferFlags = [...]uint8{PreferUnread: FlagUnread, PreferArchive: FlagArchived, PreferPin: FlagPinned, PreferBlock: FlagBlocks}

func (p preference) valid() bool {
	if p.what == PreferMute {
		return int64(p.value) >= 0
	}
	return p.what >= PreferUnread && p.what <= PreferBlock && p.value <= 1
}

// held reports whether it is so already.
func (p preference) held(muted int64, flags uint8) bool {
	if p.what == PreferMute {
		return muted == int64(p.value)
	}
	return flags&preferFlags[p.what] != 0 == (p.value == 1)
}

// preferred ends a change that one member alone sees.
func (m *Machine) preferred(tx *engine.Tx, id parley.ConversationID, by Member, c *engine.Command) engine.Result {
	if by.Flag(FlagBlocks) {
		by = by.keepCutoff(tx, tx.Conversation(id))
	}
	return m.shownTo(tx, id, by, c, c.Kind == KindHide || by.Flag(FlagBlocks))
}

// shownTo counts a change and tells one member. With amends, their devices then ask for amendments.
func (m *Machine) shownTo(tx *engine.Tx, id parley.ConversationID, by Member, c *engine.Command, amends bool) engine.Result {
	m.changed(tx, id, by.Row)
	if amends {
		by.setLeft(by.Row.Version())
	}
	touch(tx, id, by)
	m.tell(tx, Told{Conversation: id, Version: by.Row.Version(), command: c, only: by.User()}, by.Row)
	return engine.Result{Version: by.Row.Version()}
}

// block has a member of a direct conversation take nothing of the other one any more:
// what is sent meanwhile is outside the intervals in which he belongs, for ever.
func (m *Machine) block(
	tx *engine.Tx, c *engine.Command, at *engine.Conversation, id parley.ConversationID, by Member, on bool,
) engine.Result {
	last := at.Last()
	if on {
		by = by.in(tx.Alter(at)).clearThreads(tx, at, CountMax)
		by.SetFlag(FlagBlocks, true)
		by.SetFlag(FlagUnread, false)
		by.shut(last)
		by.freezeGroupLog()
		free := by.forgetMentions(0, by.Mentions())
		return m.shownTo(tx, id, by.in(tx.Resize(at, len(by.Row)-free)), c, true)
	}
	if by.intervals() >= IntervalsMax {
		return refuse(parley.NotAllowed)
	}
	if by.Newest().To == last || by.Newest().From == NoSeq {
		by = by.in(tx.Alter(at))
	} else {
		by = by.in(tx.Resize(at, len(by.Row)+IntervalSize))
		by.addInterval()
	}
	by.open(last + 1)
	by.SetFlag(FlagBlocks, false)
	by.setRead(last, by.Row.Ordinal(), by.Own())
	by.setDelivered(max(by.Delivered(), last))
	by.setGone(0)
	skipped := by.Cutoff() != 0
	if skipped {
		by = by.withCutoff(tx, at, cutoffLifted)
	}
	return m.shownTo(tx, id, by, c, skipped)
}

// takePart marks members who chose to be in the conversation, or whom the backend put there.
func (c Conversation) takePart(users ...parley.UserID) {
	for _, u := range users {
		c.Member(u).SetFlag(flagTookPart, true)
	}
}

// TookPart reports whether a member has done more than being added by another user.
func (m Member) TookPart() bool {
	if m.Flag(flagTookPart) {
		return true
	}
	// Sends under rules version 1 set no flag. Open history hides when a membership began.
	from := m.Newest().From
	return m.Own() > 0 && (m.Row.Kind() == parley.Direct || (m.LastOwn() >= from && (from > 1 || m.Left() == 0)))
}
