package verify

import "github.com/parleychat/parley"

// This file decides who may do what, by docs/internals/format/fields.md#permissions.

// defaultRole is the least role for a permission that has no override.
func defaultRole(kind parley.ConversationKind, policy parley.Policy, p parley.Permission) parley.Role {
	const member, admin, owner, nobody = parley.RoleMember, parley.RoleAdmin, parley.RoleOwner, parley.RoleNobody
	direct, group, channel, opens := nobody, admin, admin, parley.Policy(0)
	switch p {
	case parley.MayRead, parley.MayReact:
		return member
	case parley.MaySend, parley.MayAttach, parley.MayEdit, parley.MayDelete, parley.MayThread, parley.MayPoll:
		direct = member
		if p != parley.MaySend || policy&parley.AdminsSend == 0 {
			group = member
		}
	case parley.MayAddMembers, parley.MayInvite:
		opens = parley.MembersAdd
	case parley.MayDescribe, parley.MaySetMetadata:
		opens = parley.MembersEdit
	case parley.MaySetTimer, parley.MayPin:
		direct, opens = member, parley.MembersEdit
	case parley.MayCall:
		direct, group, channel = member, member, nobody
	case parley.MayLeave:
		group, channel = member, member
	case parley.MayMentionEveryone, parley.MaySetPolicy:
		channel = nobody
	case parley.MaySetRoles, parley.MaySetPermissions:
		group, channel = owner, owner
	default:
	}
	switch {
	case kind == parley.Direct:
		return direct
	case kind == parley.Channel:
		return channel
	case policy&opens != 0:
		return member
	}
	return group
}

func canOverride(kind parley.ConversationKind, p parley.Permission, role parley.Role) bool {
	return ((p >= parley.MaySend && p <= parley.MayLeave) || (p >= parley.MayPin && p <= parley.MayCall)) && role <= parley.RoleNobody &&
		(role == 0 || kind == parley.Group || role >= defaultRole(kind, 0, p) || givesFollowers(kind, p, role))
}

// least is the least role for a permission. Segments do not store changes of overrides, so for
// their messages it is the lowest one that the conversation can have had.
func (m *Model) least(c *Command, conv *Conversation, p parley.Permission) parley.Role {
	switch override := conv.Controls.Permissions[p]; {
	case m.past && m.allows(c, rules6) && canOverride(conv.Kind, p, parley.RoleMember):
		return parley.RoleMember
	case !m.past && override != 0:
		return override
	case p == parley.MayCall && (conv.BackendOwned || conv.Controls.Locked):
		return parley.RoleNobody
	case p == parley.MayPin && conv.Kind != parley.Direct:
		return m.least(c, conv, parley.MayDescribe)
	}
	return defaultRole(conv.Kind, conv.Policy, p)
}

// restriction is the refusal that a freeze, a silence, the lock or a late join causes. Segments store only the first.
func (m *Model) restriction(c *Command, conv *Conversation, u parley.UserID, p parley.Permission) parley.Code {
	switch x := &conv.Controls; {
	case u.IsZero() || p == parley.MayLeave || p == parley.MayRead:
	case x.FrozenByBackend, x.Frozen && (p <= parley.MayMentionEveryone || p == parley.MayPin || p == parley.MayCall):
		return parley.Frozen
	case m.past:
	case conv.silencedUntil(u, c.Time) != 0:
		return parley.Silenced
	case x.Locked && (p == parley.MaySetPolicy || p == parley.MaySetSlowMode || p == parley.MaySetPermissions),
		p <= parley.MayEdit && conv.isNewcomer(u):
		return parley.NotAllowed
	}
	return parley.OK
}

// refusal returns OK if a member, a follower or the backend has a permission.
func (m *Model) refusal(c *Command, conv *Conversation, u parley.UserID, p parley.Permission) parley.Code {
	role := parley.RoleMember
	if u.IsZero() && m.allows(c, rules2) {
		role = roleBackend
	} else if who := conv.member(u); who != nil {
		role = who.Role
	}
	code := m.restriction(c, conv, u, p)
	needsSend := p == parley.MayEdit || p == parley.MayCall
	if code == parley.OK && (role < m.least(c, conv, p) || (needsSend && role < m.least(c, conv, parley.MaySend))) {
		return parley.NotAllowed
	}
	return code
}

// authorized is actor with refusal. The conversation is nil if the actor is a stranger, or if the command does not fit its kind.
func (m *Model) authorized(
	c *Command, id parley.ConversationID, u parley.UserID, p parley.Permission,
) (*Conversation, *Member, parley.Code) {
	conv, by := m.actor(c, id, u)
	switch {
	case conv == nil:
		return nil, nil, parley.NotMember
	case conv.Kind == parley.Direct && (p < parley.MayDescribe || p > parley.MaySetTimer):
		return nil, nil, parley.NotAllowed
	}
	return conv, by, m.refusal(c, conv, u, p)
}

// sendRefusal returns OK if the sender may add a new message.
func (m *Model) sendRefusal(c *Command, conv *Conversation, from *Member, b *Send) parley.Code {
	lacks := func(p parley.Permission) bool { return from.Role != 0 && from.Role < m.least(c, conv, p) }
	attaches := b.media || (b.Kind != parley.KindText && b.Kind != parley.KindCiphertext)
	switch code := m.restriction(c, conv, b.From, parley.MaySend); {
	case b.tagged.notice:
		return conv.noticeRefusal(b)
	case conv.Closed:
		return parley.UnknownUser
	case code != parley.OK && !b.Imported:
		return code
	case lacks(parley.MaySend), attaches && lacks(parley.MayAttach), b.tagged.everyone && lacks(parley.MayMentionEveryone),
		b.reply.root != 0 && lacks(parley.MayThread), b.tagged.poll && lacks(parley.MayPoll), from.Blocked && !m.past:
		return parley.NotAllowed
	case m.obeyed(c.Partition).RefuseBlocked && conv.isBlocked():
		return parley.Blocked
	}
	return parley.OK
}
