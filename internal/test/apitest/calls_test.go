package apitest

import (
	"fmt"
	"slices"
	"testing"

	"github.com/parleychat/parley/internal/test/livekittest"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func callAction(c conversation, seq uint64, action wire.CallAction) *wire.Request {
	return &wire.Request{Call: &wire.Call{Conversation: c.bytes(), Seq: seq, Action: action, Video: true}}
}

// talk has one session call and the other answer, and returns both participants.
func talk(c conversation, caller, callee *socket) (seq uint64, both []*livekittest.Participant) {
	card := caller.draft(c, "Video call")
	card.Send.Card = `{"type":"call","video":true}`
	seq = caller.must(card).Sent.Seq
	caller.numbers[c]++
	enter := func(s *socket, action wire.CallAction) {
		var m *wire.ServerMessage
		testenv.Eventually(s.t, "a timely answer from LiveKit", func() bool {
			m = s.call(callAction(c, seq, action))
			return m.GetError().GetName() != "unavailable"
		})
		if m.Error != nil {
			s.t.Fatalf("%v: %v", action, m.Error)
		}
		p, err := livekittest.Join(s.t, m.CallStatus.Url, m.CallStatus.Token)
		check(s.t, err)
		both = append(both, p)
	}
	enter(caller, wire.CallAction_CALL_ACTION_START)
	callee.await("the open call", func(m *wire.ServerMessage) bool {
		return m.State.GetCall() == seq && slices.Equal(m.State.Conversation, c.bytes())
	})
	equal(callee.t, "rings", callee.must(callAction(c, seq, wire.CallAction_CALL_ACTION_CHECK)).CallStatus.RingMs > 0, true)
	enter(callee, wire.CallAction_CALL_ACTION_JOIN)
	return seq, both
}

func TestCallOutlastsAKillOfTheServer(t *testing.T) {
	t.Parallel()
	b := newBackend(t, ownServer(t, append(livekittest.Start(t).Flags(), "--events")...))
	ann, bob, _ := b.trio()
	c, phone := ann.direct(bob), bob.connect(wire.JSON)
	seq, both := talk(c, ann.connect(wire.Binary), bob.connect(wire.Binary))
	phone.await("the answer on another device", func(m *wire.ServerMessage) bool {
		return m.Amendment.GetOwn() == wire.AnnotationType_ANNOTATION_CALL_ANSWER
	})
	equal(t, "unread", phone.state(c).Unread, 1)
	equal(t, "answered calls", b.server.metric(t, "parley_calls_answered_total"), 1)
	phone.fails(&wire.Request{Annotate: &wire.Annotate{Conversation: c.bytes(), Seq: seq, Type: wire.AnnotationType_ANNOTATION_CALL}},
		"bad_request", "cannot set")
	ann.call("PATCH "+c.path("messages", seq), object{"text": "other"}).fails("not_allowed", "a call cannot be edited")
	ann.call("POST "+c.path("messages"), object{"text": "Call", "card": object{"type": "call", "key": "k"}}).fails("bad_card", "key")

	b.server.crash(t)
	equal(t, "phase", bob.get(c.path("messages")).text("messages.0.call.phase"), "active")
	equal(t, "disconnected", both[0].Disconnected(), false)
	b.must("DELETE "+c.admin("call"), nil)
	b.must("DELETE "+c.admin("call"), nil)
	testenv.Eventually(t, "the disconnection", both[0].Disconnected)
	phases, _ := b.feed("", "types=call.*", "data.call.phase")
	equal(t, "events", phases, list{"ringing", "ended"})

	_, both = talk(c, bob.connect(wire.Binary), ann.connect(wire.Binary))
	b.must("DELETE "+c.admin(), nil)
	testenv.Eventually(t, "the end of a deleted conversation's call", both[0].Disconnected)
}

func TestCallsNeedLiveKit(t *testing.T) {
	t.Parallel()
	ann, bob, _ := newBackend(t, sharedServer(t)).trio()
	s := ann.connect(wire.Binary)
	equal(t, "offered", slices.Contains(s.conn.Welcome().Features, "calls"), false)
	s.fails(callAction(ann.direct(bob), 0, wire.CallAction_CALL_ACTION_CHECK), "unsupported", "--livekit-url")
}

func TestCallsHoldUpNoOtherRequest(t *testing.T) {
	t.Parallel()
	media := livekittest.Start(t)
	ann, bob, _ := newBackend(t, ownServer(t, media.Flags()...)).trio()
	c, s := ann.direct(bob), ann.connect(wire.Binary)
	media.Hanging.Store(true)
	const waiting = 30 // each for 3 seconds, in turn
	for range waiting {
		check(t, s.conn.Write(callAction(c, 0, wire.CallAction_CALL_ACTION_CHECK)))
	}
	s.must(s.draft(c, "hello"))
	equal(t, "the last message", s.state(c).Last, 1)
	equal(t, "call requests still wait", media.Requests.Load() < waiting/2, true)
	media.Down.Store(true)
}

func TestCallsAcrossShardsSurviveAFailover(t *testing.T) {
	testenv.LongOnly(t)
	cluster := server.StartCluster(t, 3, append(livekittest.Start(t).Flags(), "--shards", "4", "--partitions", "8")...)
	check(t, cluster.AwaitShards(t.Context(), 4))
	gateway := cluster.AddGateway()
	check(t, gateway.Start())
	check(t, gateway.AwaitReady())
	signIn := func(name string) user {
		token, err := server.DevToken(t.Context(), gateway.Address, name)
		check(t, err)
		return user{caller{t, &instance{Process: gateway}, token}, name}
	}
	ann, bob := signIn("ann"), signIn("bob")
	annSocket, bobSocket := ann.connect(wire.Binary), bob.connect(wire.JSON)
	calls := map[conversation]*livekittest.Participant{}
	for range 16 { // most are on another shard than the homes of their members
		c := ann.group(bob)
		_, both := talk(c, annSocket, bobSocket)
		calls[c] = both[1]
	}
	slices.MaxFunc(cluster.Nodes, func(a, b *server.Process) int {
		open := func(p *server.Process) float64 { return (&instance{Process: p}).metric(t, "parley_calls_open") }
		return int(open(a) - open(b))
	}).Kill()
	for c := range calls {
		testenv.Eventually(t, "the failover", func() bool { return bob.call("GET "+c.path("messages"), nil).code() == "" })
		equal(t, "phase", bob.get(c.path("messages")).get("messages.call.phase"), list{"active"})
		testenv.Eventually(t, "the removal", func() bool { return ann.call("DELETE "+c.path("members", "bob"), nil).code() == "" })
	}
	for c, p := range calls {
		testenv.Eventually(t, "the move", func() bool {
			return p.Disconnected() && fmt.Sprint(ann.get(c.path("messages")).get("messages.call.moved")) == "[true]"
		})
	}
}
