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
	barring sync.Mutex // held by bar, so that each call also waits for what the previous one waits for

	mu      sync.Mutex      // guards below
	passing *sync.WaitGroup // the requests that have begun to pass since the last bar; may be nil
	barred  map[parley.UserID]time.Time
	pruned  time.Time
}

// fenceMemory is far longer than any request lasts.
const fenceMemory = time.Hour

var errErased = fmt.Errorf("%w: the user has been erased", parley.UnknownUser)

// pass runs f unless one of the users is barred. It never waits for bar, which waits for commits.
func (x *fence) pass(users []parley.UserID, f func() error) error {
	passing := x.enter(users)
	if passing == nil {
		return errErased
	}
	defer passing.Done()
	return f()
}

func (x *fence) enter(users []parley.UserID) *sync.WaitGroup {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, u := range users {
		if _, barred := x.barred[u]; barred {
			return nil
		}
	}
	if x.passing == nil {
		x.passing = &sync.WaitGroup{}
	}
	x.passing.Add(1)
	return x.passing
}

// bar returns when every request that has passed is finished.
func (x *fence) bar(u parley.UserID, now time.Time) {
	x.barring.Lock()
	defer x.barring.Unlock()
	if passing := x.close(u, now); passing != nil {
		passing.Wait()
	}
}

// close bars a user, and returns the requests that may have missed that.
func (x *fence) close(u parley.UserID, now time.Time) (passing *sync.WaitGroup) {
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
	passing, x.passing = x.passing, nil
	return passing
}
