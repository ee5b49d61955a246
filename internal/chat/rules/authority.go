package rules

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// nobody is a role that none has.
const nobody = parley.RoleNobody

// authority is all that roles decide: the least role for each operation, by the kind
// of conversation. A policy may set another one for groups.
var authority = [...]struct {
	direct, group, channel parley.Role

	policy parley.Policy
	under  parley.Role // the least role where the group has the policy
}{
	parley.MaySend:          {parley.RoleMember, parley.RoleMember, parley.RoleAdmin, parley.AdminsSend, parley.RoleAdmin},
	parley.MayReact:         {direct: parley.RoleMember, group: parley.RoleMember, channel: parley.RoleMember},
	parley.MayDeleteAny:     {direct: nobody, group: parley.RoleAdmin, channel: parley.RoleAdmin},
	parley.MayAddMembers:    {nobody, parley.RoleAdmin, parley.RoleAdmin, parley.MembersAdd, parley.RoleMember},
	parley.MayInvite:        {nobody, parley.RoleAdmin, parley.RoleAdmin, parley.MembersAdd, parley.RoleMember},
	parley.MayRemoveMembers: {direct: nobody, group: parley.RoleAdmin, channel: parley.RoleAdmin},
	parley.MaySetRoles:      {direct: nobody, group: parley.RoleOwner, channel: parley.RoleOwner},
	parley.MayDescribe:      {nobody, parley.RoleAdmin, parley.RoleAdmin, parley.MembersEdit, parley.RoleMember},
	parley.MaySetPolicy:     {direct: nobody, group: parley.RoleAdmin, channel: nobody},
	parley.MaySetTimer:      {parley.RoleMember, parley.RoleAdmin, parley.RoleAdmin, parley.MembersEdit, parley.RoleMember},

	parley.MaySetMetadata:     {nobody, parley.RoleAdmin, parley.RoleAdmin, parley.MembersEdit, parley.RoleMember},
	parley.MayRead:            {direct: parley.RoleMember, group: parley.RoleMember, channel: parley.RoleMember},
	parley.MayAttach:          {direct: parley.RoleMember, group: parley.RoleMember, channel: parley.RoleAdmin},
	parley.MayEdit:            {direct: parley.RoleMember, group: parley.RoleMember, channel: parley.RoleAdmin},
	parley.MayDelete:          {direct: parley.RoleMember, group: parley.RoleMember, channel: parley.RoleAdmin},
	parley.MayMentionEveryone: {direct: nobody, group: parley.RoleAdmin, channel: nobody},
	parley.MayLeave:           {direct: nobody, group: parley.RoleMember, channel: parley.RoleMember},
	parley.MayFreeze:          {direct: nobody, group: parley.RoleAdmin, channel: parley.RoleAdmin},
	parley.MaySilence:         {direct: nobody, group: parley.RoleAdmin, channel: parley.RoleAdmin},
	parley.MaySetSlowMode:     {direct: nobody, group: parley.RoleAdmin, channel: parley.RoleAdmin},
	parley.MaySetPermissions:  {direct: nobody, group: parley.RoleOwner, channel: parley.RoleOwner},
	parley.MayPin:             {direct: parley.RoleMember, channel: parley.RoleAdmin}, // see least
	parley.MayThread:          {direct: parley.RoleMember, group: parley.RoleMember, channel: parley.RoleAdmin},
	parley.MayPoll:            {direct: parley.RoleMember, group: parley.RoleMember, channel: parley.RoleAdmin},
	parley.MayCall:            {direct: parley.RoleMember, group: parley.RoleMember, channel: nobody}, // see least
}

// least is the least role for an operation.
func (c Conversation) least(o parley.Permission) parley.Role {
	if b := c.fields().get(fieldControls); b != nil && b[atOverrides+o] != 0 {
		return parley.Role(b[atOverrides+o])
	}
	if o == parley.MayPin && c.Kind() != parley.Direct {
		return c.least(parley.MayDescribe)
	}
	if o == parley.MayCall && (c.BackendOwned() || c.controlFlag(controlLocked)) { // no hook can moderate a call
		return nobody
	}
	rule := &authority[o]
	switch c.Kind() {
	case parley.Direct:
		return rule.direct
	case parley.Channel:
		return rule.channel
	}
	if c.Policy()&rule.policy != 0 {
		return rule.under
	}
	return rule.group
}

// May reports whether a member's role allows it. Refusal also checks for a freeze and a silence.
func (m Member) May(o parley.Permission) bool { return m.rank() >= m.Row.least(o) }

// rank is the role of an actor. The backend, which has no place, is above all roles.
func (m Member) rank() parley.Role {
	if m.None() {
		return nobody
	}
	return m.Role()
}

// actorIn finds the conversation of a command and its actor. The zero actor is the backend,
// for which it returns the row without a place.
func actorIn(
	tx *engine.Tx, c *engine.Command, id parley.ConversationID, actor parley.UserID,
) (at *engine.Conversation, by Member, ok bool) {
	if actor.IsZero() && enabled(tx, Version2) {
		at, by.Row = conversationIn(tx, c, id)
		return at, by, at != nil
	}
	at, by = conversationOf(tx, c, id, actor)
	return at, by, !by.None()
}

// Sends reports whether a message of a member would be taken.
func (m Member) Sends() bool { return m.May(parley.MaySend) && !m.Flag(FlagBlocks) && !m.Row.Closed() }

// authorized finds the conversation of a command and its actor, if he may do it and the
// conversation can count another change. A stranger is told parley.NotMember, also
// where there is no conversation.
func authorized(
	tx *engine.Tx, c *engine.Command, id parley.ConversationID, actor parley.UserID, o parley.Permission,
) (*engine.Conversation, Member, parley.Code) {
	at, by, ok := actorIn(tx, c, id, actor)
	switch {
	case !ok:
		return nil, Member{}, parley.NotMember
	case by.Row.Full(),
		by.Row.Kind() == parley.Direct && o != parley.MaySetTimer && o != parley.MayDescribe && o != parley.MaySetMetadata:
		return nil, Member{}, parley.NotAllowed
	}
	return at, by, by.Refusal(o, tx.Time())
}

// onlyOwner reports whether a member is an owner and nobody else is.
func (m Member) onlyOwner() bool {
	for i := range m.Row.Members() {
		if o := m.Row.Place(i); o.Role() == parley.RoleOwner && o.At != m.At {
			return false
		}
	}
	return m.Role() == parley.RoleOwner && !m.Row.BackendOwned()
}

// needs reports whether a channel would be left with followers but no owner without this
// user. An admin would inherit it, but a follower never does so unasked.
func (c Conversation) needs(u parley.UserID) bool {
	return c.Followers() > 0 && c.Present() == 1 && !c.Member(u).None() && !c.BackendOwned()
}
