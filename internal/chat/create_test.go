package chat

import (
	"testing"

	"github.com/parleychat/parley"
)

func TestUsersCannotTakeTheBackendsKey(t *testing.T) {
	w := open(t, Options{})
	ann, n := w.user("ann"), Creation{Kind: parley.Group, Key: "order-1042"}
	own, err := Create(t.Context(), w.Service, ann.Identity, n)
	w.check(err)
	n.Backend = true
	if backends, err := Create(t.Context(), w.Service, ann.Identity, n); err != nil || backends == own {
		t.Errorf("the backend got %v, and the user %v: %v", backends, own, err)
	}
}

// Blocking a stranger creates a conversation, which must not be a way around the setting.
func TestBlockingDoesNotBypassBackendCreates(t *testing.T) {
	w := open(t, Options{BackendCreates: true})
	u := w.users(2)
	for _, on := range []bool{true, false} {
		for i := range u {
			w.check(w.Block(t.Context(), u[i].Identity, u[1-i].User, on))
		}
	}
	if _, err := w.Send(t.Context(), u[0].Identity, w.draft(u[0], parley.DirectConversation(0, u[0].User, u[1].User), "hi")); err == nil {
		t.Error("the message was accepted")
	}
}
