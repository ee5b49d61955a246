package events

import (
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

func TestEventsOfABackendsConversation(t *testing.T) {
	s, ctx := openStore(t, vfs.NewMem(), "data", true, Options{}), t.Context()
	bob, shop, backend := s.user(0, "bob"), s.user(0, "shop"), parley.Identity{}
	_, cursor := s.feed(Query{})
	expect := func(err error, want ...string) {
		t.Helper()
		s.check(err)
		var events []cloudEvent
		events, cursor = s.feed(Query{Cursor: cursor})
		wantShown(t, events, want...)
	}
	_, err := s.SetProfile(ctx, shop, chat.ProfileChange{Service: new(true)})
	expect(err, "user.updated {name:,picture:,service:true,users:[@shop]}")
	g, err := chat.Create(ctx, s.Service, backend, chat.Creation{
		Kind: parley.Group, Title: "G", Users: []parley.UserID{bob.User}, Backend: true, Controls: &chat.ControlChange{Locked: new(true)},
	})
	expect(err, "conversation.created {controls:{locked:true},seq:1,title:G,users:[@bob]}")

	_, err = s.Send(ctx, shop, parley.Draft{
		Conversation: g, Stream: 1, Number: 1, Kind: parley.KindText, Body: []byte("hi"),
		Extras: parley.Extras{Notice: true, Silent: true, MentionsEveryone: true, Card: "{\n\"type\": \"a.b\"}"},
	})
	expect(err, "message.created {actor:@shop,card:{type:a.b},kind:text,mentions_everyone:true,notice:true,seq:2,silent:true,text:hi}")
	s.check(s.Revise(ctx, backend, g, 2, chat.Revision{Card: new(`{"type":"a.c"}`)}))
	expect(s.Revise(ctx, backend, g, 2, chat.Revision{Card: new("")}),
		"message.edited {actor:@shop,by_operator:true,card:{type:a.c},kind:text,seq:2,text:hi}",
		"message.edited {actor:@shop,by_operator:true,kind:text,seq:2,text:hi}")

	control := func(to chat.ControlChange) error { return s.Control(ctx, backend, g, to) }
	expect(control(chat.ControlChange{Locked: new(false)}), "conversation.controls_changed {controls:{}}")
	expect(chat.Admin{Service: s.Service}.Hold(ctx, g, true), "conversation.controls_changed {controls:{hold:true}}")
	expect(chat.Admin{Service: s.Service}.Hold(ctx, g, false), "conversation.controls_changed {controls:{}}")
	expect(control(chat.ControlChange{Frozen: new(true), SlowMode: new(time.Minute)}),
		"conversation.controls_changed {controls:{frozen:true,frozen_by_backend:true,slow_mode:60}}", "conversation.frozen {seq:3}")
	expect(control(chat.ControlChange{Frozen: new(false)}), "conversation.unfrozen {seq:4}")
	roles := map[parley.Permission]parley.Role{parley.MayLeave: parley.RoleNobody, parley.MayReact: parley.RoleAdmin}
	expect(control(chat.ControlChange{Permissions: roles}),
		"conversation.controls_changed {controls:{permissions:{leave:nobody,react:admin},slow_mode:60}}")

	until := time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)
	expect(s.Silence(ctx, backend, g, bob.User, until), "member.silenced {until:2100-01-01T00:00:00Z,users:[@bob]}")
	expect(s.Silence(ctx, backend, g, bob.User, time.Time{}), "member.unsilenced {users:[@bob]}")
	expect(chat.Admin{Service: s.Service}.BanUntil(ctx, g, bob.User, until),
		"member.banned {until:2100-01-01T00:00:00Z,users:[@bob]}", "member.removed {seq:5,users:[@bob]}")
}

func TestExternalIDIsReadFromMemoryAndFromDisk(t *testing.T) {
	disk := vfs.NewMem()
	s := openStore(t, disk, "data", true, Options{})
	ann, bob := s.user(0, "ann"), s.user(0, "bob")
	n := chat.Creation{Kind: parley.Group, Title: "G", Users: []parley.UserID{bob.User}, Backend: true, ExternalID: "order-1"}
	g := must(chat.Create(t.Context(), s.Service, ann, n))
	s.read(bob, g, s.send(ann, g, "hello"))
	for range 2 {
		for _, of := range []chat.ChangeType{chat.ConversationRead, chat.MessageCreated} {
			if got, _ := s.feed(Query{Filter: FilterOf(of)}); len(got) != 1 || got[0].Data["external_id"] != "order-1" {
				t.Errorf("got %v, want one event with the external ID", got)
			}
		}
		s.check(s.Engine().Checkpoint(t.Context()))
		s.close()
		s = openStore(t, disk, "data", true, Options{})
	}
}

func TestGroupWithoutExternalIDAllocatesNothingPerEvent(t *testing.T) {
	const count = 100
	s := openStore(t, vfs.NewMem(), "data", true, Options{})
	ann, bob := s.user(0, "ann"), s.user(0, "bob")
	for range count {
		g := must(chat.Create(t.Context(), s.Service, ann,
			chat.Creation{Kind: parley.Group, Title: "Lunch", Users: []parley.UserID{bob.User}, Metadata: `{"a":1}`}))
		s.read(bob, g, s.send(ann, g, "hello"))
	}
	r := newReader(s.Service, s.hub.opts.Logger)
	s.check(r.scan(&selection{Filter: FilterOf(chat.MessageCreated, chat.ConversationRead), count: 1000, bytes: 1 << 30}))
	if n := testing.AllocsPerRun(20, func() { must(r.render(t.Context(), complete)) }); n >= count || len(r.events) != 2*count {
		t.Errorf("%v allocations for %d events", n, len(r.events))
	}
}

func TestDeletionEventHasTheExternalID(t *testing.T) {
	s := openStore(t, vfs.NewMem(), "data", true, Options{})
	longest := strings.Repeat("x", 128)
	n := chat.Creation{Kind: parley.Group, Title: "G", Backend: true, ExternalID: longest}
	g := must(chat.Create(t.Context(), s.Service, s.user(0, "ann"), n))
	s.check(chat.Admin{Service: s.Service}.Delete(t.Context(), g))
	got, _ := s.feed(Query{Filter: FilterOf(chat.ConversationDeleted)})
	if len(got) != 1 || got[0].Data["external_id"] != longest {
		t.Errorf("got %v, want one event with the external ID", got)
	}
}
