package deliver

import (
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// A change during a sync overrides the list that it has read, and the list of an ended session
// does not apply to a later one.
func TestChangesDuringSync(t *testing.T) {
	u, c := parley.UserID{1}, parley.ConversationID{2}
	online := true
	s := func(parley.UserID, wire.SessionID) bool { return online }
	follows := func(a *Audience) bool { return slices.Contains(a.appendRecipients(nil, c, nil), u) }
	list := []parley.ConversationID{c}
	end := func(a *Audience, l *listener, channels []parley.ConversationID) {
		a.follow(u, l, channels)
		a.end(u, l)
	}

	a := NewAudience(s, 10)
	l := a.begin(u)
	a.set(u, c, false) // after the list was read
	end(a, l, list)
	if follows(a) {
		t.Error("the user follows a channel that they have left")
	}
	l = a.begin(u)
	a.set(u, c, true) // after the list was read
	end(a, l, nil)
	if !follows(a) {
		t.Error("the user does not follow a channel that they have joined")
	}

	a = NewAudience(s, 10)
	l = a.begin(u)
	online = false
	a.Ended(u, 1)
	a.set(u, c, false) // not recorded for an offline user
	online = true
	end(a, l, list)
	if follows(a) {
		t.Error("the list of an ended session was used")
	}

	l = a.begin(u)
	online = false
	end(a, l, list)
	if follows(a) || len(a.users) != 0 {
		t.Error("an offline user is indexed")
	}

	a = NewAudience(s, 1)
	online = true
	l = a.begin(u)
	end(a, l, []parley.ConversationID{{3}, c})
	if follows(a) || a.Dropped.Load() != 1 || a.Len() != 1 {
		t.Errorf("%d channels are indexed, the limit is 1", a.Len())
	}
}
