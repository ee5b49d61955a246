package gateway

import (
	"fmt"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

func TestPollersWorkIndependently(t *testing.T) {
	s, b, addr := newServer(t, Options{Pollers: 4})
	names := make(map[*lane]string)
	for i := range 100 {
		name := fmt.Sprint("user ", i)
		names[s.laneOf(user(name))] = name
	}
	if len(names) != 4 {
		t.Fatalf("100 users are on %d pollers, want 4", len(names))
	}
	answer, entered, release := b.submit, make(chan struct{}), make(chan struct{})
	b.submit = func(session wire.SessionID, who parley.Identity, requests []*wire.Request) {
		if who.User == user(names[s.lanes[0]]) {
			close(entered)
			<-release
		}
		answer(session, who, requests)
	}
	held := dial(t, addr, names[s.lanes[0]], wire.Binary)
	held.request(getState(1))
	<-entered
	func() {
		defer close(release)
		for _, l := range s.lanes[1:] {
			other := dial(t, addr, names[l], wire.Binary)
			other.request(getState(1))
			other.answer(1)
		}
	}()
	held.answer(1)
	if stats := s.Stats(); stats.Pollers != 4 || stats.Requests != 4 {
		t.Errorf("Stats has %d pollers and %d requests, want 4 of each", stats.Pollers, stats.Requests)
	}
}

func TestFlushWakesOnlyPollersWithOutput(t *testing.T) {
	s := New(quiet(Options{Pollers: 4}))
	busy := &session{lane: s.lanes[2]}
	busy.markLocked()
	s.Flush()
	for i, l := range s.lanes {
		if woken := l.flusher.asked.Load(); woken != (l == busy.lane) {
			t.Errorf("poller %d woken: %v", i, woken)
		}
	}
}
