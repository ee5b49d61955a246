package rules

import (
	"sync/atomic"

	"github.com/parleychat/parley"
)

// Creations is called by apply, with the partition locked, for each new row of a user or a conversation. It must not wait.
type Creations struct {
	User, Conversation func(p parley.PartitionID, tenant parley.TenantID, id [16]byte)
}

// creations is what a machine keeps for the index of tenants. It has no effect on apply.
type creations struct {
	watcher atomic.Pointer[Creations]
	tenants atomic.Bool // a user or a new conversation belongs to another tenant than the default one
}

// OnCreation returns the place of a machine's Creations, which is nil unless somebody watches.
func OnCreation(m *Machine) *atomic.Pointer[Creations] { return &m.created.watcher }

// HasTenants reports whether the machine has seen another tenant than the default one since it was made.
func HasTenants(m *Machine) bool { return m.created.tenants.Load() }

func (c *creations) noteTenant(t parley.TenantID) {
	if t != parley.DefaultTenant && !c.tenants.Load() {
		c.tenants.Store(true)
	}
}

func (c *creations) user(p parley.PartitionID, t parley.TenantID, id parley.UserID) {
	c.noteTenant(t)
	if w := c.watcher.Load(); w != nil {
		w.User(p, t, id)
	}
}

func (c *creations) conversation(p parley.PartitionID, t parley.TenantID, id parley.ConversationID) {
	c.noteTenant(t)
	if w := c.watcher.Load(); w != nil && !HoldsCopies(id) {
		w.Conversation(p, t, id)
	}
}
