package rest

import (
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/base/memory"
)

func TestLargeResponsesNeedMemory(t *testing.T) {
	const serverMemory = 256 << 20
	s := start(t, Options{Memory: serverMemory})
	ann, conversation := s.as("ann"), "/conversations/"+s.group("ann", "bob")
	long := `{"text": "` + strings.Repeat("z", 60_000) + `"}`

	other, half := parley.UserID{1}, memory.Responses.Of(serverMemory)/2
	takeHalf := func() {
		if !s.api.responses.bytes.TakeN(other, half, fair.Limit{Max: 2 * half}) {
			t.Fatal("the budget is not free")
		}
	}
	takeHalf()
	s.ask(ann, "POST "+conversation+"/messages", long).into(nil)
	s.ask(ann, "GET "+conversation+"/messages", "").into(nil)
	s.ask(ann, "POST "+conversation+"/messages", strings.ReplaceAll(long, "z", `\u0001`)).into(nil)
	s.ask(ann, "GET "+conversation+"/messages", "").refused(parley.Overloaded) // too large for the reserve

	takeHalf()
	s.ask(ann, "POST "+conversation+"/messages", long).into(nil)
	s.ask(ann, "GET "+conversation+"/messages?limit=1", "").refused(parley.Overloaded)
	s.ask(ann, "GET "+conversation, "").into(nil)
	s.ask(s.operator, "GET /admin"+conversation+"/messages", "").into(nil)

	s.api.responses.bytes.ReleaseN(other, half)
	s.api.responses.bytes.ReleaseN(other, half)
	for range 20 { // more than the budget, unless each releases its part
		var page Messages
		s.ask(ann, "GET "+conversation+"/messages", "").into(&page)
		if n := len(page.Messages); n != 4 {
			t.Fatalf("the page has %d messages", n)
		}
	}
}
