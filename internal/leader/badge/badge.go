// Package badge caches the unread totals of online users.
package badge

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/wire"
)

// Sockets is the part of leader.Sockets that the cache uses.
type Sockets interface {
	Online(u parley.UserID, but wire.SessionID) bool
}

// Cache keeps, for each online user who has asked for their badge, what each conversation
// contributes and which conversations have changed since. The next request reads only those.
// The cache counts nothing itself, so it cannot drift: every contribution comes from chat.
type Cache struct {
	service *chat.Service
	sockets Sockets
	limit   int // of entries

	userCount atomic.Int64 // len(users), which the applier reads without the lock

	mu      sync.Mutex // guards below; held during calls of Sockets.Online
	users   map[parley.UserID]*badge
	entries int // in the parts and stale maps of all users
}

// badge is the cached state of one user.
type badge struct {
	sum     chat.Badge
	parts   map[parley.ConversationID]chat.Badge // the contributions that are not zero
	stale   map[parley.ConversationID]struct{}   // channels always are: the applier does not list followers
	expires time.Time                            // when the first mute ends; zero without a mute
	blocks  uint64                               // the digest of the user's blocks, on which all parts depend
	busy    bool                                 // a request is refreshing it
}

// staleMax limits a user's changed conversations, so that a user who never asks again is dropped.
const staleMax = 4096

// NewCache returns a cache of at most limit entries, one for each user and conversation.
func NewCache(service *chat.Service, s Sockets, limit int) *Cache {
	return &Cache{service: service, sockets: s, limit: limit, users: make(map[parley.UserID]*badge)}
}

// Get returns a user's badge. It may wait for a disk.
func (x *Cache) Get(ctx context.Context, who parley.Identity) (chat.Badge, error) {
	b, stale, first := x.begin(who.User, time.Now(), chat.DirectoryOf(x.service).BlocksDigest(ctx, who.User))
	if b == nil { // another of the user's devices is asking
		return x.service.Badge(ctx, who)
	}
	var fresh []chat.Waits
	var err error
	if first {
		fresh, err = x.service.Waiting(ctx, who)
	} else if len(stale) > 0 {
		fresh, err = x.service.WaitingIn(ctx, who, stale)
	}
	return x.end(who.User, b, stale, fresh, err), err
}

// begin starts a refresh, or returns nil if one is running. A change from here on is read again
// by the next refresh, even if this one sees it.
func (x *Cache) begin(u parley.UserID, now time.Time, blocks uint64) (b *badge, stale []parley.ConversationID, first bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	b = x.users[u]
	if b != nil && b.busy {
		return nil, nil, false
	}
	if b != nil && (b.blocks != blocks || (!b.expires.IsZero() && !now.Before(b.expires))) {
		x.drop(u, b)
		b = nil
	}
	if b == nil {
		b = &badge{
			parts: make(map[parley.ConversationID]chat.Badge), stale: make(map[parley.ConversationID]struct{}), blocks: blocks, busy: true,
		}
		x.users[u] = b
		x.userCount.Add(1)
		return b, nil, true
	}
	b.busy = true
	for c := range b.stale {
		stale = append(stale, c)
	}
	x.entries -= len(b.stale)
	clear(b.stale)
	return b, stale, false
}

// end stores what a refresh has read, and returns the sum. It drops the user after an error, if
// they have gone offline, or if the cache is full.
func (x *Cache) end(u parley.UserID, b *badge, stale []parley.ConversationID, fresh []chat.Waits, err error) chat.Badge {
	x.mu.Lock()
	defer x.mu.Unlock()
	before := b.entries()
	for _, c := range stale {
		b.sum.Sub(b.parts[c])
		delete(b.parts, c)
	}
	for i := range fresh {
		b.put(&fresh[i])
	}
	b.busy = false
	if x.users[u] == b {
		x.entries += b.entries() - before
		if err != nil || x.entries > x.limit || !x.sockets.Online(u, 0) {
			x.drop(u, b)
		}
	}
	return b.sum
}

func (b *badge) entries() int { return len(b.parts) + len(b.stale) }

func (b *badge) put(w *chat.Waits) {
	if w.Adds != (chat.Badge{}) {
		b.parts[w.Conversation] = w.Adds
		b.sum.Add(w.Adds)
	}
	if !w.Until.IsZero() && (b.expires.IsZero() || w.Until.Before(b.expires)) {
		b.expires = w.Until
	}
	if w.Conversation.IsChannel() {
		b.stale[w.Conversation] = struct{}{}
	}
}

func (x *Cache) drop(u parley.UserID, b *badge) {
	x.entries -= b.entries()
	delete(x.users, u)
	x.userCount.Add(-1)
}

// Invalidate marks the conversations of applied changes as stale for their recipients.
func (x *Cache) Invalidate(changes []chat.Told) {
	if x.userCount.Load() == 0 {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	for i := range changes {
		t := &changes[i]
		for _, u := range t.To {
			b := x.users[u]
			if b == nil {
				continue
			}
			before := len(b.stale)
			b.stale[t.Conversation] = struct{}{}
			x.entries += len(b.stale) - before
			if len(b.stale) > staleMax || x.entries > x.limit {
				x.drop(u, b)
			}
		}
	}
}

// Ended drops a user whose last session has ended.
func (x *Cache) Ended(u parley.UserID, session wire.SessionID) {
	if x.userCount.Load() == 0 {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if b := x.users[u]; b != nil && !x.sockets.Online(u, session) {
		x.drop(u, b)
	}
}

// Len returns the number of entries.
func (x *Cache) Len() int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.entries
}
