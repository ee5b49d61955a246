package compat

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
)

// room is a room of record-rooms.mjs.
type room struct {
	ExternalID string
	Banned     []string
}

// checkRooms requires that a new user can join and write, and that the released bans hold.
func checkRooms(t *testing.T, rooms []room, s *api) {
	defer strict.Check(t)
	for _, r := range rooms {
		join, token := fmt.Sprintf(`{"external_id": %q}`, r.ExternalID), s.token(t, "new-in-"+r.ExternalID)
		var joined struct{ ID string }
		s.call(t, token, "POST", "/v1/rooms/join", join, &joined)
		s.call(t, token, "POST", "/v1/conversations/"+joined.ID+"/messages", `{"text": "after the upgrade"}`, new(any))
		for _, user := range r.Banned {
			if status, body := request(t, s.token(t, user), "POST", s.URL()+"/v1/rooms/join", join); status != http.StatusForbidden {
				t.Errorf("the banned user %s joins %s with status %d: %s", user, r.ExternalID, status, body)
			}
		}
	}
}

// checkOpenCalls ends the calls that the release left active. Each is the last message of a conversation of bob.
func checkOpenCalls(t *testing.T, want *expected, s *api) {
	for _, id := range want.OpenCalls {
		if status, body := request(t, want.Key, "DELETE", s.URL()+"/v1/admin/conversations/"+id+"/call", ""); status != http.StatusOK {
			t.Fatalf("ending the call in %s: status %d: %s", id, status, body)
		}
		var page struct {
			Messages []struct{ Call struct{ Phase string } }
		}
		s.call(t, s.token(t, "bob"), "GET", "/v1/conversations/"+id+"/messages?after=0", "", &page)
		if phase := page.Messages[len(page.Messages)-1].Call.Phase; phase != "ended" {
			t.Errorf("the call in %s is %q, want it ended", id, phase)
		}
	}
}
