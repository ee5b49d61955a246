package rules

import (
	"sync/atomic"

	"github.com/parleychat/parley"
)

// ActivityFunc is called by apply with each conversation whose time of activity it has set: every
// message does that, and so every change of members or metadata. It is also called when a
// failed reply changes the LastSender. It must not wait.
type ActivityFunc func(parley.TenantID, parley.ConversationID)

// OnActivity returns the place of a machine's ActivityFunc, which is nil unless somebody watches.
func OnActivity(m *Machine) *atomic.Pointer[ActivityFunc] { return &m.activity }

// LastSender returns the author of the newest message that is not a system message, or zero. It
// passes over members whose last message is a failed reply.
func (c Conversation) LastSender() (u parley.UserID) {
	newest := c.Floor()
	for i := range c.Members() {
		if m := c.Place(i); m.LastOwn() > newest && !m.replyFailed() {
			newest, u = m.LastOwn(), m.User()
		}
	}
	return u
}
