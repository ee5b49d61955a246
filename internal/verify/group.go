package verify

import (
	"slices"

	"github.com/parleychat/parley"
)

// intervalsMax bounds how often a user may come back.
const intervalsMax = 200

// join makes a user a member from the message at seq on. He has read what was there
// before, and sees it where the policy says so.
func (conv *Conversation) join(u parley.UserID, r parley.Role, seq parley.Seq) {
	who := conv.Members[u]
	if who == nil {
		who = conv.streamsOf(u)
		conv.Members[u] = who
		delete(conv.writers, u)
	}
	who.Role = r
	if conv.Policy&parley.OpenHistory != 0 {
		who.Belongs = []parley.SeqRange{{From: 1}}
	} else {
		who.Belongs = append(who.Belongs, parley.SeqRange{From: max(seq, 1)})
	}
	who.Delivered, who.Read = max(who.Delivered, seq), max(who.Read, seq)
	who.Unread, who.Archived, who.Pinned = false, false, false
	who.TookPart, who.partUnknown, who.Erased = false, false, false
}

// date records when a member who reads all of the history has joined.
func (conv *Conversation) date(c *Command, u parley.UserID, seq parley.Seq) {
	if c.shared || c.dated && conv.Policy&parley.OpenHistory != 0 {
		conv.Members[u].Belongs = []parley.SeqRange{{From: 1, To: seq - 1}, {From: seq}}
	}
}

func (b *Create) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	controls, valid := b.controls.applyTo(parley.Controls{}, b.Kind, m.allows(c, rules7))
	valid = valid && (!b.controls.setsLimits() || m.allows(c, rules8))
	owned := b.Actor.IsZero() && b.Backend && m.allows(c, rules6)
	switch channel := b.Conversation.IsChannel(); {
	case slices.Contains(b.Users, b.Actor),
		!valid, b.controls != nil && !m.allows(c, rules6),
		b.Actor.IsZero() && m.enforces(c, rules6) && (!b.Backend || b.Kind == parley.Direct),
		b.Kind < parley.Direct || b.Kind > parley.Channel,
		b.Kind == parley.Direct && (len(b.Users) != 1 || b.Conversation != parley.DirectConversation(c.Tenant, b.Actor, b.Users[0])),
		b.Kind == parley.Group && channel,
		len(b.Title) > m.textMax(c, 200), len(b.Metadata) > metadataMax, len(b.ExternalID) > externalIDMax,
		b.extended() && !m.allows(c, rules2),
		b.OpenHistory && (b.Kind != parley.Group || !m.allows(c, rules5)),
		b.Kind == parley.Direct && b.ExternalID != "", b.Kind != parley.Direct && b.Dormant,
		b.Kind == parley.Channel && (!channel || len(b.Users) > 0):
		return 0, parley.BadRequest
	}
	if _, gone := m.tombstones[b.Conversation]; gone {
		return 0, parley.AlreadyExists
	}
	if conv := m.Conversations[b.Conversation]; conv != nil {
		if b.Kind != parley.Direct {
			return 0, parley.AlreadyExists
		}
		if m.allows(c, rules2) {
			dormant := conv.Dormant
			if m.restart(c, conv, b); dormant && !conv.Dormant {
				conv.Controls = controls
			}
		}
		return 0, parley.OK
	}
	if most := int(m.obeyed(c.Partition).GroupMax); len(b.Users) > most || len(b.Users) == most && !owned {
		return 0, parley.GroupFull
	}
	conv := &Conversation{
		Tenant: c.Tenant, Kind: b.Kind, Metadata: b.Metadata, ExternalID: b.ExternalID, created: c.Time, Controls: controls, BackendOwned: owned,
		Members: make(map[parley.UserID]*Member), own: make(map[parley.UserID][]parley.Seq), mentions: make(map[parley.UserID][]parley.Seq), erased: make(map[parley.Seq]bool),
		Amendments: make(map[parley.Seq]*Amendment), edits: make(map[parley.Seq]parley.Seq),
	}
	m.Conversations[b.Conversation] = conv
	if b.Kind == parley.Direct {
		conv.join(b.Actor, parley.RoleMember, 0)
		conv.join(b.Users[0], parley.RoleMember, 0)
		m.created(c, conv, b)
		return 0, parley.OK
	}
	if b.Kind == parley.Channel {
		conv.Policy, conv.Followers = parley.OpenHistory, make(map[parley.UserID]*Follower)
	}
	if b.OpenHistory {
		conv.Policy = parley.OpenHistory
	}
	conv.Title = b.Title
	m.noteLeaveRule(c, conv, b.controls, true)
	seq := conv.system(c, b.Actor)
	if !owned {
		conv.join(b.Actor, parley.RoleOwner, seq)
	}
	for _, u := range b.Users {
		if conv.Members[u] == nil {
			conv.join(u, parley.RoleMember, seq)
		}
	}
	m.created(c, conv, b)
	return seq, parley.OK
}

func (b *Add) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, by, code := m.authorized(c, b.Conversation, b.Actor, parley.MayAddMembers)
	switch {
	case len(b.Users) == 0, c.dated && !m.allows(c, rules5):
		return 0, parley.BadRequest
	case code != parley.OK:
		return 0, code
	case conv.Kind == parley.Channel:
		return 0, parley.BadRequest
	case c.shared && !conv.mayShare(by):
		return 0, parley.NotAllowed
	}
	fresh, code := m.room(c, conv, b.Users)
	if code != parley.OK || len(fresh) == 0 {
		return 0, code
	}
	for u := range fresh {
		if conv.isBanned(u, c.Time) {
			return 0, parley.NotAllowed
		}
	}
	seq := conv.system(c, b.Actor)
	m.membersChanged(conv)
	for u := range fresh {
		conv.join(u, parley.RoleMember, seq)
		conv.date(c, u, seq)
		conv.Members[u].TookPart = by.isBackend()
	}
	if by.isBackend() {
		conv.handOver()
	}
	return seq, parley.OK
}

// mayShare reports whether an actor may give new members the earlier messages.
func (conv *Conversation) mayShare(by *Member) bool {
	if by.isBackend() || conv.Policy&parley.OpenHistory != 0 {
		return true
	}
	for i := 1; i < len(by.Belongs); i++ {
		if by.Belongs[i].From != by.Belongs[i-1].To+1 {
			return false
		}
	}
	return by.Role >= parley.RoleAdmin && by.Belongs[0].From == 1
}

// room finds those of some users who are no members, if there is room for them.
func (m *Model) room(c *Command, conv *Conversation, users []parley.UserID) (fresh map[parley.UserID]bool, code parley.Code) {
	fresh = make(map[parley.UserID]bool)
	for _, u := range users {
		who := conv.Members[u]
		if who != nil && who.Role != 0 {
			continue
		}
		if who != nil && len(who.Belongs) >= intervalsMax {
			return nil, parley.NotAllowed
		}
		fresh[u] = true
	}
	if len(fresh) > 0 && (conv.size()+len(fresh) > int(m.obeyed(c.Partition).GroupMax) || conv.places(fresh) > 10_000) {
		return nil, parley.GroupFull
	}
	return fresh, parley.OK
}

// places counts those who have a place, now or since before, with some more.
func (conv *Conversation) places(more map[parley.UserID]bool) int {
	n := len(conv.Members)
	for u := range more {
		if conv.Members[u] == nil {
			n++
		}
	}
	return n
}

func (conv *Conversation) size() int {
	n := 0
	for _, who := range conv.Members {
		if who.Role != 0 {
			n++
		}
	}
	return n
}

func (b *Remove) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	byBackend := b.Actor.IsZero() && m.allows(c, rules8)
	if c.afterBlock && !byBackend && (b.Actor != b.Member || !m.allows(c, rules7)) {
		return 0, parley.BadRequest
	}
	if conv := m.of(c, b.Conversation); conv != nil && conv.Kind == parley.Channel && conv.member(b.Member) == nil {
		return 0, m.unfollow(c, conv, b)
	}
	conv, by := m.actor(c, b.Conversation, b.Actor)
	if conv == nil {
		return 0, parley.NotMember
	}
	if conv.Kind == parley.Direct {
		return 0, parley.NotAllowed
	}
	gone := conv.member(b.Member)
	if gone == nil {
		return 0, parley.NotMember
	}
	needed := parley.MayRemoveMembers
	if b.Actor == b.Member {
		needed = parley.MayLeave
	}
	if code := m.refusal(c, conv, b.Actor, needed); code != parley.OK && !conv.waivesLeaveRule(c) {
		return 0, code
	}
	if b.Actor != b.Member && gone.Role >= by.Role || m.enforces(c, rules2) && conv.needs(b.Member) && !c.afterBlock {
		return 0, parley.NotAllowed
	}
	seq := conv.system(c, b.Actor)
	conv.end(gone, seq)
	m.membersChanged(conv)
	return seq, parley.OK
}

// end ends a membership with the message at seq.
func (conv *Conversation) end(gone *Member, seq parley.Seq) {
	owned := gone.Role == parley.RoleOwner
	gone.Role, gone.unreadReplies = 0, nil
	gone.Belongs[len(gone.Belongs)-1].To = seq
	if owned {
		conv.handOver()
	}
}

// handOver gives an ownerless group to the member of the highest role, among
// those to the one there longest, among those to the lowest id.
func (conv *Conversation) handOver() {
	var users []parley.UserID
	for u, who := range conv.Members {
		if who.Role == parley.RoleOwner {
			return
		}
		if who.Role != 0 {
			users = append(users, u)
		}
	}
	if len(users) == 0 || conv.BackendOwned {
		return
	}
	slices.SortFunc(users, func(a, b parley.UserID) int {
		x, y := conv.Members[a], conv.Members[b]
		if x.Role != y.Role {
			return int(y.Role) - int(x.Role)
		}
		if d := int(x.Belongs[len(x.Belongs)-1].From) - int(y.Belongs[len(y.Belongs)-1].From); d != 0 {
			return d
		}
		return slices.Compare(a[:], b[:])
	})
	conv.Members[users[0]].Role = parley.RoleOwner
}

func (b *Role) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if b.Role < parley.RoleMember || b.Role > parley.RoleOwner || c.dated && !m.allows(c, rules5) {
		return 0, parley.BadRequest
	}
	conv, _, code := m.authorized(c, b.Conversation, b.Actor, parley.MaySetRoles)
	if conv == nil {
		return 0, code
	}
	target := conv.member(b.Member)
	switch {
	case target == nil && conv.Kind != parley.Channel:
		return 0, parley.NotMember
	case code != parley.OK:
		return 0, code
	case m.enforces(c, rules2) && b.Role != parley.RoleOwner && conv.onlyOwner(target):
		return 0, parley.NotAllowed
	case conv.Kind == parley.Channel:
		return m.staff(c, conv, b)
	case target.Role == b.Role:
		return 0, parley.OK
	}
	target.Role = b.Role
	conv.handOver()
	return conv.system(c, b.Actor), parley.OK
}

func (b *Rename) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	return m.inform(c, b.Conversation, b.Actor, func(conv *Conversation) *string { return &conv.Title }, b.Title, m.textMax(c, 200))
}

func (b *Describe) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	switch b.What {
	case 1:
		return m.inform(c, b.Conversation, b.Actor, func(conv *Conversation) *string { return &conv.Description }, b.Text, m.textMax(c, 2000))
	case 2:
		return m.inform(c, b.Conversation, b.Actor, func(conv *Conversation) *string { return &conv.Picture }, b.Text, 512)
	case 3:
		if m.allows(c, rules2) {
			return m.inform(c, b.Conversation, b.Actor, func(conv *Conversation) *string { return &conv.Metadata }, b.Text, metadataMax)
		}
	}
	return 0, parley.BadRequest
}

// inform changes one of the texts of a group or channel.
func (m *Model) inform(c *Command, id parley.ConversationID, actor parley.UserID, which func(*Conversation) *string, text string, most int) (parley.Seq, parley.Code) {
	needed := parley.MayDescribe
	if b, ok := c.Body.(*Describe); ok && b.What == 3 {
		needed = parley.MaySetMetadata
	}
	conv, _, code := m.authorized(c, id, actor, needed)
	switch {
	case code != parley.OK:
		return 0, code
	case len(text) > most:
		return 0, parley.BadRequest
	case conv.Kind == parley.Direct && which(conv) != &conv.Metadata && text != "":
		return 0, parley.NotAllowed
	case *which(conv) == text && (!m.past || !conv.metadataUnknown || which(conv) != &conv.Metadata):
		return 0, parley.OK
	}
	*which(conv), conv.withheldFrom = text, parley.UserID{} // only a direct conversation has it, and only its metadata changes
	return conv.system(c, actor), parley.OK
}

func (b *Govern) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, by, code := m.authorized(c, b.Conversation, b.Actor, parley.MaySetPolicy)
	switch {
	case b.Policy > 15:
		return 0, parley.BadRequest
	case code != parley.OK:
		return 0, code
	case conv.Kind != parley.Group,
		m.enforces(c, rules6) && b.Policy&parley.OpenHistory != 0 && !conv.mayShare(by):
		return 0, parley.NotAllowed
	case conv.Policy == b.Policy:
		return 0, parley.OK
	}
	conv.Policy = b.Policy
	return conv.system(c, b.Actor), parley.OK
}

// Invitation is a code by which strangers join.
type Invitation struct {
	Code    [16]byte
	Expires int64  // 0: never
	Left    uint32 // how many may still come by it; 0: any number
	By      parley.UserID
}

func (i *Invitation) over(now int64) bool { return i.Expires != 0 && now >= i.Expires }

// invitation is the place of a code that is not over, -1 if there is none.
func (conv *Conversation) invitation(code [16]byte, now int64) int {
	return slices.IndexFunc(conv.Invitations, func(i Invitation) bool { return i.Code == code && !i.over(now) })
}

func (b *Invite) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, _, code := m.authorized(c, b.Conversation, b.Actor, parley.MayInvite)
	switch {
	case b.Expires < 0 || b.over(c.Time) || b.Code == [16]byte{}:
		return 0, parley.BadRequest
	case code != parley.OK:
		return 0, code
	case conv.invitation(b.Code, c.Time) >= 0:
		return 0, parley.OK
	}
	list := slices.DeleteFunc(slices.Clone(conv.Invitations), func(i Invitation) bool { return i.over(c.Time) })
	if len(list) == 16 {
		return 0, parley.GroupFull
	}
	i := b.Invitation
	i.By = b.Actor
	conv.Invitations = append(list, i)
	return 0, parley.OK
}

func (b *Uninvite) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, by, code := m.authorized(c, b.Conversation, b.Actor, parley.MayInvite)
	if conv == nil || by.Role < min(parley.RoleAdmin, m.least(c, conv, parley.MayInvite)) {
		return 0, code
	}
	if i := conv.invitation(b.Code, c.Time); i >= 0 {
		conv.Invitations = slices.Delete(conv.Invitations, i, i+1)
	}
	return 0, parley.OK
}

func (b *Join) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if c.dated && !m.allows(c, rules5) {
		return 0, parley.BadRequest
	}
	conv := m.of(c, b.Conversation)
	if conv == nil {
		return 0, parley.BadInvite
	}
	at := conv.invitation(b.Code, c.Time)
	switch {
	case conv.member(b.User) != nil, conv.Kind == parley.Channel && conv.follows(b.User):
		return 0, parley.OK
	case at < 0 && !m.past && (b.Code != [16]byte{} || !conv.Controls.Public), m.enforces(c, rules2) && conv.size() == 0 && !conv.BackendOwned:
		return 0, parley.BadInvite
	case conv.Controls.FrozenByBackend:
		return 0, parley.Frozen
	case conv.isBanned(b.User, c.Time):
		return 0, parley.NotAllowed
	case conv.Kind == parley.Channel:
		conv.use(at)
		m.beginFollowing(c, conv, b.User)
		return 0, parley.OK
	}
	if _, code := m.room(c, conv, []parley.UserID{b.User}); code != parley.OK {
		return 0, code
	}
	conv.use(at)
	seq := conv.system(c, b.User)
	conv.join(b.User, parley.RoleMember, seq)
	conv.date(c, b.User, seq)
	m.membersChanged(conv)
	m.takePart(c, conv.Members[b.User])
	return seq, parley.OK
}

// use has one fewer come by an invitation.
func (conv *Conversation) use(at int) {
	if at < 0 || conv.Invitations[at].Left == 0 {
		return
	}
	if conv.Invitations[at].Left--; conv.Invitations[at].Left == 0 {
		conv.Invitations = slices.Delete(conv.Invitations, at, at+1)
	}
}
