package attach

import (
	"fmt"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media"
)

// lookupWait is how long a worker waits for another's search. Without a limit, one long search could occupy all workers.
const lookupWait = 100 * time.Millisecond

// lookups lets requests share the search for a claim's message. All members of a group ask for a new photo at once,
// and there are few slots for searches.
type lookups struct {
	running sync.Map // *lookup by lookupKey
}

type lookupKey struct {
	file  parley.MediaID
	claim media.Claim
}

type lookup struct {
	deadline time.Time
	done     chan struct{} // closed when the result is set
	seq      parley.Seq
	err      error
}

// share returns the result of search, or the message that a running search with the same key finds.
func (l *lookups) share(key lookupKey, search func() (parley.Seq, error)) (parley.Seq, error) {
	own := &lookup{deadline: time.Now().Add(lookupWait), done: make(chan struct{})}
	found, running := l.running.LoadOrStore(key, own)
	if !running {
		defer close(own.done)
		defer l.running.Delete(key)
		own.seq, own.err = search()
		return own.seq, own.err
	}
	other := found.(*lookup)
	select {
	case <-other.done:
	case <-time.After(time.Until(other.deadline)):
		return 0, fmt.Errorf("%w: still looking for the message of this attachment; retry later", parley.Overloaded)
	}
	if other.seq == 0 || other.err != nil { // it may have begun before the message was stored
		return search()
	}
	return other.seq, nil
}
