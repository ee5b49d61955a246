package leader

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/request"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// A group says what it is, and its policies hold.
func TestDescribe(t *testing.T) {
	h := open(t, Options{}, chat.Options{}, "ann", "bob", "eve")
	const ann, bob, eve = 0, 1, 2
	room := h.group(ann, "bob")
	describe := func(q *wire.Describe) *wire.Request {
		q.Conversation = room
		return &wire.Request{Describe: q}
	}
	h.done(ann, describe(&wire.Describe{
		Description: proto.String("what we do"), Picture: proto.String("team.png"), Policy: &wire.Policy{AdminsSend: true},
	}))
	st := h.state(bob, room)
	if st.Description != "what we do" || st.Picture != "team.png" || !st.Policy.GetAdminsSend() || st.Policy.MembersEdit || st.Members != 2 {
		t.Errorf("state = %v", st)
	}
	if told := pushes(h, bob, state); told[len(told)-1].Picture != "team.png" {
		t.Errorf("bob was told %v", told)
	}
	wantError(t, h.ask(bob, h.text(bob, room, 1, "may I?")), parley.NotAllowed)
	wantError(t, h.ask(bob, describe(&wire.Describe{Picture: proto.String("bob.png")})), parley.NotAllowed)
	wantError(t, h.ask(eve, describe(&wire.Describe{Picture: proto.String("eve.png")})), parley.NotMember)
	h.done(ann, describe(&wire.Describe{Policy: &wire.Policy{MembersEdit: true}}))
	h.say(bob, room, 1, "I may")
	h.done(bob, describe(&wire.Describe{Picture: proto.String("bob.png")}))
}

// A stranger with a code sees where it leads to, and joins; without one he learns nothing.
func TestInvitations(t *testing.T) {
	h := open(t, Options{}, chat.Options{}, "ann", "bob", "eve", "carl")
	const ann, bob, eve, carl = 0, 1, 2, 3
	room := h.group(ann, "bob")
	invite := &wire.Request{Invite: &wire.Invite{Conversation: room, Uses: 1, Expires: time.Now().Add(time.Hour).UnixMicro()}}
	made := h.ask(ann, invite).Invites.GetInvites()
	if len(made) != 1 || made[0].Left != 1 || made[0].By != "ann" || made[0].Code == "" {
		t.Fatalf("invite: %v", made)
	}
	code := made[0].Code
	wantError(t, h.ask(bob, invite), parley.NotAllowed)
	wantError(t, h.ask(bob, &wire.Request{Invites: &wire.ListInvites{Conversation: room}}), parley.NotAllowed)
	wantError(t, h.ask(eve, &wire.Request{Invites: &wire.ListInvites{Conversation: room}}), parley.NotMember)
	wantError(t, h.ask(eve, &wire.Request{LookAtInvite: &wire.LookAtInvite{Code: "made up"}}), parley.BadInvite)

	shown := h.ask(eve, &wire.Request{LookAtInvite: &wire.LookAtInvite{Code: code}}).Invited
	if shown.GetTitle() != "room" || shown.Members != 2 || shown.Kind != wire.ConversationKind_CONVERSATION_GROUP {
		t.Errorf("look_at_invite: %v", shown)
	}
	if st := h.ask(eve, &wire.Request{Join: &wire.Join{Code: code}}).State; st.GetRole() != wire.Role_ROLE_MEMBER || string(st.Conversation) != string(room) {
		t.Fatalf("join: %v", st)
	}
	told := pushes(h, bob, message)
	if e := told[len(told)-1].Event; e.GetType() != wire.EventType_EVENT_JOINED || told[len(told)-1].From != "eve" {
		t.Errorf("bob was told %v", told)
	}
	h.say(eve, room, 1, "hello")
	wantError(t, h.ask(carl, &wire.Request{Join: &wire.Join{Code: code}}), parley.BadInvite) // it was used up

	code = h.ask(ann, &wire.Request{Invite: &wire.Invite{Conversation: room}}).Invites.Invites[0].Code
	if list := h.ask(ann, &wire.Request{Invites: &wire.ListInvites{Conversation: room}}).Invites.GetInvites(); len(list) != 1 || list[0].Code != code {
		t.Errorf("invites: %v", list)
	}
	h.done(ann, &wire.Request{TakeBackInvite: &wire.TakeBackInvite{Code: code}})
	wantError(t, h.ask(carl, &wire.Request{Join: &wire.Join{Code: code}}), parley.BadInvite)
}

// The list has the newest messages first, pinned ones before them, and archived ones apart.
func TestListAndBadge(t *testing.T) {
	h := open(t, Options{}, chat.Options{}, "ann", "bob", "eve")
	const ann, bob, eve = 0, 1, 2
	var rooms [][]byte
	for range 5 {
		rooms = append(rooms, h.group(bob, "ann"))
	}
	for _, room := range rooms {
		h.say(bob, room, 1, strings.Repeat("é", 300))
	}
	h.done(ann, &wire.Request{Prefer: &wire.Prefer{Conversation: rooms[0], Pin: proto.Bool(true)}})
	h.done(ann, &wire.Request{Prefer: &wire.Prefer{Conversation: rooms[1], Archive: proto.Bool(true)}})
	list := func(user int, q *wire.GetList) *wire.ListPage {
		t.Helper()
		m := h.ask(user, &wire.Request{List: q})
		if m.ListPage == nil {
			t.Fatalf("list: %v", m)
		}
		return m.ListPage
	}
	var seen []*wire.State
	page := list(ann, &wire.GetList{Limit: 2})
	if len(page.Pinned) != 1 || string(page.Pinned[0].Conversation) != string(rooms[0]) || !page.Pinned[0].Pinned {
		t.Errorf("pinned: %v", page.Pinned)
	}
	for seen = page.States; len(page.Cursor) > 0; seen = append(seen, page.States...) {
		page = list(ann, &wire.GetList{Limit: 2, Cursor: page.Cursor})
	}
	if len(seen) != 3 {
		t.Fatalf("listed %v", seen)
	}
	for i, st := range seen {
		if string(st.Conversation) != string(rooms[4-i]) || st.Unread != 1 {
			t.Errorf("%d: %v", i, st)
		}
		if p := st.Preview; p.GetFrom() != "bob" || p.Text != strings.Repeat("é", request.PreviewMax/2) {
			t.Errorf("preview of %d bytes: %v", len(p.GetText()), p)
		}
	}
	if archived := list(ann, &wire.GetList{Archived: true}).States; len(archived) != 1 || string(archived[0].Conversation) != string(rooms[1]) {
		t.Errorf("archived: %v", archived)
	}
	if b := h.ask(ann, &wire.Request{Badge: &wire.GetBadge{}}).Badge; b.GetUnread() != 4 || b.Conversations != 4 {
		t.Errorf("badge = %v", b)
	}
	if got := list(eve, &wire.GetList{}); len(got.States)+len(got.Pinned) > 0 {
		t.Errorf(strict.Marker+"a stranger's list: %v", got)
	}
}

// A report is kept for the operator, and for him alone.
func TestReports(t *testing.T) {
	h := open(t, Options{}, chat.Options{}, "ann", "bob", "eve")
	const ann, bob, eve = 0, 1, 2
	room := h.direct(ann, "bob")
	first := h.say(bob, room, 1, "buy this")
	report := &wire.Request{Report: &wire.Report{Conversation: room, Seqs: []uint64{first}, Reason: "spam"}}
	before := len(pushes(h, bob, state))
	h.done(ann, report)
	wantError(t, h.ask(eve, report), parley.NotMember)
	wantError(t, h.ask(ann, &wire.Request{Report: &wire.Report{Conversation: room, Seqs: []uint64{first + 1}}}), parley.BadRequest)
	list, err := h.service.Reports(t.Context(), parley.DefaultTenant, 1, 10)
	if err != nil || len(list) != 1 {
		t.Fatalf("reports: %v, %v", list, err)
	}
	if r := list[0]; r.Seq != 1 || r.By != h.users[ann].User || string(r.Conversation[:]) != string(room) || uint64(r.Messages[0]) != first || r.Reason != "spam" || r.At.IsZero() {
		t.Errorf("report = %v", r)
	}
	if len(pushes(h, bob, state)) != before {
		t.Error("the other one was told of it")
	}
}

// A conversation takes no more sends in a second than it may, and others are not held up.
func TestConversationRate(t *testing.T) {
	h := open(t, Options{ConversationRate: 1}, chat.Options{}, "ann", "bob")
	room := h.direct(0, "bob")
	var batch []*wire.Request
	for n := range uint32(4) {
		q := h.text(0, room, n+1, "hello")
		q.Id = 100 + n
		batch = append(batch, q)
	}
	h.router.Submit(1, h.users[0], batch)
	h.sockets.await(t, 1, func(told []*wire.ServerMessage) bool {
		for _, m := range told {
			if m.ReplyTo == 103 {
				wantError(t, m, parley.Overloaded)
				return true
			}
		}
		return false
	})
	if s := h.router.Stats(); s.OverloadedRate != 3 {
		t.Errorf("stats %+v", s)
	}
}

// Who does not belong to a conversation takes nothing of what it may be sent.
func TestStrangersTakeNoRate(t *testing.T) {
	h := open(t, Options{ConversationRate: 2}, chat.Options{}, "ann", "bob", "eve")
	room := h.direct(0, "bob")
	for number := range uint32(2) {
		for range 5 {
			wantError(t, h.ask(2, h.text(2, room, 1, "flood")), parley.NotMember)
		}
		h.say(0, room, number+1, "hello")
	}
	if s := h.router.Stats(); s.OverloadedRate != 0 {
		t.Errorf("%d sends were refused", s.OverloadedRate)
	}
}
