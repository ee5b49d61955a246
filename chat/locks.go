package chat

import (
	"sync"

	"github.com/parleychat/parley"
)

// idLocks serializes rare operations on the same conversation.
type idLocks [64]sync.Mutex

func (l *idLocks) lock(c parley.ConversationID) (unlock func()) {
	mu := &l[int(c[15])%len(l)]
	mu.Lock()
	return mu.Unlock
}
