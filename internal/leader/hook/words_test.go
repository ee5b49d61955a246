package hook

import (
	"testing"

	"github.com/parleychat/parley"
)

func TestWordChecksWaitOnlyForTheSameUser(t *testing.T) {
	g := NewGate(nil)
	enter := func(user, conversation byte) *Turn {
		turn := &Turn{who: parley.Identity{User: parley.UserID{user}}, conversation: parley.ConversationID{conversation}, start: func() {}}
		if err := g.enter(turn); err != nil {
			t.Fatal(err)
		}
		return turn
	}
	first, second := enter(1, 1), enter(1, 2)
	g.leave(first)
	second.matching.Lock()
	defer second.matching.Unlock()
	if enter(1, 3).matching.TryLock() {
		t.Error("two texts of one user can be checked at once")
	}
	if !enter(2, 2).matching.TryLock() {
		t.Error("another user has to wait")
	}
}
