package deliver

import (
	"sync"

	"github.com/parleychat/parley"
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
	mu            sync.Mutex // the applier and the backlog's lanes share it
	recent, older map[parley.ConversationID]parley.UserID
}

func (w *latestWriters) set(c parley.ConversationID, writer parley.UserID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.recent) == writersMax {
		w.recent, w.older = w.older, w.recent
		clear(w.recent)
	}
	if w.recent == nil {
		w.recent = make(map[parley.ConversationID]parley.UserID)
	}
	w.recent[c] = writer
}

// of returns the zero ID for a group that is not remembered.
func (w *latestWriters) of(c parley.ConversationID) parley.UserID {
	w.mu.Lock()
	defer w.mu.Unlock()
	if writer, ok := w.recent[c]; ok {
		return writer
	}
	return w.older[c]
}
