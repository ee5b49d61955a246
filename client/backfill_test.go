package client

import (
	"sync"
	"testing"

	"github.com/parleychat/parley/wire"
)

// pausedStore holds back writes while its lock is held.
type pausedStore struct {
	Store
	pause sync.Mutex
}

func (s *pausedStore) Apply(ch *Changes) error {
	s.pause.Lock()
	defer s.pause.Unlock()
	return s.Store.Apply(ch)
}

// A slow consumer reaches a hole while a message in it is being written to the store.
func TestReceivedWaitsForAMessageInAHole(t *testing.T) {
	s, store := newServer(t), &pausedStore{Store: NewMemoryStore()}
	o := testOptions(s, wire.Binary, store)
	o.CatchUpMax = 2
	c, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	reach := func(what string, ok func(*conversation) bool) {
		until(t, what, func() bool {
			c.mu.Lock()
			defer c.mu.Unlock()
			return ok(c.conversations[room(1)])
		})
	}
	e := s.greetSynced(77, 5, state(1, 10, 10, 0, 0, 0))
	e.answer(e.expectHistory(0, 10, true), page(1, 9, 10, 10))
	reach("the last page is stored", func(v *conversation) bool { return v.tellable == 10 })
	e.quiet()

	store.pause.Lock()
	resume := sync.OnceFunc(store.pause.Unlock)
	defer resume()
	c.mu.Lock()
	c.pushedMessage(c.session, message(1, 1))
	c.mu.Unlock()
	first := make(chan Received, 1)
	go func() {
		defer close(first)
		for e := range c.Events(t.Context()) {
			if r, ok := e.(Received); ok {
				first <- r
				return
			}
		}
	}()
	reach("the consumer reads", func(v *conversation) bool { return v.told > 0 })
	resume()
	if r := <-first; len(r.Messages) != 1 || r.Messages[0].Seq != 1 {
		t.Errorf("message 1 was skipped: hole %v, %d messages", r.Hole, len(r.Messages))
	}
}
