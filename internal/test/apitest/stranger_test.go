package apitest

import (
	"slices"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/wire"
)

// waiting returns the total, the mentions and the threads of a session's badge.
func waiting(s *socket) list {
	b := s.must(&wire.Request{Badge: &wire.GetBadge{}}).Badge
	return list{b.Total, b.Mentions, b.Threads}
}

// leaves checks that a user's state says whether they can leave, and that the server acts accordingly.
func (u user) leaves(what string, c conversation, want bool) {
	u.t.Helper()
	equal(u.t, what+": may leave", slices.Contains(u.get(c.path()).sorted("may"), "leave"), want)
	equal(u.t, what+": has left", u.call("DELETE "+c.path("members", u.name), nil).code() == "", want)
}

func TestOnlyTheBackendForbidsLeaving(t *testing.T) {
	t.Parallel()
	b := newBackend(t, ownServer(t))
	eve, bob, cem := b.trio()
	type step func(c conversation)
	rule := func(role string) object { return object{"permissions": object{"leave": role}} }
	byEve := func(role string) step {
		return func(c conversation) { eve.must("PATCH "+c.path("controls"), rule(role)) }
	}
	byBackend := func(change object) step { return func(c conversation) { b.must("PATCH "+c.admin("controls"), change) } }
	restrict := func(c conversation) {
		eve.must("PUT "+c.path("members", bob.name, "silence"), object{"until": farFuture})
		eve.must("PATCH "+c.path("controls"), object{"frozen": true})
	}
	cases := []struct {
		name             string
		steps            []step
		free, afterBlock bool
	}{
		{"her rule", []step{byEve("nobody")}, true, true},
		{"her rule for admins", []step{byEve("admin"), restrict}, true, true},
		{"the backend's rule", []step{byBackend(rule("nobody")), restrict}, false, false},
		{"the backend's rule, which she repeats", []step{byBackend(rule("nobody")), byEve("nobody")}, false, false},
		{"her rule after the backend's", []step{byBackend(rule("nobody")), byBackend(rule("default")), byEve("nobody")}, true, true},
	}
	made := make([][]conversation, len(cases))
	for i := range cases {
		made[i] = []conversation{eve.group(bob, cem), eve.channel(bob, cem)}
	}
	created := b.must("POST /admin/conversations", object{
		"as": eve.name, "kind": "group", "title": "Order", "members": names(bob), "controls": rule("nobody"),
	}).conversation()
	inherited := eve.channel(bob, cem)
	eve.must("PUT "+inherited.path("members", bob.name, "role"), object{"role": "owner"})
	eve.leaves("one of two owners", inherited, true)
	bob.leaves("a channel's last admin", inherited, false)

	bob.must("PUT /blocks/"+eve.name, nil)
	cem.must("PUT /blocks/"+bob.name, nil) // who is no admin
	for i, x := range cases {
		for _, c := range made[i] {
			for _, s := range x.steps {
				s(c)
			}
			cem.leaves(x.name, c, x.free)
			bob.leaves(x.name+", after a block", c, x.afterBlock)
		}
	}
	bob.leaves("the backend's rule at creation", created, false)
	bob.leaves("a channel that she left to him", inherited, true)
	check(t, b.server.stop())
	if shards == "" {
		_, err := server.Run(t.Context(), "verify", b.server.Data)
		check(t, err)
	}
	b.server.start(t)
}

func TestCreationFillsOnlyEmptyMetadata(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, eve, cem := b.trio()
	for peer, want := range map[user]string{eve: "backend", cem: "peer"} {
		ann.must("PUT /blocks/"+peer.name, nil)
		c := ann.direct(peer) // it stays dormant
		if want == "backend" {
			b.must("PATCH "+c.admin(), object{"metadata": object{"by": want}})
		}
		peer.must("POST /conversations", object{"kind": "direct", "peer": ann.name, "metadata": object{"by": "peer"}})
		equal(t, "author of the metadata", b.get(c.admin()).get("metadata.by"), want)
	}
}

func TestBlockerGetsTheirStateInOrder(t *testing.T) {
	t.Parallel()
	eve, bob, _ := newBackend(t, sharedServer(t)).trio()
	c := eve.group(bob)
	root := eve.say(c, "look")
	bob.must("PUT /blocks/"+eve.name, nil)
	s := bob.connect(wire.Binary)
	bob.must("POST "+c.path("messages"), object{"text": "stop", "thread": root, "thread_only": true})
	s.awaitText("stop")
	s.await("the corrected state", func(m *wire.ServerMessage) bool { return m.GetState().GetUnreadBlocked() == 1 })
	pushes := slices.DeleteFunc(s.pushed(), func(m *wire.ServerMessage) bool { return m.Message == nil && m.GetState().GetLast() <= root })
	if pushes[0].State == nil {
		t.Errorf("no state precedes the reply: %v", pushes)
	}
}
