package apitest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// filtered follows the pages of a filtered list, and returns the titles.
func (b backend) filtered(query string) (titles []string) {
	b.t.Helper()
	for cursor := ""; ; {
		page := b.get("/admin/conversations?limit=2&" + query + "&cursor=" + cursor)
		for _, c := range page.get("conversations").(list) {
			title, _ := descend(c, "title").(string)
			titles = append(titles, title)
		}
		cursor, _ = page.get("cursor").(string)
		if cursor == "" {
			return titles
		}
	}
}

func TestListTickets(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t, devFlags...))
	ann, bob, agent := b.trio()
	other := newBackend(t, b.server)
	other.must("POST /admin/conversations", object{"as": "ann", "kind": "group", "title": "foreign", "metadata": object{"status": "open"}})
	ticket := func(title string, by user, status string) conversation {
		return b.must("POST /admin/conversations", object{
			"as":       by.name,
			"kind":     "group",
			"title":    title,
			"members":  names(agent),
			"metadata": object{"status": status, "tags": list{"a,b", title}},
		}).conversation()
	}
	first, second, third := ticket("first", ann, "open"), ticket("second", bob, "open"), ticket("third", ann, "closed")
	ann.must("PUT /blocks/bob", nil) // its hidden conversation is not listed
	equal(t, "open tickets", b.filtered("metadata=status:open"), []string{"second", "first"})

	b.must("POST /admin/conversations", object{"as": "bob", "kind": "channel", "title": "news"})
	ann.say(first, "help")
	bob.say(second, "help")
	agent.say(second, "done")
	b.must("PATCH "+second.admin(), object{"description": "a system message is not the last message"})
	b.must("PATCH "+third.admin(), object{"metadata": object{"status": "open"}})
	for query, want := range map[string][]string{
		"order=activity":                        {"third", "second", "first", "news"},
		"kind=channel":                          {"news"},
		"kind=direct":                           nil,
		"kind=channel&_=1&_t=":                  {"news"},
		"member=ann":                            {"third", "first"},
		"member=bob&member=cem":                 {"second"},
		"metadata=status:closed":                nil,
		"metadata=tags:a,b&metadata=tags:first": {"first"},
		"metadata=status:open&last_message_not_from=cem":                 {"third", "first"},
		"kind=group&last_message_not_from=cem&last_message_not_from=ann": {"third"},
	} {
		equal(t, query, b.filtered(query), want)
	}
	ann.must("DELETE "+first.path("members", "ann"), nil)
	equal(t, "after leaving", b.filtered("member=ann"), []string{"third"})
	b.must("DELETE "+third.admin(), nil)
	equal(t, "after a deletion", b.filtered("metadata=status:open"), []string{"first", "second"})
	direct := bob.direct(agent)
	equal(t, "direct conversations", len(b.filtered("kind=direct")), 1)
	b.must("DELETE "+direct.admin(), nil)
	equal(t, "after its deletion", len(b.filtered("kind=direct")), 0)
	bob.direct(agent)
	equal(t, "after it has begun again", len(b.filtered("kind=direct&member=bob")), 1)

	for query, word := range map[string]string{
		"status=open": `"status"`, "member=": "empty", "kind=group&kind=direct": "one value", "metadata=open": "key:value",
		"member=ann;kind=group": "query string", "external_id=a&kind=group": "combined", "kind=ticket": "kind",
		"member=ann&cursor=" + b.get("/admin/conversations?limit=1").text("cursor"): "cursor",
	} {
		b.call("GET /admin/conversations?"+query, nil).fails("bad_request", word)
	}
	b.call("GET /admin/conversations?last_message_not_from=nobody", nil).fails("unknown_user", "nobody")
}

func TestOnlyTheBackendSetsNames(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t, "--set-names", "backend"))
	ann := b.user("ann")
	b.must("POST /admin/users", object{"users": list{object{"user": "ann", "name": "Ann"}}})
	s := ann.connect(wire.Binary)
	equal(t, "cannot_set_name", s.conn.Welcome().CannotSetName, true)
	for _, name := range []string{"Support", ""} {
		s.fails(&wire.Request{SetProfile: &wire.SetProfile{Name: &name}}, "not_allowed", "backend")
		ann.call("PATCH /profile", object{"name": name, "picture": "refused"}).fails("not_allowed", "backend")
	}
	equal(t, "the picture after a refusal", ann.get("/profile").get("picture"), nil)
	s.must(&wire.Request{SetProfile: &wire.SetProfile{Name: new("Ann"), Picture: new("a")}})
	equal(t, "the name", ann.must("PATCH /profile", object{"name": "Ann", "picture": "b"}).get("name"), "Ann")
	b.erase(ann, true)

	free := newBackend(t, sharedServer(t, devFlags...)).user("ann").connect(wire.Binary)
	equal(t, "cannot_set_name by default", free.conn.Welcome().CannotSetName, false)
}

func TestUserMetadata(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t, devFlags...))
	ann, bob, _ := b.trio()
	set := func(user object) *response { return b.call("POST /admin/users", object{"users": list{user}}) }
	own, watcher, plan := ann.connect(wire.Binary), bob.connect(wire.Binary), object{"plan": "secret"}
	c := ann.direct(bob)
	ann.say(c, "hello")
	watcher.must(&wire.Request{Watch: &wire.Watch{Conversations: [][]byte{c.bytes()}}})
	set(object{"user": "ann", "metadata": plan}).ok()
	own.await("the own profile", func(m *wire.ServerMessage) bool { return strings.Contains(fmt.Sprint(m.Profiles), "secret") })
	set(object{"user": "ann", "name": "Ann"}).ok()
	ann.must("PATCH /profile", object{"hide_reads": true})

	equal(t, "for the user", ann.get("/profile").get("metadata"), plan)
	equal(t, "for the backend", b.get("/admin/users/ann").get("metadata"), plan)
	events, _ := b.feed("oldest", "types=user.updated", "data.metadata")
	equal(t, "in events", events, list{plan, plan})
	for what, text := range map[string]string{
		"the list":   string(b.get("/admin/users").body),
		"the export": string(b.get("/admin/users/ann/export").body),
	} {
		equal(t, "in "+what, strings.Contains(text, `"metadata":{"plan":"secret"}`), true)
	}
	watcher.await("the new name", func(m *wire.ServerMessage) bool { return strings.Contains(fmt.Sprint(m.Profiles), "Ann") })
	seen := fmt.Sprint(watcher.must(&wire.Request{Profiles: &wire.GetProfiles{Users: names(ann)}}), watcher.pushed(),
		bob.get("/profiles?user=ann"), bob.get("/users?q=ann"))
	equal(t, "for another user: "+seen, strings.Contains(seen, "secret"), false)

	ann.call("PATCH /profile", object{"metadata": object{"plan": "free"}}).fails("bad_request", "metadata")
	set(object{"user": "ann", "metadata": object{"a": strings.Repeat("a", 2048)}}).fails("too_large", "metadata")
	set(object{"user": "ann", "metadata": object{}}).ok()
	equal(t, "after removal", ann.get("/profile").get("metadata"), nil)
	set(object{"user": "ann", "metadata": plan}).ok()
	b.erase(ann, false)
	equal(t, "after erasure", b.user("ann").get("/profile").get("metadata"), nil)
	events, _ = b.feed("oldest", "types=user.updated", "data")
	equal(t, "in events after erasure", strings.Contains(fmt.Sprint(events), "secret"), false)
}

func TestEarlierMessagesForNewMembers(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	b := newBackend(t, sharedServer(t, devFlags...))
	ann, bob, cem := b.trio()
	dora, s := b.user("dora"), ann.connect(wire.Binary)
	reads := func(u user, c conversation) bool {
		return strings.Contains(string(u.get(c.path("messages")).body), "earlier")
	}
	sharing := func(u user) object { return object{"users": names(u), "share_history": true} }

	open := b.must("POST /admin/conversations", object{"as": "ann", "kind": "group", "open_history": true}).conversation()
	ann.say(open, "earlier")
	ann.must("POST "+open.path("members"), object{"users": names(bob)})
	equal(t, "with open history", reads(bob, open), true)
	equal(t, "over the socket",
		s.must(&wire.Request{Create: &wire.Create{Title: "Open", OpenHistory: true}}).State.Policy.GetOpenHistory(), true)
	s.fails(&wire.Request{Create: &wire.Create{Peer: "bob", OpenHistory: true}}, "bad_request", "open_history")

	c := ann.group()
	ann.say(c, "earlier")
	ann.must("POST "+c.path("members"), object{"users": names(bob)})
	ann.must("PUT "+c.path("members", "bob", "role"), object{"role": "admin"})
	bob.call("POST "+c.path("members"), sharing(cem)).fails("not_allowed", "share_history")
	s.must(&wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c.bytes(), Add: names(cem), ShareHistory: true}})
	ann.must("PATCH "+c.path(), object{"policy": object{"members_add": true}})
	cem.call("POST "+c.path("members"), sharing(dora)).fails("not_allowed", "share_history")
	b.must("POST "+c.admin("members"), sharing(dora))
	equal(t, "bob, cem and dora read", []bool{reads(bob, c), reads(cem, c), reads(dora, c)}, []bool{false, true, true})

	shared, _ := b.feed("oldest", "types=member.added", "data")
	equal(t, "events with share_history", strings.Count(fmt.Sprint(shared), "share_history:true"), 2)
	created, _ := b.feed("oldest", "types=conversation.created", "data")
	equal(t, "events with open_history", strings.Count(fmt.Sprint(created), "open_history:true"), 2)
}
