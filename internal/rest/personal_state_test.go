package rest

import (
	"slices"
	"testing"

	"github.com/parleychat/parley"
)

func TestImportedTotalsNameNobody(t *testing.T) {
	x := newScene(t, start(t, Options{}), 1)
	const totals = "PUT /adminGROUP/messages/4/totals"
	x.do("ann", "POST GROUP/messages", pollWith("")) // seq 4
	x.do("bob", "PUT GROUP/messages/4/vote", `{"options":[0]}`)
	for _, bad := range []string{`{"voters":1}`, `{"voters":3,"totals":[1,1,1]}`, `{"voters":2,"totals":[3,0]}`} {
		x.try("", totals, bad).refused(parley.BadRequest)
	}
	x.try("", "PUT /adminGROUP/messages/2/totals", `{"voters":1,"totals":[1,0]}`).refused(parley.BadRequest)
	for _, body := range []string{`{"voters":5,"totals":[0,4]}`, `{"voters":5,"totals":[0,4]}`, `{"voters":2,"totals":[2,0]}`} {
		x.do("", totals, body)
		x.shows("ann", "GROUP/messages", `"poll":{"voters":5,"options":[{"count":1,"users":["bob"]},{"count":4}]}`)
	}
	x.do("bob", "PUT GROUP/messages/4/vote", `{"options":[1]}`)
	x.shows("ann", "GROUP/messages", `"poll":{"voters":5,"options":[{"count":0},{"count":5,"users":["bob"]}]}`)
	x.do("ann", "POST GROUP/messages/4/close-poll", "")
	x.do("", totals, `{"voters":5,"totals":[0,5]}`)
	x.try("", totals, `{"voters":6,"totals":[1,5]}`).refused(parley.TooLate)
}

func TestHideAsChecksItsRanges(t *testing.T) {
	x := newScene(t, start(t, Options{}), 1)
	const hide = "PUT /adminGROUP/members/cem/hidden"
	for _, bad := range []string{`{}`, `{"messages":[{"from":2}]}`, `{"messages":[{"from":3,"to":2}]}`, `{"conceal_read":true}`} {
		x.try("", hide, bad).refused(parley.BadRequest)
	}
	x.do("ann", "POST GROUP/messages", `{"text":"unwanted"}`) // seq 4
	x.try("", hide, `{"messages":[{"from":4,"to":4}]}`).refused(parley.NotAllowed)
	x.do("cem", "PUT GROUP/marks", `{"read":4}`)
	x.do("", hide, `{"messages":[{"from":4,"to":4}]}`)
	x.shows("cem", "GROUP/messages", "!unwanted")
	x.shows("bob", "GROUP/messages", "unwanted")
}

func TestHideAsForAFollower(t *testing.T) {
	s := start(t, Options{})
	s.ask(s.operator, "POST /admin/users", `{"users":[{"user":"ann"},{"user":"bob"},{"user":"cem"}]}`).into(nil)
	var channel Inspected
	s.ask(s.operator, "POST /admin/conversations", `{"kind":"channel","title":"News","as":"ann"}`).into(&channel)
	path := "/conversations/" + channel.ID
	backend := func(method, tail, body string) {
		t.Helper()
		s.ask(s.operator, method+" /admin"+path+tail, body).into(nil)
	}
	sees := func(user string, want ...string) {
		t.Helper()
		got := slices.DeleteFunc(texts(s.history(s.as(user), channel.ID, "?after=1")), func(text string) bool { return text == "" })
		if !slices.Equal(got, want) {
			t.Fatalf("%s sees %q, want %q", user, got, want)
		}
	}
	s.ask(s.as("ann"), "POST "+path+"/messages", `{"text":"a"}`).into(nil)
	s.ask(s.as("ann"), "POST "+path+"/messages", `{"text":"b"}`).into(nil)
	const first = `{"messages":[{"from":2,"to":2}]}`
	s.ask(s.operator, "PUT /admin"+path+"/members/bob/hidden", first).refused(parley.NotMember)
	backend("POST", "/members", `{"users":["bob","cem"]}`)
	s.ask(s.operator, "PUT /admin"+path+"/members/bob/hidden", `{"messages":[{"from":2,"to":4}]}`).refused(parley.NotAllowed)

	backend("PUT", "/members/bob/hidden", first)
	sees("bob", "b")
	sees("cem", "a", "b")
	backend("DELETE", "/members/bob", "")
	backend("POST", "/members", `{"users":["bob"]}`)
	s.restart()
	sees("bob", "b")
	for _, role := range []string{"admin", "member"} {
		backend("PUT", "/members/bob/role", `{"role":"`+role+`"}`)
		backend("PUT", "/members/cem/role", `{"role":"`+role+`"}`)
		sees("bob", "b")
	}
	backend("PUT", "/members/cem/hidden", `{"messages":[{"from":3,"to":4}]}`)
	sees("cem", "a")
}
