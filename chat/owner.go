package chat

import "github.com/parleychat/parley"

// onlyOwner reports whether a member is an owner and nobody else is.
func (m member) onlyOwner() bool {
	for i := range m.row.members() {
		if o := m.row.place(i); o.role() == parley.RoleOwner && o.at != m.at {
			return false
		}
	}
	return m.role() == parley.RoleOwner
}

// needs reports whether a channel would be left with followers but no owner without this
// user. An admin would inherit it, but a follower never does so unasked.
func (c conversation) needs(u parley.UserID) bool {
	return c.followers() > 0 && c.present() == 1 && !c.member(u).none()
}
