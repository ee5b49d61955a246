package rest

import (
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

// An operator reads a reported message with what was said around it, and deletes it for
// everyone, also when its author has left.
func TestModeration(t *testing.T) {
	s := start(t, Options{})
	group, ann, bob := s.group("ann", "bob"), s.as("ann"), s.as("bob")
	for _, text := range []string{"before", "spam", "behind", "more spam"} {
		s.ask(bob, "POST /conversations/"+group+"/messages", `{"text":"`+text+`"}`).into(nil)
	}
	at := "/admin/conversations/" + group + "/messages"
	for query, want := range map[string][]string{
		"":                            {"before", "spam", "behind", "more spam"},
		"?after=1&limit=3":            {"before", "spam", "behind"},
		"?before=4&limit=1":           {"spam"},
		"?after=18446744073709551615": nil,
	} {
		var page Messages
		if s.ask(s.operator, "GET "+at+query, "").into(&page); !slices.Equal(texts(page), want) || page.Last != 5 {
			t.Errorf("%q has %+v; want %q", query, page, want)
		}
	}
	for range 2 { // the second time there is nothing to do
		s.ask(s.operator, "DELETE "+at+"/3", "").into(nil)
	}
	s.ask(bob, "DELETE /conversations/"+group+"/members/bob", "").into(nil)
	s.ask(s.operator, "DELETE "+at+"/5", "").into(nil)
	if left := s.history(ann, group, "?after=1"); !slices.Equal(texts(left), []string{"before", "", "behind", ""}) || !left.Messages[1].Deleted || !left.Messages[3].Deleted {
		t.Errorf("Ann reads %+v", left)
	}
}

// What somebody wrote to one whom he has blocked since can be read, and deleted.
func TestModerationOfWhoBlocks(t *testing.T) {
	s := start(t, Options{})
	s.group("ann", "bob")
	ann, bob := s.as("ann"), s.as("bob")
	var c Conversation
	s.ask(bob, "POST /conversations", `{"kind":"direct","peer":"ann"}`).into(&c)
	messages := "/conversations/" + c.ID + "/messages"
	s.ask(bob, "POST "+messages, `{"text":"of Bob"}`).into(nil)
	s.ask(bob, "PUT /blocks/ann", "").into(nil)
	s.ask(ann, "POST "+messages, `{"text":"to nobody"}`).into(nil)
	var page Messages
	if s.ask(s.operator, "GET /admin"+messages, "").into(&page); !slices.Equal(texts(page), []string{"of Bob", "to nobody"}) {
		t.Errorf("the operator reads %+v", page)
	}
	s.ask(bob, "DELETE "+messages+"/1?everyone=true", "").refused(parley.NotAllowed)
	for _, seq := range []string{"1", "2"} {
		s.ask(s.operator, "DELETE /admin"+messages+"/"+seq, "").into(nil)
	}
	if left := s.history(ann, c.ID, ""); len(left.Messages) != 2 || !left.Messages[0].Deleted || !left.Messages[1].Deleted {
		t.Errorf("Ann reads %+v", left)
	}
}

// Each of the two wants its scope, a key of the tenant, and a message that is there.
func TestModerationRefuses(t *testing.T) {
	s := start(t, Options{})
	group := s.group("ann", "bob")
	s.ask(s.as("ann"), "POST /conversations/"+group+"/messages", `{"text":"secret"}`).into(nil)
	reads, err := auth.CreateAPIKey(s.dir, "reads", 0, auth.ScopeRead)
	s.check(err)
	deletes, err := auth.CreateAPIKey(s.dir, "deletes", 0, auth.ScopeMessages)
	s.check(err)
	elsewhere, err := auth.CreateAPIKey(s.dir, "elsewhere", 7, auth.Scopes...)
	s.check(err)
	at, nowhere := "/admin/conversations/"+group+"/messages", "/admin/conversations/00000000-0000-4000-8000-000000000001/messages"
	s.until("the new keys are known", func() bool { return s.ask(elsewhere, "GET /admin/reports", "").status < 300 })
	for _, c := range []struct {
		key, what string
		code      parley.Code
	}{
		{deletes, "GET " + at, parley.NotAllowed},
		{reads, "DELETE " + at + "/2", parley.NotAllowed},
		{elsewhere, "GET " + at, parley.NotMember},
		{elsewhere, "DELETE " + at + "/2", parley.NotMember},
		{reads, "GET " + nowhere, parley.NotMember},
		{deletes, "DELETE " + nowhere + "/1", parley.NotMember},
		{reads, "GET /admin/conversations/x/messages", parley.BadRequest},
		{reads, "GET " + at + "?before=2&after=1", parley.BadRequest},
		{deletes, "DELETE " + at + "/1", parley.BadRequest}, // it tells who made the group
		{deletes, "DELETE " + at + "/3", parley.BadRequest},
		{deletes, "DELETE " + at + "/18446744073709551615", parley.BadRequest},
	} {
		s.ask(c.key, c.what, "").refused(c.code)
	}
	if page := s.history(s.as("bob"), group, ""); !slices.Equal(texts(page), []string{"secret"}) {
		t.Errorf("Bob reads %+v", page)
	}
}
