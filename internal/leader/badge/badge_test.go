package badge

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/wire"
)

// presence is a Sockets in which everybody is online or nobody is.
type presence bool

func (p *presence) Online(parley.UserID, wire.SessionID) bool { return bool(*p) }

// A change during a refresh is read by the next one, and a user who goes offline during it is dropped.
func TestChangesDuringRefresh(t *testing.T) {
	s := new(presence(true))
	u, c := parley.UserID{1}, parley.ConversationID{2}
	waits := func(n uint64) []chat.Waits { return []chat.Waits{{Conversation: c, Adds: chat.Badge{Unread: n}}} }
	changes := []chat.Told{{Conversation: c, To: []parley.UserID{u}}}

	x := NewCache(nil, s, 10)
	b, _, first := x.begin(u, time.Now(), 0)
	if !first {
		t.Fatal("a new user is cached")
	}
	x.Invalidate(changes)
	if other, _, _ := x.begin(u, time.Now(), 0); other != nil {
		t.Error("two refreshes run at once")
	}
	if sum := x.end(u, b, nil, waits(1), nil); sum.Unread != 1 {
		t.Errorf("sum = %v", sum)
	}
	b, stale, first := x.begin(u, time.Now(), 0)
	if first || len(stale) != 1 || stale[0] != c {
		t.Fatalf("stale: %v", stale)
	}
	if sum := x.end(u, b, stale, waits(3), nil); sum.Unread != 3 || x.Len() != 1 {
		t.Errorf("sum = %v, %d kept", sum, x.Len())
	}
	b, stale, _ = x.begin(u, time.Now(), 0)
	*s = false
	x.Ended(u, 1)
	if sum := x.end(u, b, stale, nil, nil); sum.Unread != 3 || x.Len() != 0 || len(x.users) != 0 || x.userCount.Load() != 0 {
		t.Errorf("sum = %v, %d entries of an offline user", sum, x.Len())
	}
}

// Changed conversations count towards the limit, so a user who never asks again is dropped.
func TestLimit(t *testing.T) {
	s := new(presence(true))
	u := parley.UserID{1}
	x := NewCache(nil, s, 10)
	b, _, _ := x.begin(u, time.Now(), 0)
	x.end(u, b, nil, nil, nil)
	for n := range 20 {
		x.Invalidate([]chat.Told{{Conversation: parley.ConversationID{byte(n)}, To: []parley.UserID{u}}})
		if x.Len() > 10 {
			t.Fatalf("%d entries, the limit is 10", x.Len())
		}
	}
	if len(x.users) != 0 || x.Len() != 0 {
		t.Errorf("%d entries of a dropped user", x.Len())
	}
}
