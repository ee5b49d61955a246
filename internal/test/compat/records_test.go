package compat

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// records is what a round of record-records.mjs has left.
type records struct {
	Hold    hold
	Imports imports
	Push    pushAddress
}

// hold is a group on hold, with a message that would be gone without it.
type hold struct {
	Group, Message string
	Erased         string // the message's author, whose erasure waits. Without one, the message's timer has run out
}

// imports is a group with two imported messages. The edit and bob's reaction are imported in one, and made in Parley in the other.
type imports struct {
	Group           string
	Changed, Native int
}

type pushAddress struct{ User, Device, Address, Topic string }

// checkRecords requires that the state of rules version 9 which no read shows still has its effect.
func checkRecords(t *testing.T, want *expected, s *api) {
	if want.Records == nil {
		return
	}
	holds := []hold{want.Overdue}
	for _, r := range want.Records {
		checkImports(t, want.Key, r.Imports, s)
		checkPushAddress(t, r.Push, s)
		holds = append(holds, r.Hold)
	}
	checkHolds(t, want.Key, holds, s)
}

func adminPath(path string) string { return strings.Replace(path, "/v1", "/v1/admin", 1) }

// checkHolds requires that each hold refuses deletions, and that its release completes the erasure or the expiry that it has delayed.
func checkHolds(t *testing.T, key string, holds []hold, s *api) {
	defer strict.Check(t)
	isKept := func(h hold) bool {
		var page struct{ Messages []storedMessage }
		s.call(t, key, "GET", adminPath(h.Group)+"/messages?after=0", "", &page)
		return slices.ContainsFunc(page.Messages, func(m storedMessage) bool {
			return fmt.Sprint(h.Group, "/messages/", m.Seq) == h.Message && m.Text != ""
		})
	}
	for _, h := range holds {
		for _, path := range []string{h.Message, h.Group} {
			status, body := request(t, key, "DELETE", s.URL()+adminPath(path), "")
			if status != http.StatusConflict || !strings.Contains(string(body), `"held"`) {
				t.Fatalf("deleting %s, which is on hold: status %d: %s", path, status, body)
			}
		}
		if !isKept(h) {
			t.Fatalf("%s is on hold, but has no text", h.Message)
		}
		if status, body := request(t, key, "DELETE", s.URL()+adminPath(h.Group)+"/hold", ""); status != http.StatusOK {
			t.Fatalf("releasing %s: status %d: %s", h.Group, status, body)
		}
	}
	for _, h := range holds {
		testenv.Eventually(t, "the removal of "+h.Message, func() bool { return !isKept(h) })
	}
}

// checkImports requires that an import replaces the imported edit and reaction, and neither of the others.
func checkImports(t *testing.T, key string, x imports, s *api) {
	var changes []string
	for _, seq := range []int{x.Changed, x.Native} {
		changes = append(changes,
			fmt.Sprintf(`{"type": "edit", "seq": %d, "at": "2024-06-01T12:00:00Z", "text": "after the upgrade"}`, seq),
			fmt.Sprintf(`{"type": "reaction", "seq": %d, "user": "bob", "emoji": "🎉"}`, seq))
	}
	var answer struct {
		Refused []struct {
			Index   int
			Problem struct{ Name string }
		}
	}
	s.call(t, key, "POST", adminPath(x.Group)+"/import-changes", `{"changes": [`+strings.Join(changes, ",")+`]}`, &answer)
	if got, want := fmt.Sprint(answer.Refused), "[{2 {already_exists}} {3 {already_exists}}]"; got != want {
		t.Errorf("%s: import-changes refuses %s, want %s", x.Group, got, want)
	}
}

// checkPushAddress asks for the device's address over a WebSocket, because the REST API does not show its topic.
func checkPushAddress(t *testing.T, want pushAddress, s *api) {
	device, err := hex.DecodeString(want.Device)
	must(t, err)
	conn, err := client.Dial(t.Context(), s.SocketURL(), client.DialOptions{Token: s.token(t, want.User), DeviceID: parley.DeviceID(device)})
	must(t, err)
	defer conn.Close()
	must(t, conn.Write(&wire.Request{Id: 1, Push: &wire.GetPush{}}))
	for {
		messages, err := conn.Read()
		must(t, err)
		for _, m := range messages {
			if m.ReplyTo != 1 {
				continue
			}
			if got := m.PushSettings; got == nil || got.Address != want.Address || got.Topic != want.Topic {
				text, _ := json.Marshal(m)
				t.Errorf("the push settings of %s are %s, want the address %s with the topic %s", want.User, text, want.Address, want.Topic)
			}
			return
		}
	}
}
