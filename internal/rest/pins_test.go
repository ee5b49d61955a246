package rest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

// shows checks that a response has each text, or lacks it if it begins with "!".
func (x scene) shows(user, path string, texts ...string) {
	x.t.Helper()
	r := x.try(user, "GET "+path, "")
	r.into(nil)
	for _, text := range texts {
		if part, lacks := strings.CutPrefix(text, "!"); strings.Contains(x.plain(string(r.body)), part) == lacks {
			x.t.Errorf("%s as %q: want %s in %s", path, user, text, r.body)
		}
	}
}

func TestPins(t *testing.T) {
	x := newScene(t, start(t, Options{Rate: 1000, Burst: 1000}), 1)
	x.try("bob", "PUT GROUP/messages/2/pin", "").refused(parley.NotAllowed)
	x.try("ann", "PUT GROUP/messages/99/pin", "").refused(parley.BadRequest)
	x.do("ann", "PUT GROUP/messages/3/pin", "")
	x.do("ann", "PUT GROUP/messages/3/pin", "")
	x.do("", "PUT /adminGROUP/messages/2/pin", "")
	x.shows("cem", "GROUP", `"pinned_messages":[2,3]`, `"last":5`)
	x.shows("cem", "GROUP/messages", `"event":{"type":"pinned","seq":3}`, `"pinned":true`)
	x.shows("cem", "GROUP/amendments", `"pinned":true`)
	x.shows("cem", "GROUP/pins", ofAnn, ofBob, "!cursor")
	x.try("cem", "GET GROUP/pins?cursor=x", "").refused(parley.BadRequest)

	x.do("", "DELETE /adminGROUP/messages/3/pin", "")
	x.shows("", "/adminGROUP/pins", ofAnn, "!"+ofBob)
	x.do("ann", "DELETE GROUP/messages/2?everyone=true", "")
	x.shows("cem", "GROUP/pins", `"messages":[]`)

	x.do("", "PATCH /adminGROUP/controls", `{"permissions":{"pin":"member"}}`)
	for range parley.PinsMax {
		var sent Sent
		x.try("bob", "POST GROUP/messages", `{"text":"more"}`).into(&sent)
		x.do("bob", fmt.Sprintf("PUT GROUP/messages/%d/pin", sent.Seq), "")
	}
	x.try("bob", "PUT GROUP/messages/3/pin", "").refused(parley.TooLarge)
}

func TestListingPinsNeedsTheScopeRead(t *testing.T) {
	s := start(t, Options{})
	key, err := auth.CreateAPIKey(s.dir, "writer", parley.DefaultTenant, auth.ScopeMessages, auth.ScopeConversations)
	s.check(err)
	s.restart()
	s.ask(key, "GET /admin/conversations/"+s.group("ann", "bob")+"/pins", "").refused(parley.NotAllowed)
}
