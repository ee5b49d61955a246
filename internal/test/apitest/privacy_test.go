package apitest

import (
	"bytes"
	"slices"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

func TestHiddenReadsStayHidden(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	b := newBackend(t, sharedServer(t))
	ann, bob, _ := b.trio()
	bob.must("PATCH /profile", object{"hide_reads": true})
	c := ann.direct(bob)
	seq := ann.say(c, "first")
	s := ann.connect(wire.Binary)
	// What ann can learn about bob's reading, by every route.
	view := func() (times, marks list) {
		state, synced := s.state(c), s.must(&wire.Request{Sync: &wire.Sync{}}).SyncPage.States[0]
		listed := s.must(&wire.Request{List: &wire.GetList{}}).ListPage.States[0]
		one, all, changes := ann.get(c.path()), ann.get("/conversations"), ann.get("/sync")
		members := s.must(&wire.Request{Members: &wire.ListMembers{Conversation: c.bytes()}}).Members.Members
		peer := members[slices.IndexFunc(members, func(m *wire.Member) bool { return m.User == "bob" })]
		changed := list{
			state.Changed, synced.Changed, listed.Changed, one.get("changed"),
			all.get("conversations.0.changed"), changes.get("conversations.0.changed"),
		}
		read := list{
			state.Peer.Read, synced.Peer.Read, listed.Peer.Read, peer.Read, one.get("peer.read"),
			all.get("conversations.0.peer.read"), changes.get("conversations.0.peer.read"),
		}
		return changed, read
	}
	timesBefore, unread := view()
	bob.must("PUT "+c.path("marks"), object{"delivered": seq, "read": seq})
	times, marks := view()
	equal(t, "times after a hidden read", times, timesBefore)
	equal(t, "marks after a hidden read", marks, unread)

	bob.must("PATCH /profile", object{"hide_reads": false})
	times, marks = view()
	equal(t, "times after turning the setting off", times, timesBefore)
	equal(t, "marks after turning the setting off", marks, unread)

	second := ann.say(c, "second")
	bob.must("PUT "+c.path("marks"), object{"delivered": second})
	s.await("the delivery", func(m *wire.ServerMessage) bool { return m.GetMarks().GetDelivered() == second })
	s.never("a hidden read", func(m *wire.ServerMessage) bool {
		return (m.GetMarks().GetRead() > 0 && m.Marks.User == "bob") || m.GetState().GetPeer().GetRead() > 0
	})
	bob.must("PUT "+c.path("marks"), object{"delivered": second, "read": second})
	equal(t, "the mark after the next read", s.state(c).Peer.Read, second)
}

// sees reports whether the session is shown a user's presence, and checks that a watch agrees.
func (s *socket) sees(u user, c conversation) bool {
	s.t.Helper()
	visible := func(p *wire.Presence) bool { return p.User == u.name && !p.Hidden }
	asked := s.must(&wire.Request{Presence: &wire.GetPresence{Users: names(u)}}).Presences.Presences
	watched := s.must(&wire.Request{Watch: &wire.Watch{Conversations: [][]byte{c.bytes()}}}).Presences.Presences
	equal(s.t, "visible through a watch", slices.ContainsFunc(watched, visible), visible(asked[0]))
	return visible(asked[0])
}

func TestPresenceNeedsParticipation(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	for kind, create := range map[string]func(by, with user) conversation{
		"direct": user.direct,
		"group":  func(by, with user) conversation { return by.group(with) },
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			ann, stranger, _ := newBackend(t, sharedServer(t)).trio()
			c := create(stranger, ann)
			stranger.say(c, "hello")
			s := stranger.connect(wire.Binary)
			equal(t, "visible while offline", s.sees(ann, c), false)
			own := ann.connect(wire.JSON)
			equal(t, "visible while online", s.sees(ann, c), false)
			equal(t, "the creator is visible", own.sees(stranger, c), true)
			stranger.say(c, "anyone?")
			s.awaitText("anyone?")
			s.never("presence", func(m *wire.ServerMessage) bool {
				return slices.ContainsFunc(m.GetPresences().GetPresences(), func(p *wire.Presence) bool { return p.User == "ann" && !p.Hidden })
			})
			ann.say(c, "yes")
			equal(t, "visible after an answer", s.sees(ann, c), true)
		})
	}
}

func TestPresenceInConversationsOfTheBackend(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, cem := b.trio()
	c := b.must("POST /admin/conversations", object{"as": "ann", "kind": "group", "title": "Order", "members": names(bob)}).conversation()
	b.must("POST "+c.admin("members"), object{"users": names(cem)})
	s := ann.connect(wire.Binary)
	equal(t, "an initial member is visible", s.sees(bob, c), true)
	equal(t, "an added member is visible", s.sees(cem, c), true)
}

func TestPresenceSharedWithAllMembers(t *testing.T) {
	t.Parallel()
	ann, stranger, _ := newBackend(t, sharedServer(t, devFlags...)).trio()
	equal(t, "visible", stranger.connect(wire.Binary).sees(ann, stranger.group(ann)), true)
}

func TestBlockingAStrangerShowsThemNothing(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	b := newBackend(t, sharedServer(t))
	ann, stranger, cem := b.trio()
	s, other := stranger.connect(wire.Binary), cem.direct(stranger)
	c := ann.connect(wire.Binary).must(&wire.Request{Block: &wire.Block{User: stranger.name}}).State.Conversation
	expectNothing := func(step string) {
		cem.say(other, step)
		s.awaitText(step)
		s.never("the conversation", func(m *wire.ServerMessage) bool { return bytes.Equal(m.GetState().GetConversation(), c) })
		s.fails(&wire.Request{State: &wire.GetState{Conversation: c}}, "not_member")
		equal(t, "list after "+step, stranger.get("/conversations").get("conversations.id"), list{other})
		equal(t, "sync after "+step, stranger.get("/sync").get("conversations.id"), list{other})
	}
	expectNothing("blocking")
	ann.must("DELETE /blocks/"+stranger.name, nil)
	expectNothing("unblocking")
	ann.say(ann.direct(stranger), "hello after all")
	s.awaitText("hello after all")
}
