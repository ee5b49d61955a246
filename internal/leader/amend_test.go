package leader

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// pushes are those of a kind that a user's session was told so far. What a request has
// brought about is among them once it is answered.
func pushes[T any](h *house, user int, kind func(*wire.ServerMessage) *T) (list []*T) {
	h.sockets.mu.Lock()
	defer h.sockets.mu.Unlock()
	for _, m := range h.sockets.told[wire.SessionID(user+1)] {
		if p := kind(m); m.ReplyTo == 0 && p != nil {
			list = append(list, p)
		}
	}
	return list
}

func amendment(m *wire.ServerMessage) *wire.Amendment { return m.Amendment }
func message(m *wire.ServerMessage) *wire.Message     { return m.Message }
func marks(m *wire.ServerMessage) *wire.MarksChanged  { return m.Marks }
func state(m *wire.ServerMessage) *wire.State         { return m.State }

// done insists on a request that changes something.
func (h *house) done(user int, q *wire.Request) {
	h.t.Helper()
	if m := h.ask(user, q); m.Done == nil {
		h.t.Fatalf("answer = %v to %v", m, q)
	}
}

func (h *house) say(user int, conversation []byte, number uint32, text string) uint64 {
	h.t.Helper()
	m := h.ask(user, h.text(user, conversation, number, text))
	if m.Sent == nil {
		h.t.Fatalf("answer = %v", m)
	}
	return m.Sent.Seq
}

func (h *house) state(user int, conversation []byte) *wire.State {
	h.t.Helper()
	m := h.ask(user, &wire.Request{State: &wire.GetState{Conversation: conversation}})
	if m.State == nil {
		h.t.Fatalf("state: %v", m)
	}
	return m.State
}

// Whoever belongs hears of each change of a message, and nobody else; and a device that
// was away finds the same by the versions.
func TestAmendments(t *testing.T) {
	strict.Test(t)
	h := open(t, Options{}, chat.Options{}, "ann", "bob", "carl", "eve")
	const ann, bob, carl, eve = 0, 1, 2, 3
	room := h.group(ann, "bob", "carl")
	first := h.say(ann, room, 1, "helo")
	second := h.say(bob, room, 1, "secret")
	known := h.ask(carl, &wire.Request{History: &wire.History{Conversation: room}}).Page.Version

	h.done(ann, &wire.Request{Edit: &wire.Edit{Conversation: room, Seq: first, Text: "hello"}})
	h.done(bob, &wire.Request{React: &wire.React{Conversation: room, Seq: first, Emoji: "👋"}})
	h.done(ann, &wire.Request{Delete: &wire.Delete{Conversation: room, Ranges: []*wire.SeqRange{{From: second, To: second}}, ForEveryone: true}})
	for _, user := range []int{ann, bob, carl} {
		told := pushes(h, user, amendment)
		if len(told) != 3 || string(told[0].Conversation) != string(room) {
			t.Fatalf("user %d was told %v", user, told)
		}
		if a := told[0]; a.Seq != first || a.By != "ann" || a.Body.GetText() != "hello" || a.EditedAt == 0 || a.Version <= known {
			t.Errorf("the edit is told as %v", a)
		}
		if a := told[1]; a.Seq != first || a.By != "bob" || a.Emoji != "👋" || a.Body != nil || len(a.Reactions) != 1 || a.Reactions[0].Users[0] != "bob" || a.Reactions[0].Mine {
			t.Errorf("the reaction is told as %v", a)
		}
		if a := told[2]; a.Seq != second || a.By != "ann" || !a.Deleted {
			t.Errorf("the deletion is told as %v", a)
		}
	}
	if told := pushes(h, eve, amendment); len(told) > 0 {
		t.Errorf("a stranger was told %v", told)
	}

	if st := h.state(carl, room); st.Amended <= known || st.Unread != 1 {
		t.Errorf("state = %v, with changes since %d", st, known)
	}
	page := h.ask(carl, &wire.Request{Amendments: &wire.GetAmendments{Conversation: room, Since: known}}).Amendments
	if len(page.GetAmendments()) != 2 || page.Amendments[0].Body.GetText() != "hello" || len(page.Amendments[0].Reactions) != 1 || !page.Amendments[1].Deleted {
		t.Fatalf("amendments = %v", page)
	}
	if again := h.ask(carl, &wire.Request{Amendments: &wire.GetAmendments{Conversation: room, Since: page.Version}}).Amendments; len(again.GetAmendments()) != 0 {
		t.Errorf("news since the newest version: %v", again)
	}
	edits := h.ask(carl, &wire.Request{Edits: &wire.GetEdits{Conversation: room, Seq: first}}).Edits
	if len(edits.GetBodies()) != 2 || edits.Bodies[0].Text != "helo" || edits.Bodies[1].Text != "hello" || edits.Bodies[1].At < edits.Bodies[0].At {
		t.Errorf("edits = %v", edits)
	}

	wantError(t, h.ask(bob, &wire.Request{Edit: &wire.Edit{Conversation: room, Seq: first, Text: "forged"}}), parley.NotAllowed)
	wantError(t, h.ask(ann, &wire.Request{Edit: &wire.Edit{Conversation: room, Seq: second, Text: "deleted"}}), parley.TooLate)
	for _, q := range []*wire.Request{
		{Edit: &wire.Edit{Conversation: room, Seq: first, Text: "forged"}},
		{React: &wire.React{Conversation: room, Seq: first, Emoji: "👋"}},
		{Delete: &wire.Delete{Conversation: room, Ranges: []*wire.SeqRange{{From: first, To: first}}, ForEveryone: true}},
		{Delete: &wire.Delete{Conversation: room, Ranges: []*wire.SeqRange{{From: first, To: first}}}},
		{Amendments: &wire.GetAmendments{Conversation: room}},
		{Edits: &wire.GetEdits{Conversation: room, Seq: first}},
	} {
		wantError(t, h.ask(eve, q), parley.NotMember)
	}
}

// What a user deletes for himself is gone on all his devices, and on nobody else's.
func TestDeletedForOneself(t *testing.T) {
	h := open(t, Options{}, chat.Options{}, "ann", "ann", "bob")
	const ann, tablet, bob = 0, 1, 2
	room := h.direct(ann, "bob")
	for n := range uint32(4) {
		h.say(bob, room, n+1, "hello")
	}
	hide := func(from, to uint64) *wire.Request {
		return &wire.Request{Delete: &wire.Delete{Conversation: room, Ranges: []*wire.SeqRange{{From: from, To: to}}}}
	}
	wantError(t, h.ask(ann, hide(2, 3)), parley.NotAllowed) // not read yet
	h.done(ann, &wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: room, Read: 4}}}})
	before := h.state(ann, room).Amended
	h.done(ann, hide(2, 3))
	if st := pushes(h, tablet, state); st[len(st)-1].Amended <= before {
		t.Errorf("the other device is told %v", st[len(st)-1])
	}
	page := h.ask(tablet, &wire.Request{Amendments: &wire.GetAmendments{Conversation: room, Since: before}}).Amendments
	if len(page.GetHidden()) != 1 || page.Hidden[0].From != 2 || page.Hidden[0].To != 3 {
		t.Errorf("amendments = %v", page)
	}
	items := h.ask(tablet, &wire.Request{History: &wire.History{Conversation: room}}).Page.Items
	if len(items) != 3 || items[1].Withheld.GetReason() != wire.Withheld_HIDDEN || items[1].Withheld.To != 3 {
		t.Errorf("history = %v", items)
	}
	if items := h.ask(bob, &wire.Request{History: &wire.History{Conversation: room}}).Page.Items; len(items) != 4 {
		t.Errorf("the other one's history = %v", items)
	}
	if told := pushes(h, bob, amendment); len(told) > 0 {
		t.Errorf("the other one was told %v", told)
	}
}

// Of what a user has hidden, and of what was changed before he came back, his state alone tells.
// It comes before a reaction that is told together with it: behind that, nobody would ask. Who
// lacks nothing hears of the reaction first.
func TestStateBeforeANewerChange(t *testing.T) {
	h := open(t, Options{}, chat.Options{}, "ann", "ann", "bob", "carl")
	const ann, tablet, bob, carl = 0, 1, 2, 3
	room := h.group(ann, "bob", "carl")
	seq := h.say(bob, room, 1, "hello")
	h.done(ann, acknowledge(room, seq, seq))
	h.done(ann, &wire.Request{Delete: &wire.Delete{Conversation: room, Ranges: []*wire.SeqRange{{From: seq, To: seq}}}})
	h.done(bob, &wire.Request{React: &wire.React{Conversation: room, Seq: seq, Emoji: "👋"}})

	// The same once more, as one round of the applier, in which carl comes back too.
	id, version := parley.ConversationID(room), parley.Version(h.state(ann, room).Amended)
	var all []parley.UserID
	for _, user := range []int{ann, bob, carl} {
		all = append(all, h.users[user].User)
	}
	tenant, by := h.users[bob].Tenant, h.users[bob].User
	back := parley.Message{Seq: 9, Kind: parley.KindSystem, From: by, Event: &parley.Event{Type: parley.EventAdded, Users: all[2:]}}
	h.router.Deliver([]chat.Told{
		{Tenant: tenant, Conversation: id, Version: version - 1, To: all[:1]},
		{Tenant: tenant, Conversation: id, Version: version - 1, To: all, Seq: back.Seq, Message: back},
		{Tenant: tenant, Conversation: id, Version: version, To: all, Amendment: &chat.Amendment{
			Seq: parley.Seq(seq), Amended: parley.Amended{Version: version}, Kind: parley.KindText, By: by, Emoji: "👋",
		}},
	})
	for user, stateFirst := range map[int]bool{tablet: true, carl: true, bob: false} {
		told := pushes(h, user, func(m *wire.ServerMessage) *wire.ServerMessage { return m })
		told = told[len(told)-3:]
		if stateFirst {
			told[1], told[2] = told[2], told[1]
		}
		if told[0].Message == nil || told[1].Amendment == nil || told[2].State.GetAmended() != uint64(version) {
			t.Errorf("user %d, state first %v: told %v", user, stateFirst, told)
		}
	}
}

// What a message has besides its body comes with it, live and later.
func TestExtrasOfSends(t *testing.T) {
	h := open(t, Options{}, chat.Options{}, "ann", "bob", "carl")
	room := h.group(0, "bob", "carl")
	first := h.say(1, room, 1, "who comes?")
	q := h.text(0, room, 1, "bob and I")
	q.Send.ReplyTo, q.Send.Forwarded, q.Send.Mentions = first, true, []string{"bob"}
	sent := h.ask(0, q)
	if sent.Sent == nil {
		t.Fatalf("answer = %v", sent)
	}
	items := h.ask(2, &wire.Request{History: &wire.History{Conversation: room, From: sent.Sent.Seq}}).Page.Items
	told := pushes(h, 2, message)
	for _, m := range []*wire.Message{items[0].Message, told[len(told)-1]} {
		if m.ReplyTo != first || !m.Forwarded || len(m.Mentions) != 1 || m.Mentions[0] != "bob" {
			t.Errorf("message = %v", m)
		}
	}
	if bob, carl := h.state(1, room), h.state(2, room); bob.Mentions != 1 || carl.Mentions != 0 {
		t.Errorf("%d and %d mentions", bob.Mentions, carl.Mentions)
	}
	again := h.ask(0, q)
	if again.Sent == nil || again.Sent.Seq != sent.Sent.Seq {
		t.Errorf("answer to a repeat = %v", again)
	}
	stranger := h.text(0, room, 2, "hello")
	stranger.Send.Mentions = []string{"nobody"}
	wantError(t, h.ask(0, stranger), parley.UnknownUser)
}
