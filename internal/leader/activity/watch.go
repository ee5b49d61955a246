package activity

import (
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// watch collects the conversations that become active.
type watch struct {
	machine *rules.Machine
	limit   int
	note    rules.ActivityFunc // add; its address identifies the watch in the machine

	mu      sync.Mutex // guards below
	changed map[parley.ConversationID]parley.TenantID
}

// startWatch collects up to limit conversations between two calls of take. A machine has one
// watch, so an earlier one stops.
func startWatch(m *rules.Machine, limit int) *watch {
	w := &watch{machine: m, limit: limit, changed: map[parley.ConversationID]parley.TenantID{}}
	w.note = w.add
	rules.OnActivity(m).Store(&w.note)
	return w
}

// add notes a conversation. Beyond the limit it stops the watch.
func (w *watch) add(tenant parley.TenantID, id parley.ConversationID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.changed[id] = tenant
	if len(w.changed) > w.limit {
		w.stop()
	}
}

// take returns the conversations since the last call. It reports false once the watch has stopped,
// because some may then be missing.
func (w *watch) take() (changed map[parley.ConversationID]parley.TenantID, complete bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	changed, w.changed = w.changed, map[parley.ConversationID]parley.TenantID{}
	return changed, rules.OnActivity(w.machine).Load() == &w.note
}

func (w *watch) stop() { rules.OnActivity(w.machine).CompareAndSwap(&w.note, nil) }
