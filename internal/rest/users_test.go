package rest

import (
	"fmt"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
)

func (s *server) history(token, conversation, query string) Messages {
	s.t.Helper()
	var page Messages
	s.ask(token, "GET /conversations/"+conversation+"/messages"+query, "").into(&page)
	return page
}

func texts(p Messages) (out []string) {
	for _, m := range p.Messages {
		if m.Kind == "text" {
			out = append(out, m.Text)
		}
	}
	return out
}

func TestConversationOfUsers(t *testing.T) {
	s := start(t, Options{Rate: 1000, Burst: 1000})
	group, ann, bob := s.group("ann", "bob", "a/b c"), s.as("ann"), s.as("bob")
	at := "/conversations/" + group
	for i := range 5 {
		s.ask(ann, "POST "+at+"/messages", fmt.Sprintf(`{"text":"m%d","mentions":["bob"]}`, i)).into(nil)
	}
	if got := texts(s.history(bob, group, "?limit=2")); !slices.Equal(got, []string{"m3", "m4"}) {
		t.Errorf("the newest are %q", got)
	}
	if got := texts(s.history(bob, group, "?before=5&limit=2")); !slices.Equal(got, []string{"m1", "m2"}) {
		t.Errorf("those before 5 are %q", got)
	}
	if got := texts(s.history(bob, group, "?after=1&limit=2")); !slices.Equal(got, []string{"m0", "m1"}) {
		t.Errorf("those behind 1 are %q", got)
	}
	if p := s.history(bob, group, "?after=0&limit=2"); p.From != 1 || p.To != 2 {
		t.Errorf("from the beginning are %d to %d", p.From, p.To)
	}
	if p := s.history(bob, group, "?before=9&limit=2"); p.From != 5 || p.To != 6 {
		t.Errorf("before the 9th of 6 are %d to %d", p.From, p.To)
	}
	if p := s.history(bob, group, "?before=0"); len(p.Messages) != 0 {
		t.Errorf("before the beginning is %+v", p)
	}
	if p := s.history(bob, group, "?after=18446744073709551615"); len(p.Messages) != 0 || p.Last != 6 {
		t.Errorf("behind the end is %+v", p)
	}
	var badge Badge
	if s.ask(bob, "GET /badge", "").into(&badge); badge != (Badge{5, 1, 5, 0, 5, 0}) {
		t.Errorf("%+v waits for Bob", badge)
	}
	s.ask(bob, "PUT "+at+"/marks", `{"read":4}`).into(nil)
	s.ask(bob, "PATCH "+at+"/preferences", `{"pinned":true,"muted_until":"2999-01-01T00:00:00Z"}`).into(nil)
	var list List
	s.ask(bob, "GET /conversations", "").into(&list)
	if len(list.Pinned) != 1 || list.Pinned[0].Unread != 2 || list.Pinned[0].MutedUntil.Year() != 2999 || list.Pinned[0].Preview.Text != "m4" {
		t.Errorf("Bob's list is %+v", list)
	}
	s.ask(bob, "PATCH "+at+"/preferences", `{"muted_until":"2020-01-01T00:00:00Z"}`).into(nil)
	var c Conversation
	if s.ask(bob, "GET "+at, "").into(&c); !c.MutedUntil.IsZero() {
		t.Errorf("muted until %v", c.MutedUntil)
	}

	s.ask(bob, "DELETE "+at+"/members/"+url.PathEscape("a/b c"), "").refused(parley.NotAllowed)
	s.ask(ann, "PUT "+at+"/members/bob/role", `{"role":"admin"}`).into(nil)
	s.ask(bob, "DELETE "+at+"/members/"+url.PathEscape("a/b c"), "").into(nil)
	s.ask(bob, "PATCH "+at, `{"title":"new","description":"of us","policy":{"members_add":true}}`).into(nil)
	s.ask(ann, "GET "+at, "").into(&c)
	if c.Title != "new" || c.Description != "of us" || c.Policy == nil || !c.Policy.MembersAdd || c.Members != 2 {
		t.Errorf("the group is %+v", c)
	}
	var members Members
	if s.ask(ann, "GET "+at+"/members", "").into(&members); len(members.Members) != 2 {
		t.Errorf("members are %+v", members)
	}
}

func TestAmendedMessages(t *testing.T) {
	s := start(t, Options{})
	group, ann, bob := s.group("ann", "bob"), s.as("ann"), s.as("bob")
	one := "/conversations/" + group + "/messages/2"
	s.ask(ann, "POST /conversations/"+group+"/messages", `{"text":"first"}`).into(nil)
	s.ask(ann, "PATCH "+one, `{"text":"second"}`).into(nil)
	s.ask(bob, "PATCH "+one, `{"text":"third"}`).refused(parley.NotAllowed)
	s.ask(bob, "PUT "+one+"/reaction", `{"emoji":"👍"}`).into(nil)
	m := s.history(bob, group, "?after=1").Messages[0]
	if m.Text != "second" || m.Edited.IsZero() || len(m.Reactions) != 1 || !m.Reactions[0].Mine || !slices.Equal(m.Reactions[0].Users, []string{"bob"}) {
		t.Errorf("the message is %+v", m)
	}
	var edits Edits
	if s.ask(bob, "GET "+one+"/edits", "").into(&edits); len(edits.Edits) != 2 || edits.Edits[0].Text != "first" {
		t.Errorf("it was %+v", edits)
	}
	s.ask(bob, "DELETE "+one+"/reaction", "").into(nil)
	var changed Amendments
	s.ask(bob, "GET /conversations/"+group+"/amendments", "").into(&changed)
	if len(changed.Amendments) != 1 || changed.Amendments[0].Text != "second" || len(changed.Amendments[0].Reactions) != 0 {
		t.Errorf("changed is %+v", changed)
	}
	s.ask(bob, "DELETE "+one+"?everyone=true", "").refused(parley.NotAllowed)
	s.ask(ann, "DELETE "+one+"?everyone=true", "").into(nil)
	if m := s.history(bob, group, "?after=1").Messages[0]; !m.Deleted || m.Text != "" {
		t.Errorf("deleted it is %+v", m)
	}
	s.ask(ann, "PUT /conversations/"+group+"/marks", `{"read":2}`).into(nil)
	s.ask(ann, "DELETE "+one, "").into(nil)
	if p := s.history(ann, group, "?after=1"); len(p.Messages) != 0 || len(p.Withheld) != 1 || p.Withheld[0].Reason != "hidden" {
		t.Errorf("hidden it is %+v", p)
	}
}

func TestInvitations(t *testing.T) {
	s := start(t, Options{})
	group, ann, cem := s.group("ann", "bob"), s.as("ann"), s.as("cem")
	var i Invitation
	s.ask(ann, "POST /conversations/"+group+"/invitations", `{"uses":1}`).into(&i)
	var to Invited
	if s.ask(cem, "GET /invitations/"+i.Code, "").into(&to); to.ID != group || to.Members != 2 {
		t.Errorf("it leads to %+v", to)
	}
	var joined Conversation
	if s.ask(cem, "POST /invitations/"+i.Code+"/join", "").into(&joined); joined.ID != group || joined.Members != 3 {
		t.Errorf("joined is %+v", joined)
	}
	s.ask(s.as("dora"), "POST /invitations/"+i.Code+"/join", "").refused(parley.BadInvite)
	s.ask(ann, "POST /conversations/"+group+"/invitations", `{}`).into(&i)
	s.ask(ann, "DELETE /invitations/"+i.Code, "").into(nil)
	var left Invitations
	if s.ask(ann, "GET /conversations/"+group+"/invitations", "").into(&left); len(left.Invitations) != 0 {
		t.Errorf("there is still %+v", left)
	}
}

func TestSyncTellsWhatChanged(t *testing.T) {
	s := start(t, Options{})
	first, second, bob := s.group("ann", "bob"), s.group("ann", "bob"), s.as("bob")
	var all Changes
	if s.ask(bob, "GET /sync", "").into(&all); len(all.Conversations) != 2 || !all.Authoritative || all.More {
		t.Fatalf("at first %+v", all)
	}
	var page Changes
	if s.ask(bob, "GET /sync?limit=1", "").into(&page); len(page.Conversations) != 1 || !page.More || page.Conversations[0].ID != second {
		t.Errorf("the first page is %+v", page)
	}
	time.Sleep(2 * time.Millisecond) // what changed in the moment of the sync is told again
	s.ask(s.as("ann"), "POST /conversations/"+first+"/messages", `{"text":"x"}`).into(nil)
	var news Changes
	s.ask(bob, "GET /sync?cursor="+all.Cursor, "").into(&news)
	if len(news.Conversations) == 0 || news.Conversations[0].ID != first || news.Conversations[0].Unread != 1 {
		t.Errorf("then %+v", news)
	}
}

func TestProfilesAndBlocks(t *testing.T) {
	s := start(t, Options{})
	s.group("ann", "bob")
	ann, bob := s.as("ann"), s.as("bob")
	var p Profile
	if s.ask(ann, "PATCH /profile", `{"name":"Ann","last_seen_to":"nobody"}`).into(&p); p != (Profile{"ann", "Ann", "", "nobody", false, "", false}) {
		t.Errorf("the profile is %+v", p)
	}
	var others Profiles
	s.ask(bob, "GET /profiles?user=ann&user=nobody", "").into(&others)
	if !slices.Equal(others.Profiles, []Profile{{User: "ann", Name: "Ann"}, {User: "nobody"}}) {
		t.Errorf("Bob sees %+v", others)
	}
	s.ask(bob, "PUT /blocks/ann", "").into(nil)
	var c Conversation
	s.ask(ann, "POST /conversations", `{"kind":"direct","peer":"bob"}`).into(&c)
	s.ask(ann, "POST /conversations/"+c.ID+"/messages", `{"text":"x"}`).into(nil)
	if got := texts(s.history(bob, c.ID, "")); len(got) != 0 {
		t.Errorf("Bob is told %q", got)
	}
	s.ask(bob, "DELETE /blocks/ann", "").into(nil)
	s.ask(ann, "POST /conversations/"+c.ID+"/messages", `{"text":"y"}`).into(nil)
	if got := texts(s.history(bob, c.ID, "")); !slices.Equal(got, []string{"y"}) {
		t.Errorf("then Bob is told %q", got)
	}
	s.ask(ann, "DELETE /devices/00000000-0000-4000-8000-000000000001", "").refused(parley.BadRequest)
}
