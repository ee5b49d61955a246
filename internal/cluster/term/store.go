package term

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/cluster/shard"
)

// Store is a node's copy of a shard. The member closes it to install a snapshot, and then opens another.
type Store struct {
	*chat.Service
	ID shard.ID

	stores *Stores
	term   atomic.Pointer[Term] // nil on a follower

	mu     sync.RWMutex // held by Close, and shared by Use
	closed bool
}

// Close implements member.Store.
func (s *Store) Close() error {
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

// Stores are the open stores of a node. The zero value is ready to use.
type Stores struct {
	open sync.Map // the *Store for each shard.ID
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
