package rules

import "github.com/parleychat/parley"

// An add command that ends with sharedMark lets its users read the whole history, as if the group
// had open history. It is dated too; see dated.go.
const sharedMark = 2

// AppendShared completes the body of an add command in place of AppendDated. It needs Version5.
func AppendShared(b []byte) []byte { return append(b, sharedMark) }

// Shared reads what AppendShared wrote, if that is all that is left.
func (d *Decoder) Shared() bool {
	if len(d.Rest) != 1 || d.Rest[0] != sharedMark {
		return false
	}
	d.Rest = nil
	return true
}

// mayShare reports whether an actor may give new members the earlier messages.
func (m Member) mayShare() bool {
	if m.None() || m.Row.Policy()&parley.OpenHistory != 0 { // the backend, or they get them anyway
		return true
	}
	next := parley.Seq(1)
	for i := range m.intervals() {
		r := m.interval(i)
		if r.From > next {
			return false
		}
		next = r.To + 1
	}
	return m.Role() >= parley.RoleAdmin
}

// MaySetPolicy reports false if a policy would open history that the actor may not share.
func (m Member) MaySetPolicy(p parley.Policy) bool { return p&parley.OpenHistory == 0 || m.mayShare() }
