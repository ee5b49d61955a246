package rest

import (
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/test/strict"
)

// pollWith is the request for a poll of two options, with further members of its card.
func pollWith(members string) string {
	return `{"text":"Lunch? Pizza or soup","card":{"type":"poll","question":"Lunch?","options":["Pizza","Soup"]` + members + `}}`
}

func TestPolls(t *testing.T) {
	x := newScene(t, start(t, Options{}), 1)
	x.try("ann", "POST GROUP/messages", strings.Replace(pollWith(""), `"Soup"`, `"Soup"`+strings.Repeat(`,"x"`, 11), 1)).
		refused(parley.BadCard)
	x.do("ann", "POST GROUP/messages", pollWith("")) // seq 4
	for _, bad := range []string{`{}`, `{"options":[2]}`, `{"options":[-1]}`, `{"options":[16]}`, `{"options":[0,1]}`} {
		x.try("bob", "PUT GROUP/messages/4/vote", bad).refused(parley.BadRequest)
	}
	x.try("bob", "PUT GROUP/messages/2/vote", `{"options":[0]}`).refused(parley.BadRequest)
	x.do("bob", "PUT GROUP/messages/4/vote", `{"options":[0]}`)
	x.do("", "PUT /adminGROUP/messages/4/votes/cem", `{"options":[1]}`)
	const result = `"poll":{"voters":2,"options":[{"count":1,"users":["bob"]},{"count":1,"mine":true,"users":["cem"]}]}`
	x.shows("cem", "GROUP/messages", result)
	x.shows("cem", "GROUP/amendments", result)

	x.do("bob", "PUT GROUP/messages/4/vote", `{"options":[1]}`)
	x.shows("", "/adminGROUP/messages/4/voters?option=0", `{"users":[]}`)
	var first, second Voters
	x.try("ann", "GET GROUP/messages/4/voters?option=1&limit=1", "").into(&first)
	x.ask(x.operator, "GET /admin/conversations/"+x.group+"/messages/4/voters?option=1&cursor="+first.Cursor, "").into(&second)
	if len(first.Users) != 1 || len(second.Users) != 1 || first.Users[0] == second.Users[0] || second.Cursor != "" {
		t.Errorf("the pages of voters are %v and %v", first, second)
	}

	x.do("bob", "PUT GROUP/messages/4/vote", `{"options":[]}`)
	x.try("bob", "POST GROUP/messages/4/close-poll", "").refused(parley.NotAllowed)
	x.do("", "POST /adminGROUP/messages/4/close-poll", "")
	x.do("", "POST /adminGROUP/messages/4/close-poll", "") // the server SDKs repeat it
	x.try("bob", "PUT GROUP/messages/4/vote", `{"options":[0]}`).refused(parley.TooLate)
	x.shows("bob", "GROUP/messages", `"poll":{"voters":1,"closed":true`)
}

func TestAnonymousPollNamesNoVoter(t *testing.T) {
	strict.Test(t)
	s := start(t, Options{})
	s.consumers = []events.Consumer{}
	s.restart()
	x := newScene(t, s, 1)
	x.do("ann", "POST GROUP/messages", pollWith(`,"anonymous":true`)) // seq 4
	x.do("ann", "PUT GROUP/messages/4/pin", "")
	x.do("cem", "PUT GROUP/messages/4/vote", `{"options":[1]}`)

	const result = `"poll":{"voters":1,"options":[{"count":0},{"count":1}]}`
	for _, path := range []string{"GROUP/messages?after=3", "GROUP/amendments", "GROUP/pins"} {
		x.shows("ann", path, result, "!cem")
		x.shows("cem", path, `{"count":1,"mine":true}`)
	}
	for _, path := range []string{"/adminGROUP/messages", "/adminGROUP/pins", "/admin/users/ann/export"} {
		x.shows("", path, result)
	}
	x.do("ann", "POST GROUP/messages", pollWith(`,"anonymous":true`)) // seq 6, and the preview
	x.do("cem", "PUT GROUP/messages/6/vote", `{"options":[1]}`)
	for _, path := range []string{"/admin/users/cem/conversations", "/admin/search/messages?q=lunch&user=cem"} {
		x.shows("", path, "Lunch?", `!"mine"`)
	}
	x.shows("", "/admin/events?types=poll.*", "parley.poll.voted.v1", "!cem", "!actor", "!options")
	x.try("ann", "GET GROUP/messages/4/voters?option=1", "").refused(parley.NotAllowed)
	x.try("", "GET /adminGROUP/messages/4/voters?option=1", "").refused(parley.NotAllowed)
}
