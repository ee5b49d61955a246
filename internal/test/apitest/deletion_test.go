package apitest

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

func TestDeletedConversationIsGoneForEveryone(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	b := newBackend(t, sharedServer(t, devFlags...))
	ann, bob, _ := b.trio()
	all := []conversation{ann.direct(bob), ann.group(bob), ann.channel(bob)}
	store := client.NewMemoryStore()
	online, offline, session := b.open("bob", client.NewMemoryStore()), b.open("bob", store), ann.connect(wire.JSON)
	code := ann.must("POST "+all[1].path("invitations"), object{}).text("code")
	var files []string
	for _, c := range all {
		ann.say(c, secret)
		files = append(files, ann.attach(c, "file"))
		awaitHeld(t, online, c, secret)
		awaitHeld(t, offline, c, secret)
	}
	check(t, offline.Close())

	for i, c := range all {
		b.must("DELETE "+c.admin(), nil)
		b.must("DELETE "+c.admin(), nil)
		session.await("the deletion", func(m *wire.ServerMessage) bool {
			return m.GetState().GetDeleted() && m.State.Left && bytes.Equal(m.State.Conversation, c.bytes())
		})
		for _, path := range []string{c.path(), c.path("messages"), c.path("members"), c.path("media", files[i])} {
			bob.call("GET "+path, nil).fails("not_member")
		}
		b.call("GET "+c.admin("messages"), nil).fails("not_member")
		ann.call("POST "+c.path("messages"), object{"text": "late"}).fails("not_member")
	}
	b.user("cem").call("GET /invitations/"+code, nil).fails("bad_invite")
	equal(t, "the backend's list", b.get("/admin/conversations").get("conversations"), list{})
	equal(t, "a member's list", bob.get("/conversations").get("conversations"), list{})
	deleted, _ := b.feed("", "types=conversation.deleted", "subject")
	equal(t, "events", len(deleted), len(all))
	for _, path := range []string{"/admin/events?limit=1000", "/admin/users/ann/export", "/admin/search/messages?q=" + secret} {
		if r := b.get(path); revealsSecret(r.body) {
			t.Errorf("after the deletion: %v", r)
		}
	}
	for _, c := range all[:2] { // followers are removed in the background; see internal/leader/purge
		awaitHeld(t, online, c, "gone")
	}
	offline = b.open("bob", store)
	for _, c := range all[:2] {
		awaitHeld(t, offline, c, "gone")
	}
	awaitHeld(t, online, all[2], "gone")
	awaitHeld(t, offline, all[2], "gone")
}

func TestDeletedDirectConversationStartsAgain(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t, devFlags...))
	ann, bob, cem := b.trio()
	c, store := ann.direct(bob), client.NewMemoryStore()
	online, offline := b.open("bob", client.NewMemoryStore()), b.open("bob", store)
	last := ann.say(c, secret)
	awaitHeld(t, online, c, secret)
	awaitHeld(t, offline, c, secret)
	check(t, offline.Close())

	b.must("DELETE "+c.admin(), nil)
	equal(t, "the ID", ann.direct(bob), c)
	equal(t, "the next sequence", ann.say(c, "again"), last+1)
	equal(t, "unread", bob.get(c.path()).get("unread"), 1)
	expectNoSecret(b, []user{ann, bob}, c)
	awaitHeld(t, online, c, "again")
	awaitHeld(t, b.open("bob", store), c, "again") // it never learns of the deletion

	c = ann.direct(cem)
	ann.say(c, secret)
	cem.must("PUT /blocks/ann", nil)
	b.must("DELETE "+c.admin(), nil)
	ann.say(ann.direct(cem), secret+" although blocked")
	if r := cem.get(c.path("messages")); revealsSecret(r.body) {
		t.Errorf("the block has not outlasted the deletion: %v", r)
	}
}

func TestExternalIDOfDeletedConversation(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t, devFlags...))
	seen, find := map[conversation]bool{}, "/admin/conversations?external_id=ticket"
	for i := range 11 {
		request := object{"as": "ann", "kind": []string{"group", "group", "channel"}[i%3], "title": fmt.Sprint(i), "external_id": "ticket"}
		c := b.must("POST /admin/conversations", request).conversation()
		if seen[c] {
			t.Fatalf("creation %d has the ID of a deleted conversation", i)
		}
		seen[c] = true
		equal(t, "a repeated creation", b.must("POST /admin/conversations", request).conversation(), c)
		equal(t, "the search", b.get(find).get("conversations.title"), list{i})
		b.must("DELETE "+c.admin(), nil)
		equal(t, "the search after the deletion", b.get(find).get("conversations"), list{})
	}
}
