package chat

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// operation is what a member may do to a conversation or to others in it. What he does
// for himself alone, such as reading or muting, every member may.
type operation uint8

const (
	toSend    operation = iota // a message
	toReact                    // to a message
	toDelete                   // a message of another
	toAdd                      // members
	toInvite                   // strangers, by a code
	toRemove                   // members of a lower role
	toPromote                  // give roles
	toInform                   // title, description and picture
	toGovern                   // policies
	toTime                     // how long messages stay

	operations = iota
)

// nobody is a role that none has.
const nobody = parley.RoleOwner + 1

// authority is all that roles decide: the least role for each operation, by the kind
// of conversation. A policy may set another one for groups.
var authority = [operations]struct {
	direct, group, channel parley.Role

	policy parley.Policy
	under  parley.Role // the least role where the group has the policy
}{
	toSend:    {parley.RoleMember, parley.RoleMember, parley.RoleAdmin, parley.AdminsSend, parley.RoleAdmin},
	toReact:   {direct: parley.RoleMember, group: parley.RoleMember, channel: parley.RoleMember},
	toDelete:  {direct: nobody, group: parley.RoleAdmin, channel: parley.RoleAdmin},
	toAdd:     {nobody, parley.RoleAdmin, parley.RoleAdmin, parley.MembersAdd, parley.RoleMember},
	toInvite:  {nobody, parley.RoleAdmin, parley.RoleAdmin, parley.MembersAdd, parley.RoleMember},
	toRemove:  {direct: nobody, group: parley.RoleAdmin, channel: parley.RoleAdmin},
	toPromote: {direct: nobody, group: parley.RoleOwner, channel: parley.RoleOwner},
	toInform:  {nobody, parley.RoleAdmin, parley.RoleAdmin, parley.MembersEdit, parley.RoleMember},
	toGovern:  {direct: nobody, group: parley.RoleAdmin, channel: parley.RoleAdmin},
	toTime:    {parley.RoleMember, parley.RoleAdmin, parley.RoleAdmin, parley.MembersEdit, parley.RoleMember},
}

// least is the least role for an operation.
func (c conversation) least(o operation) parley.Role {
	rule := &authority[o]
	switch c.kind() {
	case parley.Direct:
		return rule.direct
	case parley.Channel:
		return rule.channel
	}
	if c.policy()&rule.policy != 0 {
		return rule.under
	}
	return rule.group
}

// may reports whether a member may do it.
func (m member) may(o operation) bool { return m.rank() >= m.row.least(o) }

// rank is the role of an actor. The backend, which has no place, is above all roles.
func (m member) rank() parley.Role {
	if m.none() {
		return nobody
	}
	return m.role()
}

// actorIn finds the conversation of a command and its actor. The zero actor is the backend,
// for which it returns the row without a place.
func actorIn(tx *engine.Tx, c *engine.Command, id parley.ConversationID, actor parley.UserID) (at *engine.Conversation, by member, ok bool) {
	if actor.IsZero() && enabled(tx, rules2) {
		at, by.row = conversationIn(tx, c, id)
		return at, by, at != nil
	}
	at, by = conversationOf(tx, c, id, actor)
	return at, by, !by.none()
}

// sends reports whether a message of a member would be taken.
func (m member) sends() bool { return m.may(toSend) && !m.flag(flagBlocks) && !m.row.closed() }

// authorized finds the conversation of a command and its actor, if he may do it and the
// conversation can count another change. A stranger is told parley.NotMember, also
// where there is no conversation.
func authorized(tx *engine.Tx, c *engine.Command, id parley.ConversationID, actor parley.UserID, o operation) (*engine.Conversation, member, parley.Code) {
	at, by, ok := actorIn(tx, c, id, actor)
	switch {
	case !ok:
		return nil, member{}, parley.NotMember
	case !by.may(o) || by.row.full() || by.row.kind() == parley.Direct && o != toTime && o != toInform:
		return nil, member{}, parley.NotAllowed
	}
	return at, by, parley.OK
}
