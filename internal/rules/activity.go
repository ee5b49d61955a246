package rules

import (
	"sync"

	"github.com/parleychat/parley"
)

// Activity collects the conversations whose time of activity apply has set: every message does
// that, and so every change of members or metadata. It has no effect on what apply decides.
type Activity struct {
	machine *Machine
	limit   int

	mu      sync.Mutex // guards below
	changed map[parley.ConversationID]parley.TenantID
}

// WatchActivity starts to collect up to limit conversations between two calls of Take. A machine
// has one Activity, so an earlier one stops.
func WatchActivity(m *Machine, limit int) *Activity {
	a := &Activity{machine: m, limit: limit, changed: map[parley.ConversationID]parley.TenantID{}}
	m.activity.Store(a)
	return a
}

// Note adds a conversation. Beyond the limit it stops the Activity.
func (a *Activity) Note(tenant parley.TenantID, id parley.ConversationID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.changed[id] = tenant; len(a.changed) > a.limit {
		a.Stop()
	}
}

// Take returns the conversations since the last call. It reports false once the Activity has
// stopped, because some may then be missing.
func (a *Activity) Take() (changed map[parley.ConversationID]parley.TenantID, complete bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	changed, a.changed = a.changed, map[parley.ConversationID]parley.TenantID{}
	return changed, a.machine.activity.Load() == a
}

// Stop ends the collection.
func (a *Activity) Stop() { a.machine.activity.CompareAndSwap(a, nil) }

// LastSender returns the author of the newest message that is not a system message, or zero.
func (c Conversation) LastSender() (u parley.UserID) {
	newest := c.Floor()
	for i := range c.Members() {
		if m := c.Place(i); m.LastOwn() > newest {
			newest, u = m.LastOwn(), m.User()
		}
	}
	return u
}
