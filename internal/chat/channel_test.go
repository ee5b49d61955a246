package chat

import (
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// A member can compute the ids of a conversation's companions. There is no
// conversation of such an id, whatever the bytes of its row would say as one.
func TestCompanionIsNoConversation(t *testing.T) {
	w := open(t, Options{Engine: engine.Options{Partitions: 1}})
	u := w.users(2)
	channel := w.channelOf(u[0], u[1])
	said := w.say(u[0], channel, "hello")
	w.check(w.React(t.Context(), u[1].Identity, channel, said.Seq, "👍"))
	w.check(w.Leave(t.Context(), u[1].Identity, channel))
	w.check(w.React(t.Context(), u[0].Identity, channel, said.Seq, "👍"))
	w.mark(u[0], channel, said.Seq, said.Seq)
	w.check(w.Hide(t.Context(), u[0].Identity, channel, parley.SeqRange{From: 1, To: 1}))
	for _, id := range []parley.ConversationID{
		rules.FollowerOf(channel, u[1].User), rules.FollowerOf(channel, u[0].User), rules.AmendmentsOf(channel, said.Seq), rules.HiddenOf(channel, u[0].User),
	} {
		there := false
		w.check(w.Engine().Look(t.Context(), 0, id, func(_ *engine.View, c *engine.Conversation) { there = c != nil }))
		if !there {
			t.Errorf("%v: no such companion", id)
		}
		for _, err := range attempts(w, u[1], id) {
			want(t, err, parley.NotMember)
		}
		_, err := w.Join(t.Context(), u[1].Identity, codeOf(id, [16]byte{1}))
		want(t, err, parley.BadInvite)
	}
}

// listed reports whether a conversation is on the list of a user, or a user on that of a
// channel.
func (w *world) listed(of parley.UserID, c parley.ConversationID) bool {
	w.t.Helper()
	list, err := w.Engine().Conversations(w.t.Context(), of)
	w.check(err)
	return slices.ContainsFunc(list, func(l engine.Listed) bool { return l.Conversation == c && !l.Left })
}

// Whoever is given a role in a channel, or loses it, stays on one list of the two, and
// the version that his devices see never falls.
func TestChannelStaff(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	c := w.channelOf(u[0], u[1])
	said := w.say(u[0], c, "hello")
	version := parley.Version(0)
	look := func(role parley.Role, follows bool) {
		t.Helper()
		st := w.state(u[1], c)
		if st.Version <= version || st.Role != role || !w.listed(u[1].User, c) {
			t.Errorf("%v with version %d behind %d, listed: %v", st.Role, st.Version, version, w.listed(u[1].User, c))
		}
		if w.listed(parley.UserID(c), parley.ConversationID(u[1].User)) != follows {
			t.Errorf("on the channel's list: %v", !follows)
		}
		version = st.Version
	}
	for range 3 {
		w.check(w.MarkUnread(t.Context(), u[1].Identity, c, true))
		w.check(w.MarkUnread(t.Context(), u[1].Identity, c, false))
	}
	look(parley.RoleMember, true)
	w.check(w.SetRole(t.Context(), u[0].Identity, c, u[1].User, parley.RoleAdmin))
	look(parley.RoleAdmin, false)
	w.check(w.React(t.Context(), u[1].Identity, c, said.Seq, "👍"))
	look(parley.RoleAdmin, false)
	w.check(w.SetRole(t.Context(), u[0].Identity, c, u[1].User, parley.RoleMember))
	look(parley.RoleMember, true)
}

// Who has blocked the other one is mentioned nowhere, and finds nothing of it later.
func TestBlockedMentions(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	c := w.direct(u[0], u[1])
	mention := func() {
		d := w.draft(u[0], c, "you")
		d.Mentions = ids(u[1:])
		_, err := w.Send(t.Context(), u[0].Identity, d)
		w.check(err)
		w.sent[sender{u[0].Stream, c}]++
	}
	for i, step := range []struct {
		do   func()
		want int
	}{
		{mention, 1},
		{func() { w.check(w.Block(t.Context(), u[1].Identity, u[0].User, true)) }, 0},
		{mention, 0},
		{func() { w.check(w.Block(t.Context(), u[1].Identity, u[0].User, false)) }, 0},
		{mention, 1},
	} {
		step.do()
		if st := w.state(u[1], c); st.Mentions != step.want {
			t.Errorf("step %d: %d mentions, want %d", i, st.Mentions, step.want)
		}
	}
}

// A mark that does not know of the newest deletion is refused, or what it says would be
// counted for ever.
func TestStaleMark(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	c := w.direct(u[0], u[1])
	for range 3 {
		w.say(u[0], c, "hello")
	}
	w.check(w.Delete(t.Context(), u[0].Identity, c, 3))
	raw := func(k rules.Mark) parley.Code {
		k.Conversation, k.User = c, u[1].User
		return w.raw(engine.Command{Partition: w.Engine().Partition(0, c), Kind: rules.KindMark, Body: rules.AppendMark(nil, k)}).Code
	}
	if code := raw(rules.Mark{Read: 1, Ordinal: 1}); code != parley.Unavailable || w.state(u[1], c).Unread() != 2 {
		t.Errorf("without the deletion: %v, %d unread", code, w.state(u[1], c).Unread())
	}
	if code := raw(rules.Mark{Read: 1, Ordinal: 1, Gone: 1, Deletions: 1}); code != parley.OK || w.state(u[1], c).Unread() != 1 {
		t.Errorf("with it: %v, %d unread", code, w.state(u[1], c).Unread())
	}
}
