package chat

import (
	"errors"
	"testing"

	"github.com/parleychat/parley"
)

// TestCreateDirects makes many at once, finds those that are there, and makes
// none where one is no pair.
func TestCreateDirects(t *testing.T) {
	w := open(t, Options{})
	us := w.users(4)
	known := w.direct(us[0], us[1])
	w.say(us[0], known, "first")
	pairs := [][2]parley.UserID{{us[1].User, us[0].User}, {us[0].User, us[2].User}, {us[3].User, us[2].User}}
	w.check(w.CreateDirects(t.Context(), parley.DefaultTenant, pairs...))
	w.check(w.CreateDirects(t.Context(), parley.DefaultTenant))
	for _, pair := range pairs {
		id := parley.DirectConversation(parley.DefaultTenant, pair[0], pair[1])
		members, err := w.Members(t.Context(), parley.Identity{User: pair[1]}, id)
		if err != nil || len(members) != 2 {
			t.Errorf("%v has members %v, %v", id, members, err)
		}
	}
	if got := w.state(us[1], known).Last; got != 1 {
		t.Errorf("the conversation that was there ends at %d", got)
	}
	err := w.CreateDirects(t.Context(), parley.DefaultTenant, [2]parley.UserID{us[0].User, us[3].User}, [2]parley.UserID{us[3].User, us[3].User})
	if !errors.Is(err, parley.BadRequest) {
		t.Errorf("a pair of one: %v", err)
	}
	id := parley.DirectConversation(parley.DefaultTenant, us[0].User, us[3].User)
	if _, err := w.Members(t.Context(), us[0].Identity, id); !errors.Is(err, parley.NotMember) {
		t.Errorf("the other pair: %v", err)
	}
}
