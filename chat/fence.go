package chat

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/parleychat/parley"
)

// fence stops requests that were accepted before an erasure began from giving the user a
// new conversation, or copying their text, afterwards. Apply cannot check this, because
// users and conversations are in different partitions. Later requests cannot name the user
// at all.
type fence struct {
	mu     sync.RWMutex // shared by the requests that are passing
	barred map[parley.UserID]time.Time
	pruned time.Time
}

// fenceMemory is far longer than any request lasts.
const fenceMemory = time.Hour

var errErased = fmt.Errorf("%w: the user has been erased", parley.UnknownUser)

// pass runs f unless one of the users is barred.
func (x *fence) pass(users []parley.UserID, f func() error) error {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, u := range users {
		if x.bars(u) {
			return errErased
		}
	}
	return f()
}

// bars may be called only inside pass.
func (x *fence) bars(u parley.UserID) bool {
	_, barred := x.barred[u]
	return barred
}

// bar returns when every request that has passed is finished.
func (x *fence) bar(u parley.UserID, now time.Time) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.barred == nil {
		x.barred = make(map[parley.UserID]time.Time)
	}
	if now.Sub(x.pruned) > fenceMemory {
		maps.DeleteFunc(x.barred, func(_ parley.UserID, at time.Time) bool { return now.Sub(at) > fenceMemory })
		x.pruned = now
	}
	x.barred[u] = now
}
