package term

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// Store is a node's copy of a shard. The member closes it to install a snapshot, and then opens another.
type Store struct {
	*chat.Service
	ID shard.ID

	stores *Stores
	term   atomic.Pointer[Term]         // nil on a follower
	led    atomic.Pointer[replica.Term] // see LastTerm

	mu     sync.RWMutex // held by Close, and shared by Use
	closed bool
}

// Close implements member.Store.
func (s *Store) Close() error {
	s.stores.kept.RLock()
	defer s.stores.kept.RUnlock()
	s.stores.open.CompareAndDelete(s.ID, s)
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	return s.Service.Close()
}

// Use calls f unless the store is nil or closed, and reports whether it did. f must not wait.
func (s *Store) Use(f func(*chat.Service)) bool {
	if s == nil {
		return false
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if !s.closed {
		f(s.Service)
	}
	return !s.closed
}

// Term returns the term in which this node leads the shard. It returns nil on a follower, and for a nil store.
func (s *Store) Term() *Term {
	if s == nil {
		return nil
	}
	return s.term.Load()
}

// Refusal returns why the node takes no sends for a shard that it leads, although the raft group may work.
func (s *Store) Refusal() peer.Cause {
	t := s.Term()
	if t == nil {
		return ""
	}
	t.mu.Lock()
	serving, stopped := t.serving, t.stopped
	t.mu.Unlock()
	switch {
	case serving == nil && time.Since(stopped) > replica.StalledAfter:
		return peer.CauseNotServing
	case serving != nil && serving.Recovering:
		return peer.CauseRecovering
	case s.Engine().Health().Overloaded > replica.StalledAfter:
		return peer.CauseOverloaded
	}
	return ""
}

// LastTerm returns the latest term in which this node has led the shard, even if that is over, or nil.
func (s *Store) LastTerm() *replica.Term { return s.led.Load() }

// Stores are the open stores of a node. The zero value is ready to use.
type Stores struct {
	open sync.Map     // the *Store for each shard.ID
	kept sync.RWMutex // held by KeepOpen, and shared by Store.Close
}

// KeepOpen makes the Close of every store wait until release is called.
func (s *Stores) KeepOpen() (release func()) {
	s.kept.Lock()
	return s.kept.Unlock
}

// Add lists a store until it is closed.
func (s *Stores) Add(id shard.ID, service *chat.Service) *Store {
	store := &Store{Service: service, ID: id, stores: s}
	s.open.Store(id, store)
	return store
}

// Of returns nil while the node has no open store of a shard.
func (s *Stores) Of(id shard.ID) *Store {
	found, _ := s.open.Load(id)
	store, _ := found.(*Store)
	return store
}

// All returns the stores in the order of their shards.
func (s *Stores) All() (all []*Store) {
	for _, store := range s.open.Range {
		all = append(all, store.(*Store))
	}
	slices.SortFunc(all, func(a, b *Store) int { return cmp.Compare(a.ID, b.ID) })
	return all
}
