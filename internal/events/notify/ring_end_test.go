package notify

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/events"
)

// ringing is a call from ann that rings on bob's phone and browser.
type ringing struct {
	*world
	ann, bob chat.Login
	c        parley.ConversationID
	seq      parley.Seq
	started  events.Event
}

func startRinging(t *testing.T) *ringing {
	w := &ringing{world: open(t, Options{NoBadgeUpdates: true})}
	w.ann, w.bob = w.login("ann"), w.login("bob")
	phone := parley.PushAddress{Provider: parley.FCM, Address: "a", DataOnly: true}
	browser := parley.PushAddress{Provider: parley.WebPush, Address: "b"}
	for i, address := range []parley.PushAddress{phone, browser} {
		w.check(w.planner.addresses.Set(t.Context(), w.bob.Identity, chat.Device{ID: parley.DeviceID{byte(i + 1)}}, address))
	}
	w.c = w.direct(w.ann, w.bob)
	w.seq = w.call(rules.Call{Phase: rules.PhaseRinging})
	w.started.Change = chat.Change{Type: chat.CallStarted, Tenant: w.ann.Tenant, Conversation: w.c, Seq: w.seq, Time: w.now().UnixMicro()}
	w.pass(w.started)
	w.want("bob <- ann | Voice call", "bob <- ann | Voice call")
	return w
}

func (w *ringing) call(value rules.Call) parley.Seq {
	seq := w.send(w.ann, w.c, parley.KindText, "Voice call", parley.Extras{Card: `{"type":"call"}`})
	value.Started = w.now().UnixMicro()
	w.check(w.AnnotateCall(w.t.Context(), w.ann.Identity, w.c, seq, parley.AnnotationCall, value.AppendTo(nil)))
	return seq
}

// pass lets a second pass for the consumer of calls.
func (w *ringing) pass(list ...events.Event) {
	w.ahead.Add(int64(time.Second))
	w.check(w.planner.CallConsumer().Sink.Publish(w.t.Context(), &events.Batch{Events: list}))
}

func (w *ringing) answer(option int) {
	w.check(w.AnnotateCall(w.t.Context(), w.bob.Identity, w.c, w.seq, parley.AnnotationCallAnswer, []byte{1 << option, 0}))
}

func (w *ringing) hangUp() { w.check(w.EndCall(w.t.Context(), w.ann.Tenant, w.c)) }

func TestOnePushEndsEachRing(t *testing.T) {
	const missed = "ann | Missed voice call"
	for name, c := range map[string]struct {
		end            func(w *ringing)
		phone, browser string
	}{
		"answer":  {func(w *ringing) { w.answer(rules.AnswerJoined) }, "clear 1, badge 1", "ann | Call answered"},
		"decline": {func(w *ringing) { w.answer(rules.AnswerDeclined) }, "clear 1, badge 1", "ann | Call declined"},
		"hang-up": {(*ringing).hangUp, missed, missed},
		"timeout": {func(w *ringing) { w.ahead.Add(int64(actions.RingTime)) }, missed, missed},
		"deletion": {
			func(w *ringing) { w.check(w.Delete(t.Context(), w.ann.Identity, w.c, w.seq)) }, "clear 1, badge 0", "ann | Call ended",
		},
		"answer after a restart": {func(w *ringing) {
			w.answer(rules.AnswerJoined)
			w.planner = New(w.Service, w.planner.addresses, w.world, w.planner.opts)
			w.planner.Close()
			w.pass(w.started)
		}, "clear 1, badge 1", "ann | Call answered"},
	} {
		t.Run(name, func(t *testing.T) {
			w := startRinging(t)
			c.end(w)
			w.pass()
			w.want("bob <- "+c.phone, "bob <- "+c.browser)
			w.pass()
			w.settle()
			w.want()
		})
	}
}

func TestNoOtherPushReplacesARing(t *testing.T) {
	w := startRinging(t)
	w.settle()
	w.read(w.bob, w.c, w.seq)
	w.settle()
	w.say(w.ann, w.c, "Pick up")
	w.settle()
	w.pass()
	w.want()
	w.hangUp()
	w.pass()
	w.want("bob <- ann | Pick up", "bob <- ann | Pick up")
}

func TestHeldNotificationOutlastsTheCallsMessage(t *testing.T) {
	w := startRinging(t)
	w.say(w.ann, w.c, "Wrong button")
	w.settle()
	w.check(w.Delete(t.Context(), w.ann.Identity, w.c, w.seq))
	w.pass()
	w.want("bob <- ann | Wrong button", "bob <- ann | Wrong button")
}

func TestHeldNotificationIsDroppedWithItsMessage(t *testing.T) {
	w := startRinging(t)
	w.say(w.ann, w.c, "Wrong chat")
	w.settle()
	w.check(w.Delete(t.Context(), w.ann.Identity, w.c, w.seq+1))
	w.hangUp()
	w.pass()
	w.want("bob <- ann | Missed voice call", "bob <- ann | Missed voice call")
}

func TestHeldNotificationOutlastsARepeatedRing(t *testing.T) {
	w := startRinging(t)
	w.say(w.ann, w.c, "Pick up")
	w.settle()
	w.pass(w.started)
	w.want("bob <- ann | Voice call", "bob <- ann | Voice call")
	w.hangUp()
	w.pass()
	w.want("bob <- ann | Pick up", "bob <- ann | Pick up")
}

func TestSuccessorAlertsNobody(t *testing.T) {
	w := &ringing{world: open(t, Options{NoBadgeUpdates: true})}
	w.ann, w.bob = w.login("ann"), w.user("bob")
	w.c = w.direct(w.ann, w.bob)
	w.call(rules.Call{Phase: rules.PhaseActive, Follows: 1})
	w.settle()
	w.want()
}
