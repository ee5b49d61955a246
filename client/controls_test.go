package client

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

func controlled(kind wire.ConversationKind, last, version uint64, controls *wire.Controls) *wire.State {
	st := state(1, last, version, 0, 0, 0)
	st.Kind, st.Peer, st.Controls = kind, nil, controls
	return st
}

func (e *remote) awaitStateRequest() *wire.Request {
	e.t.Helper()
	return e.expect("state", func(q *wire.Request) bool { return q.State != nil })
}

func TestSlowModePausesOneConversation(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	slow := state(1, 0, 1, 0, 0, 0)
	slow.Controls = &wire.Controls{SlowMode: 3600}
	e := s.greetWithFeatures(slow, state(2, 0, 1, 0, 0, 0))
	e.also = func(q *wire.Request) bool { return q.State != nil }
	refuse := func(q *wire.Request, ms uint32) {
		e.answer(q, &wire.ServerMessage{Error: &wire.Error{Code: uint32(parley.SlowMode), RetryAfterMs: ms}})
	}
	var first []*wire.Request
	for i, text := range "abcdefghij" {
		d.send(room(1), string(text))
		first = append(first, e.expectSend(77, uint32(i+1), string(text)))
	}
	for _, q := range first {
		refuse(q, 1)
	}
	for i, text := range "abcdefghi" { // one at a time
		refuse(e.expectSend(77, uint32(i+1), string(text)), 1)
		e.sent(e.expectSend(77, uint32(i+1), string(text)), uint64(i+1))
	}
	refuse(e.expectSend(77, 10, "j"), 3_600_000)
	e.quiet()
	d.send(room(2), "free")
	e.sent(e.expectSend(77, 1, "free"), 1)
	e.quiet()

	e.push(&wire.ServerMessage{State: state(1, 9, 10, 0, 0, 9)}) // slow mode has ended
	e.sent(e.expectSend(77, 10, "j"), 10)
	d.untilReceived(room(1), "1:a 2:b 3:c 4:d 5:e 6:f 7:g 8:h 9:i 10:j")
}

func TestFollowerFetchesControls(t *testing.T) {
	const channel = wire.ConversationKind_CONVERSATION_CHANNEL
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetWithFeatures(controlled(channel, 0, 1, nil))
	system := func(seq uint64, event wire.EventType) {
		m := message(1, seq)
		m.Kind, m.Text, m.Event = wire.Kind_KIND_SYSTEM, "", &wire.Event{Type: event}
		e.push(push(m))
	}
	system(1, wire.EventType_EVENT_FROZEN)
	overtaken := e.awaitStateRequest()
	system(2, wire.EventType_EVENT_UNFROZEN)
	e.answer(overtaken, &wire.ServerMessage{State: controlled(channel, 1, 2, &wire.Controls{Frozen: true})})
	q := e.awaitStateRequest()
	if !d.conversation(room(1)).Controls.Frozen {
		t.Error("the channel is not frozen")
	}
	e.answer(q, &wire.ServerMessage{State: controlled(channel, 2, 3, nil)})
	d.until("the freeze ends", func() bool { return !d.conversation(room(1)).Controls.Frozen })

	for _, code := range []parley.Code{parley.Frozen, parley.Silenced} {
		draft := d.send(room(1), "late")
		e.refuse(e.expectSend(77, 1, "late"), code, 0)
		e.answer(e.awaitStateRequest(), &wire.ServerMessage{State: controlled(channel, 2, 3, nil)})
		wantErr(t, d.untilStatus(draft.ID, Failed), code)
	}
}

func TestSilenceEndsWithoutPush(t *testing.T) {
	s, path := newServer(t), filepath.Join(t.TempDir(), "s.db")
	d := start(t, testOptions(s, wire.Binary, openFile(t, path)))
	st := state(1, 0, 1, 0, 0, 0)
	st.Controls = &wire.Controls{Permissions: []*wire.Override{{Permission: wire.Permission_PERMISSION_ATTACH, Nobody: true}}}
	st.May, st.MayAfterSilence, st.SilencedUntil = 1, 1|1<<parley.MaySend, microsMax
	s.greetWithFeatures(st)
	d.untilSynced()
	d.stop()

	d = start(t, testOptions(s, wire.Binary, openFile(t, path)))
	if v := d.conversation(room(1)); v.May != 1 || v.SilencedUntil.IsZero() || v.Controls.Permissions[parley.MayAttach] != parley.RoleNobody {
		t.Errorf("after a restart: %+v", v)
	}
	st.Version, st.SilencedUntil = 2, time.Now().Add(200*time.Millisecond).UnixMicro()
	s.greetWithFeatures(st)
	event(d, func(x Changed) bool {
		return x.Conversation.May.Has(parley.MaySend) && x.Conversation.SilencedUntil.IsZero()
	})
}

func TestServiceAccountHoldsBackNoTicks(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetWithFeatures(controlled(wire.ConversationKind_CONVERSATION_GROUP, 0, 1, nil))
	draft := d.send(room(1), "hello")
	e.sent(e.expectSend(77, 1, "hello"), 1)
	q := e.expect("list of members", func(q *wire.Request) bool { return q.Members != nil })
	e.answer(q, &wire.ServerMessage{Members: &wire.Members{Members: []*wire.Member{
		{User: "bob", Role: wire.Role_ROLE_MEMBER, Read: 1}, {User: "shop", Role: wire.Role_ROLE_OWNER, Service: true},
	}}})
	d.untilStatus(draft.ID, Read)
}
