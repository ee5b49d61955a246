package rules

import (
	"slices"

	"github.com/parleychat/parley"
)

// From Version7, only the backend can keep a member from leaving. Older rows do not record who set their rule,
// so a member overrules it by blocking an owner or admin. Apply cannot read blocks: the proposer checks them.

// AppendAfterBlock ends the remove command of a user who leaves and has blocked one of Conversation.Keepers.
// An erasure also uses it, from Version8 as the backend, to leave a room without an owner.
func AppendAfterBlock(body []byte) []byte { return append(slices.Clip(body), 1) }

// afterBlock reads what AppendAfterBlock wrote, if that is all that is left.
func (d *Decoder) afterBlock() bool { return len(d.Rest) == 1 && d.Rest[0] == 1 && d.U8() == 1 }

// Keepers returns the users who may be the reason why a member or follower cannot leave: the owners and admins, and in
// a channel also the former ones, who can have left it to this user. It returns nil if no block would change anything.
func (c Conversation) Keepers(u parley.UserID) (users []parley.UserID) {
	if c.Kind() == parley.Direct || !c.keeps(u, false) || c.keeps(u, true) {
		return nil
	}
	for i := range c.Members() {
		if m := c.Place(i); m.Role() >= parley.RoleAdmin || c.Kind() == parley.Channel {
			users = append(users, m.User())
		}
	}
	return users
}

func (c Conversation) keeps(u parley.UserID, afterBlock bool) bool {
	return c.forbidsLeaving(u, afterBlock) || (c.needs(u) && !afterBlock)
}

// forbidsLeaving reports whether the permissions keep a member or follower in a group or channel.
func (c Conversation) forbidsLeaving(u parley.UserID, afterBlock bool) bool {
	role := parley.RoleMember
	if m := c.Member(u); !m.None() {
		role = m.Role()
	}
	return role < c.least(parley.MayLeave) && (!afterBlock || c.controlFlag(controlLocked|controlLeaveByBackend))
}

// withBackendLeave returns the row with the record that the backend has restricted leaving, if its change did that.
func (c Conversation) withBackendLeave(x ControlChange) Conversation {
	for pair := range slices.Chunk(fields(x).get(changePermissions), 2) {
		if parley.Permission(pair[0]) == parley.MayLeave && c.Controls().Permissions[parley.MayLeave] > parley.RoleMember {
			b := slices.Clone(c.fields().get(fieldControls))
			b[0] |= controlLeaveByBackend
			return c.withField(fieldControls, b)
		}
	}
	return c
}
