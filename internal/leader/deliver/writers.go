package deliver

import (
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/expiring"
)

const (
	// promptMembersMax is the size up to which all members get each receipt at once. In a larger group, that
	// would take the square of its size in socket writes, so only the latest writer does.
	promptMembersMax = 5

	// writersMax is the number of groups in one generation of latestWriters.
	writersMax = 1 << 15
)

// latestWriters remembers who wrote last in the recently active groups.
type latestWriters struct {
	mu      sync.Mutex // the applier and the backlog's lanes share it
	writers expiring.Generations[parley.ConversationID, parley.UserID]
}

func (w *latestWriters) set(c parley.ConversationID, writer parley.UserID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.writers.Young() == writersMax {
		w.writers.Rotate()
	}
	w.writers.Set(c, writer)
}

// of returns the zero ID for a group that is not remembered.
func (w *latestWriters) of(c parley.ConversationID) parley.UserID {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.writers.Get(c)
}
