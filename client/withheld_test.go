package client

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

func TestWithheldHistoryIsFetchedAgainAfterJoining(t *testing.T) {
	s := newServer(t)
	c, err := Open(testOptions(s, wire.Binary, NewMemoryStore()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	id := parley.ConversationID{0: 1, 6: 0x70}
	take := func(last uint64, items ...*wire.Item) []parley.SeqRange {
		c.mu.Lock()
		defer c.mu.Unlock()
		v := c.known(id)
		c.takePage(v, &wire.Page{Conversation: id[:], Last: last, From: 1, To: last, Items: items})
		return ranges(v.Held).missing(parley.SeqRange{From: 1, To: v.Last})
	}
	added := func(seq uint64, user string) *wire.Item {
		event := &wire.Event{Type: wire.EventType_EVENT_ADDED, Users: []string{user}}
		return &wire.Item{Message: &wire.Message{Seq: seq, Kind: wire.Kind_KIND_SYSTEM, From: "bob", Event: event}}
	}
	s.greetSynced(77, 5).quiet()

	withheld := &wire.Item{Withheld: &wire.Withheld{From: 1, To: 4, Reason: wire.Withheld_NOT_YOURS}}
	if holes := take(5, withheld, added(5, "ann")); len(holes) != 0 {
		t.Fatalf("the first join leaves the holes %v", holes)
	}
	if holes := take(6, added(6, "cat")); len(holes) != 0 {
		t.Fatalf("another user's join leaves the holes %v", holes)
	}
	away := &wire.Item{Withheld: &wire.Withheld{From: 7, To: 8, Reason: wire.Withheld_NOT_YOURS}}
	if holes := take(9, away, added(9, "ann")); len(holes) != 1 || holes[0] != (parley.SeqRange{From: 1, To: 4}) {
		t.Fatalf("the holes after joining again are %v, want 1 to 4", holes)
	}
	if holes := take(10, added(10, "ann")); len(holes) != 2 || holes[1] != (parley.SeqRange{From: 7, To: 8}) {
		t.Fatalf("the holes after joining a third time are %v, want 1 to 4 and 7 to 8", holes)
	}
}
