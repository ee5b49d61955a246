package leader

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

func acknowledge(conversation []byte, delivered, read uint64) *wire.Request {
	return &wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: conversation, Delivered: delivered, Read: read}}}}
}

// Who hides what he has read is shown as one to whom it was delivered, in direct
// conversations, and sees of the other one no more than that. Nothing says when he read.
func TestHiddenReads(t *testing.T) {
	strict.Test(t)
	h := open(t, Options{}, chat.Options{}, "ann", "bob")
	const ann, bob = 0, 1
	room, group := h.direct(ann, "bob"), h.group(ann, "bob")
	h.say(ann, room, 1, "hello")
	h.say(bob, room, 1, "hello")
	h.say(ann, group, 1, "hello")
	m := h.ask(bob, &wire.Request{SetProfile: &wire.SetProfile{HideReads: proto.Bool(true)}})
	if p := m.Profiles.GetProfiles(); len(p) != 1 || !p[0].HideReads {
		t.Fatalf("set_profile: %v", m)
	}
	if p := h.ask(ann, &wire.Request{Profiles: &wire.GetProfiles{Users: []string{"bob"}}}).Profiles.Profiles[0]; p.HideReads {
		t.Errorf("others are told %v", p)
	}
	h.done(bob, acknowledge(room, 2, 0))
	h.done(bob, acknowledge(room, 2, 2))
	h.done(ann, acknowledge(room, 0, 2))
	for _, c := range []struct {
		user int
		peer string
	}{{ann, "bob"}, {bob, "ann"}} {
		told := pushes(h, c.user, marks)
		if len(told) != 1 || told[0].User != c.peer || told[0].Delivered != 2 || told[0].Read != 0 {
			t.Errorf("user %d was told %v", c.user, told)
		}
		shown := []*wire.Member{h.state(c.user, room).Peer}
		for _, st := range h.sync(c.user).States {
			if st.Peer != nil {
				shown = append(shown, st.Peer)
			}
		}
		for _, st := range h.ask(c.user, &wire.Request{List: &wire.GetList{}}).ListPage.States {
			if st.Peer != nil {
				shown = append(shown, st.Peer)
			}
		}
		for _, o := range h.ask(c.user, &wire.Request{Members: &wire.ListMembers{Conversation: room}}).Members.Members {
			if o.User == c.peer {
				shown = append(shown, o)
			} else if o.Read != 2 {
				t.Errorf("one's own marks are %v", o)
			}
		}
		if len(shown) != 4 {
			t.Errorf("shown %d times", len(shown))
		}
		for _, o := range shown {
			if o.Delivered != 2 || o.Read != 0 {
				t.Errorf("user %d is shown %v", c.user, o)
			}
		}
		if st := h.state(c.user, room); st.Read != 2 || st.Unread != 0 {
			t.Errorf("his own state is %v", st)
		}
	}
	h.done(bob, acknowledge(group, 2, 2))
	if told := pushes(h, ann, marks); len(told) != 2 || told[1].Read != 2 {
		t.Errorf("of the group ann was told %v", told)
	}
}

// Of two users of whom one has blocked the other, neither hears live of the other one,
// also not where both are members; and the blocked one does not learn of it.
func TestBlocking(t *testing.T) {
	h := open(t, Options{}, chat.Options{}, "ann", "bob", "carl")
	const ann, bob, carl = 0, 1, 2
	room, group := h.direct(ann, "bob"), h.group(carl, "ann", "bob")
	for _, user := range []int{ann, bob, carl} {
		h.watch(user, group)
	}
	block := func(off bool) *wire.State {
		t.Helper()
		m := h.ask(ann, &wire.Request{Block: &wire.Block{User: "bob", Off: off}})
		if m.State == nil || m.State.Blocked == off {
			t.Fatalf("block: %v", m)
		}
		return m.State
	}
	hides := func(subject string) func(*wire.ServerMessage) bool {
		return func(m *wire.ServerMessage) bool {
			p := m.GetPresences().GetPresences()
			return len(p) == 1 && p[0].User == subject && p[0].Hidden
		}
	}
	block(false)
	h.heard(bob, "that ann hides", hides("ann"))
	h.heard(ann, "that bob hides", hides("bob"))
	if p := h.presenceOf(bob, "ann"); !p.Hidden || p.Online {
		t.Errorf("the blocked one is shown %v", p)
	}
	if p := h.presenceOf(ann, "bob"); !p.Hidden || p.Online {
		t.Errorf("the blocking one is shown %v", p)
	}
	h.typing(ann, group, true)
	h.typing(bob, group, true)
	h.heard(carl, "that ann types", types("ann", true))
	h.heard(carl, "that bob types", types("bob", true))
	for user, name := range []string{"Ann", "Bob"} {
		if m := h.ask(user, &wire.Request{SetProfile: &wire.SetProfile{Name: &name}}); m.Profiles == nil {
			t.Fatalf("set_profile: %v", m)
		}
		h.heard(carl, "the profile of "+name, func(m *wire.ServerMessage) bool { return m.Profiles != nil && m.Profiles.Profiles[0].Name == name })
	}
	h.silent(ann, "he blocked bob")
	h.silent(bob, "he is blocked")

	before := len(pushes(h, ann, message))
	h.say(bob, room, 1, "do you hear me?") // he has his receipt
	if told := pushes(h, ann, message); len(told) != before {
		t.Errorf("ann was told %v", told[before:])
	}
	if st := h.state(ann, room); st.Unread != 0 || st.Last != 0 {
		t.Errorf("ann is shown %v", st)
	}
	if st := h.state(bob, room); st.Blocked || st.Last != 1 {
		t.Errorf("bob is shown %v", st)
	}
	h.say(bob, group, 1, "hello all") // in groups they read each other
	if told := pushes(h, ann, message); len(told) != before+1 {
		t.Errorf("of the group ann was told %v", told[before:])
	}
	block(true)
	h.heard(bob, "ann again", of("ann", true))
	h.say(bob, room, 2, "and now?")
	items := h.ask(ann, &wire.Request{History: &wire.History{Conversation: room}}).Page.Items
	if len(items) != 2 || items[0].Withheld == nil || items[1].Message.GetText() != "and now?" {
		t.Errorf("ann reads %v", items)
	}
	wantError(t, h.ask(ann, &wire.Request{Block: &wire.Block{User: "ann"}}), parley.BadRequest)
	wantError(t, h.ask(ann, &wire.Request{Block: &wire.Block{User: "nobody"}}), parley.UnknownUser)
}

// Where the operator wants it so, who was blocked is refused.
func TestBlockedIsRefused(t *testing.T) {
	h := open(t, Options{}, chat.Options{RefuseBlocked: true}, "ann", "bob")
	room := h.direct(0, "bob")
	seq := h.say(0, room, 1, "hello")
	if m := h.ask(0, &wire.Request{Block: &wire.Block{User: "bob"}}); m.State == nil {
		t.Fatalf("block: %v", m)
	}
	wantError(t, h.ask(1, h.text(1, room, 1, "hello")), parley.Blocked)
	wantError(t, h.ask(1, &wire.Request{React: &wire.React{Conversation: room, Seq: seq, Emoji: "👍"}}), parley.Blocked)
	if m := h.ask(0, &wire.Request{Block: &wire.Block{User: "bob", Off: true}}); m.State == nil {
		t.Fatalf("block: %v", m)
	}
	h.say(1, room, 1, "hello")
}
