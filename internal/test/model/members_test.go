package model

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// enter makes somebody a member, for the first time or again. He has read everything up to
// the message that says so, and reads from there on; with open history, and in channels,
// also what was there before.
func (c *conversation) enter(name string, role wire.Role) {
	m := c.members[name]
	if m == nil {
		m = &member{hidden: map[uint64]bool{}, outboxes: map[uint64][]sent{}, keys: map[uint32]sent{}}
		c.members[name] = m
	}
	m.role, m.then, m.tookPart = role, nil, false
	m.read, m.delivered = c.last(), c.last()
	from := max(c.last(), 1)
	m.joined = from
	if c.policy.GetOpenHistory() {
		from = 1
	}
	m.mine = append(m.mine, span{from, open})
}

// leave ends somebody's membership. He goes on reading what was there while he belonged: a
// message that was changed since as it was at first, or that it was deleted.
func (c *conversation) leave(name string) {
	m := c.members[name]
	m.wasStaff = m.wasStaff || m.role > wire.Role_ROLE_MEMBER
	m.role, m.annotated = wire.Role_ROLE_NONE, c.annotated
	c.readThreads(name, open)
	m.mine[len(m.mine)-1].to, m.then = c.last(), []int{}
	for _, x := range c.messages {
		m.then = append(m.then, x.changes)
	}
	m.markedUnread, m.archived, m.pinned, m.mutedUntil = false, false, false, 0
}

// maySee reports whether somebody belonged when a message came, or may read it all the same.
func (m *member) maySee(seq uint64) bool {
	return slices.ContainsFunc(m.mine, func(s span) bool { return seq >= s.from && seq <= s.to })
}

func (c *conversation) isDirect() bool {
	return c.kind == wire.ConversationKind_CONVERSATION_DIRECT
}

func (c *conversation) isChannel() bool {
	return c.kind == wire.ConversationKind_CONVERSATION_CHANNEL
}

// seesInvites reports whether a member can list and revoke invitations.
func (c *conversation) seesInvites(m *member) bool {
	return m.role > wire.Role_ROLE_MEMBER || c.allows(m, "invite")
}

// mayShare reports whether a member can give new members the earlier messages.
func (c *conversation) mayShare(m *member) bool {
	all := m.role > wire.Role_ROLE_MEMBER
	for seq := uint64(1); seq <= c.last(); seq++ {
		all = all && m.maySee(seq)
	}
	return all || c.policy.GetOpenHistory()
}

func (w *world) changeMembers(by string, q *wire.ChangeMembers) reasons {
	var no reasons
	no.when(!w.allKnown(q.Add) || !w.allKnown(q.Remove), parley.UnknownUser)
	c, m := w.place(by, q.Conversation)
	no.when((m == nil || c.isDirect()) && w.anyBlocks(q.Add, by), parley.Blocked)
	if m == nil {
		return append(no, parley.NotMember)
	}
	no.when(c.isDirect(), parley.NotAllowed)
	if len(no) == 0 && len(q.Add) > 0 {
		no = w.add(by, c, m, q.Add, q.ShareHistory)
	}
	if len(no) == 0 && len(q.Remove) > 0 {
		no = w.remove(by, c, m, q.Remove)
	}
	return no
}

func (w *world) add(by string, c *conversation, m *member, names []string, shareHistory bool) reasons {
	others := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(names))), c.has)
	no := c.against(by, "add_members")
	no.when(shareHistory && by != backend && !c.mayShare(m), parley.NotAllowed)
	no.when(c.isFollower(by), parley.NotMember)
	no.when(!c.isChannel() && c.count()+len(others) > w.limits.GroupMax, parley.GroupFull)
	no.when(w.anyBlocks(others, by) || c.isChannel() && w.anyBlocks(names, by), parley.Blocked)
	no.when(!c.isChannel() && slices.ContainsFunc(others, c.isBanned), parley.NotAllowed)
	if len(no) > 0 || len(others) == 0 {
		return no
	}
	if c.isChannel() {
		return w.follow(c, names)
	}
	w.tell(c, by, &wire.Event{Type: wire.EventType_EVENT_ADDED, Users: others})
	w.regroup(c, func() {
		for _, u := range others {
			c.enter(u, wire.Role_ROLE_MEMBER)
			c.members[u].tookPart = by == backend
			if mine := c.members[u].mine; shareHistory {
				mine[len(mine)-1].from = 1
			}
		}
	})
	return nil
}

// follow adds followers one by one, so a refusal does not affect the others. In a channel
// that everybody has left, the first one becomes the owner.
func (w *world) follow(c *conversation, names []string) reasons {
	var no reasons
	for _, u := range names {
		no.when(c.isBanned(u), parley.NotAllowed)
		if !c.isBanned(u) && !c.has(u) {
			c.enter(u, wire.Role_ROLE_MEMBER)
		}
	}
	if i := slices.IndexFunc(names, c.has); i >= 0 && c.staff() == 0 && !c.backendOwned {
		w.setRole(backend, &wire.SetRole{Conversation: c.id, User: names[i], Role: wire.Role_ROLE_OWNER})
	}
	return no
}

// remove ends memberships, one after the other, up to a refusal.
func (w *world) remove(by string, c *conversation, m *member, names []string) reasons {
	for _, u := range names {
		var no reasons
		no.when(by != backend && !c.has(by) || !c.has(u) || c.isFollower(by) && u != by, parley.NotMember)
		no.when(u != by && (m.role < wire.Role_ROLE_ADMIN || c.has(u) && c.members[u].role >= m.role), parley.NotAllowed)
		no.when(c.needs(u) && (u != by || !w.blocksStaff(by, c)), parley.NotAllowed)
		if u == by {
			no = append(no, c.against(by, "leave")...)
		} else {
			no = append(no, c.against(by, "remove_members")...)
		}
		if len(no) > 0 {
			return no
		}
		c.abandoned = c.abandoned || c.needs(u)
		w.regroup(c, func() {
			e := &wire.Event{Type: wire.EventType_EVENT_REMOVED, Users: []string{u}}
			if u == by {
				e = &wire.Event{Type: wire.EventType_EVENT_LEFT}
			}
			if !c.isFollower(u) {
				w.tell(c, by, e)
			}
			c.leave(u)
		})
	}
	return nil
}

// staff is how many have a role in a channel.
func (c *conversation) staff() int {
	n := 0
	for _, m := range c.members {
		if m.role > wire.Role_ROLE_MEMBER {
			n++
		}
	}
	return n
}

// needs reports whether a user is the only staff member of a channel with followers.
func (c *conversation) needs(name string) bool {
	return c.isChannel() && c.has(name) && !c.isFollower(name) && c.staff() == 1 && c.count() > 1 && !c.backendOwned
}

// isOnlyOwner reports whether a user is an owner, and nobody else is.
func (c *conversation) isOnlyOwner(name string) bool {
	for u, m := range c.members {
		if (m.role == wire.Role_ROLE_OWNER) != (u == name) {
			return false
		}
	}
	return c.has(name) && !c.backendOwned
}

// isFollower reports whether a member only follows, in a channel.
func (c *conversation) isFollower(name string) bool {
	return c.isChannel() && c.has(name) && c.members[name].role == wire.Role_ROLE_MEMBER
}

// regroup changes members or roles. A conversation that has no owner then gets one: the
// member of the highest role who has been there longest. Of several the server chooses.
func (w *world) regroup(c *conversation, change func()) {
	change()
	c.abandoned = c.abandoned && c.staff() == 0
	var heirs []string
	for name, m := range c.members {
		switch {
		case m.role == wire.Role_ROLE_OWNER || c.backendOwned:
			return
		case m.role == wire.Role_ROLE_NONE || c.isFollower(name):
			continue
		case len(heirs) > 0:
			first := c.members[heirs[0]]
			if m.role < first.role || m.role == first.role && m.joined > first.joined {
				continue
			}
			if m.role > first.role || m.joined < first.joined {
				heirs = nil
			}
		}
		heirs = append(heirs, name)
	}
	if len(heirs) == 1 {
		c.members[heirs[0]].role = wire.Role_ROLE_OWNER
	}
	c.heirs = heirs
}

func (w *world) setRole(by string, q *wire.SetRole) reasons {
	var no reasons
	no.when(q.Role == wire.Role_ROLE_NONE, parley.BadRequest)
	no.when(!w.known(q.User), parley.UnknownUser)
	c, m := w.place(by, q.Conversation)
	if m == nil {
		return append(no, parley.NotMember)
	}
	no.when(c.isDirect(), parley.NotAllowed)
	no = append(no, c.against(by, "set_roles")...)
	no.when(c.isFollower(by), parley.NotMember)
	no.when(!c.has(q.User), parley.NotMember)
	no.when(q.Role != wire.Role_ROLE_OWNER && c.isOnlyOwner(q.User), parley.NotAllowed)
	no.when(q.Role > wire.Role_ROLE_MEMBER && c.isFollower(q.User) && c.staff() == w.limits.GroupMax, parley.GroupFull)
	if len(no) > 0 || c.members[q.User].role == q.Role {
		return no
	}
	w.tell(c, by, &wire.Event{Type: wire.EventType_EVENT_ROLE, Users: []string{q.User}, Role: q.Role})
	w.regroup(c, func() {
		x := c.members[q.User]
		x.wasStaff = true
		if c.isChannel() && (x.role == wire.Role_ROLE_MEMBER || q.Role == wire.Role_ROLE_MEMBER) { // into the staff, or out of it
			x.read, x.delivered, x.markedUnread, x.tookPart = c.last(), c.last(), false, false
			x.joined = c.last()
		}
		x.role = q.Role
	})
	return nil
}

func (w *world) rename(by string, q *wire.Rename) reasons {
	var no reasons
	no.when(q.Title == "" || chars(q.Title) > 200, parley.BadRequest)
	c, m := w.place(by, q.Conversation)
	if m == nil {
		return append(no, parley.NotMember)
	}
	no.when(c.isDirect(), parley.NotAllowed)
	no = append(no, c.against(by, "describe")...)
	no.when(c.isFollower(by), parley.NotMember)
	if len(no) > 0 || c.title == q.Title {
		return no
	}
	c.title = q.Title
	w.tell(c, by, &wire.Event{Type: wire.EventType_EVENT_RENAMED, Title: q.Title})
	return nil
}

// setTimer is what whoever may rename a group may, and both in a direct conversation.
func (w *world) setTimer(by string, q *wire.Describe) reasons {
	var no reasons
	no.when(*q.Timer != 0 && (*q.Timer < 3600 || *q.Timer > 366*24*3600), parley.BadRequest)
	c, m := w.place(by, q.Conversation)
	if m == nil {
		return append(no, parley.NotMember)
	}
	no = append(no, c.against(by, "set_timer")...)
	no.when(w.blocks(by, c), parley.NotAllowed)
	no.when(c.isFollower(by), parley.NotMember)
	no.when(w.refused(by, c), parley.Blocked)
	if len(no) == 0 && *q.Timer != c.timer {
		c.timer = *q.Timer
		w.tell(c, by, &wire.Event{Type: wire.EventType_EVENT_TIMER, Timer: c.timer})
	}
	return no
}

// describe changes each by itself: if one is refused, those before it hold.
func (w *world) describe(by string, q *wire.Describe) reasons {
	if q.Timer != nil {
		return w.setTimer(by, q)
	}
	if q.Metadata != nil {
		return w.setMetadata(by, q)
	}
	if q.Description == nil && q.Picture == nil && q.Policy == nil {
		return nil
	}
	var no reasons
	no.when(chars(q.GetDescription()) > 2000 || len(q.GetPicture()) > 512, parley.BadRequest)
	c, m := w.place(by, q.Conversation)
	if m == nil {
		return append(no, parley.NotMember)
	}
	no.when(c.isDirect() && (by != backend || q.GetDescription()+q.GetPicture() != "" || q.Policy != nil), parley.NotAllowed)
	if q.Description != nil || q.Picture != nil {
		no = append(no, c.against(by, "describe")...)
	}
	no.when(c.isFollower(by), parley.NotMember)
	if len(no) > 0 {
		return no
	}
	if q.Description != nil && *q.Description != c.description {
		c.description = *q.Description
		w.tell(c, by, &wire.Event{Type: wire.EventType_EVENT_DESCRIBED})
	}
	if q.Picture != nil && *q.Picture != c.picture {
		c.picture = *q.Picture
		w.tell(c, by, &wire.Event{Type: wire.EventType_EVENT_DESCRIBED})
	}
	if q.Policy == nil {
		return nil
	}
	no.when(c.isChannel(), parley.NotAllowed)
	no = append(no, c.against(by, "set_policy")...)
	no.when(q.Policy.OpenHistory && by != backend && !c.mayShare(m), parley.NotAllowed)
	if len(no) > 0 || proto.Equal(q.Policy, c.policy) {
		return no
	}
	c.policy = q.Policy
	told := q.Policy
	if proto.Size(told) == 0 {
		told = nil // there is nothing to say
	}
	w.tell(c, by, &wire.Event{Type: wire.EventType_EVENT_POLICY, Policy: told})
	return nil
}

func (w *world) invite(by string, q *wire.Invite, got *wire.ServerMessage) *wire.ServerMessage {
	c, m := w.place(by, q.Conversation)
	if m == nil {
		return w.answer(reasons{parley.NotMember})
	}
	var no reasons
	no.when(c.isDirect(), parley.NotAllowed)
	no = append(no, c.against(by, "invite")...)
	no.when(c.isFollower(by), parley.NotMember)
	no.when(len(c.invites) == 16, parley.GroupFull)
	if len(no) > 0 {
		return w.answer(no)
	}
	i := &wire.InviteCode{Expires: q.Expires, Left: q.Uses, By: by}
	if made := got.GetInvites().GetInvites(); len(made) == 1 {
		i.Code = made[0].Code
		w.codes[i.Code] = c
	}
	c.invites = append(c.invites, i)
	return &wire.ServerMessage{Invites: &wire.Invites{Invites: []*wire.InviteCode{i}}}
}

// invited is where a code leads to, nil if it is of no use.
func (w *world) invited(code string) (*conversation, *wire.InviteCode) {
	for _, c := range w.conversations {
		for _, i := range c.invites {
			if i.Code == code && !c.abandoned && (c.count() > 0 || c.backendOwned) {
				return c, i
			}
		}
	}
	return nil, nil
}

// takeBack ends an invitation, which may have ended before.
func (w *world) takeBack(by string, q *wire.TakeBackInvite) reasons {
	c := w.codes[q.Code]
	if c == nil {
		return reasons{parley.BadInvite}
	}
	var no reasons
	no.when(!c.has(by) || c.isFollower(by), parley.NotMember)
	if c.has(by) && !c.seesInvites(c.members[by]) {
		no = append(no, c.against(by, "invite")...)
	}
	if len(no) == 0 {
		c.invites = slices.DeleteFunc(c.invites, func(i *wire.InviteCode) bool { return i.Code == q.Code })
	}
	return no
}

// end takes an invitation away.
func (c *conversation) end(i *wire.InviteCode) {
	c.invites = slices.DeleteFunc(c.invites, func(x *wire.InviteCode) bool { return x == i })
}

func (w *world) join(by string, q *wire.Join) *wire.ServerMessage {
	if c := w.codes[q.Code]; c != nil && c.has(by) { // whatever has become of the code
		return w.described(c, by)
	}
	c, i := w.invited(q.Code)
	if c == nil {
		return w.answer(reasons{parley.BadInvite})
	}
	var no reasons
	no.when(c.frozenByBackend, parley.Frozen)
	no.when(c.isBanned(by), parley.NotAllowed)
	no.when(!c.isChannel() && c.count() == w.limits.GroupMax, parley.GroupFull)
	if len(no) > 0 {
		return w.answer(no)
	}
	if !c.isChannel() {
		w.tell(c, by, &wire.Event{Type: wire.EventType_EVENT_JOINED})
	}
	c.enter(by, wire.Role_ROLE_MEMBER)
	w.takePart(c, by)
	if i.Left == 1 {
		c.end(i)
	} else if i.Left > 1 {
		i.Left--
	}
	return w.described(c, by)
}

// block has the user take nothing of another one any more.
func (w *world) block(by string, q *wire.Block, got *wire.ServerMessage) *wire.ServerMessage {
	var no reasons
	no.when(q.User == by, parley.BadRequest)
	no.when(!w.known(q.User), parley.UnknownUser)
	if len(no) > 0 {
		return w.answer(no)
	}
	c := w.direct(by, q.User, got)
	m := c.members[by]
	switch blocked := w.users[by].blocks[q.User]; {
	case !q.Off && !blocked:
		w.users[by].blocks[q.User] = true
		m.mine[len(m.mine)-1].to = c.last()
		m.markedUnread, m.annotated = false, c.annotated
		c.readThreads(by, open)
	case q.Off && blocked:
		delete(w.users[by].blocks, q.User)
		m.read, m.delivered, c.untold = c.last(), c.last(), true
		m.mine = append(m.mine, span{c.last() + 1, open})
	}
	return w.described(c, by)
}
