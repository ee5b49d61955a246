package chat

import (
	"iter"
	"maps"
	"sync"

	"github.com/parleychat/parley"
)

// unshownReads are the read receipts that were hidden because a user's home was unreachable, and
// their privacy settings therefore unknown.
type unshownReads struct {
	mu  sync.Mutex
	set map[unshownRead]struct{}

	wake func() // see Directory.OnHiddenRead
}

// remind reports that receipts are hidden, if any is. The caller holds the lock.
func (u *unshownReads) remind() {
	if u.wake != nil && len(u.set) > 0 {
		u.wake()
	}
}

// OnHiddenRead has f called whenever UnhiddenReads needs another call. f must not wait.
func (d Directory) OnHiddenRead(f func()) {
	if d.s.shards != nil {
		u := &d.s.shards.unshown
		u.mu.Lock()
		defer u.mu.Unlock()
		u.wake = f
		u.remind()
	}
}

type unshownRead struct {
	to           parley.Identity
	conversation parley.ConversationID
	reader       parley.UserID
}

// unshownMax limits the set. A receipt beyond it appears with the conversation's next state.
const unshownMax = 100_000

// HidesRead is Service.ReadsHidden for a read watermark that a user is about to be shown in a
// direct conversation. If it may be hidden only for lack of a home, UnhiddenReads reports it later.
func (d Directory) HidesRead(to parley.Identity, c parley.ConversationID, reader parley.UserID, read parley.Seq) bool {
	current := d.Current(to.User, reader)
	if !d.s.ReadsHidden(to.User, reader) {
		return false
	}
	if read > 0 && (!current || !d.Current(to.User, reader)) {
		u := &d.s.shards.unshown
		u.mu.Lock()
		defer u.mu.Unlock()
		if u.set == nil {
			u.set = make(map[unshownRead]struct{})
		}
		if len(u.set) < unshownMax {
			u.set[unshownRead{to, c, reader}] = struct{}{}
		}
		u.remind()
	}
	return true
}

// UnhiddenReads yields, once, each user and conversation for which HidesRead has hidden a receipt
// that is now known to be visible.
func (d Directory) UnhiddenReads() iter.Seq2[parley.Identity, parley.ConversationID] {
	return func(yield func(parley.Identity, parley.ConversationID) bool) {
		if d.s.shards == nil {
			return
		}
		u := &d.s.shards.unshown
		u.mu.Lock()
		waiting := maps.Clone(u.set)
		u.remind() // some may stay hidden
		u.mu.Unlock()
		for r := range waiting {
			if !d.Current(r.to.User, r.reader) {
				continue
			}
			u.mu.Lock()
			delete(u.set, r)
			u.mu.Unlock()
			if !d.HidesRead(r.to, r.conversation, r.reader, 1) && !yield(r.to, r.conversation) {
				return
			}
		}
	}
}
