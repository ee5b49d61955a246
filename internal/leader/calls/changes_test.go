package calls

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func (w *world) follow(by parley.Identity, moved uint64) *wire.CallStatus {
	w.t.Helper()
	equal(w.t, "moved", rules.CallOf(w.do(by, check, moved).Value).Moved, true)
	next, err := w.try(by, &wire.Call{Seq: w.card(by), Action: start, Follows: moved})
	w.ok(err)
	return next
}

// awaitCount waits for the count of a room, which the real LiveKit updates late.
func (w *world) awaitCount(seq uint64, n int) {
	w.t.Helper()
	name := w.x.roomName(w.id(seq))
	testenv.Eventually(w.t, "the count", func() bool {
		counts, err := w.client.Counts(w.ctx, name)
		return err == nil && counts[name] == n
	})
}

func TestGroupCallOfOnePersonEnds(t *testing.T) {
	w := newWorld(t, parley.Group)
	seq, seats := w.call(w.ann, w.bob)
	w.awaitCount(seq, 2)
	w.pollAfter(pollEvery)
	seats[1].Leave()
	w.awaitCount(seq, 1)
	w.pollAfter(emptyTime - time.Second)
	w.expect(seq, rules.PhaseActive)
	w.pollAfter(time.Second)
	w.expect(seq, rules.PhaseEnded)
	w.expectOut(seats...)
}

func TestRingingEndsWhenTheCallerVanishes(t *testing.T) {
	w := newWorld(t, parley.Direct)
	ticket := w.do(w.ann, start, w.card(w.ann))
	w.pollAfter(5 * pollEvery) // a slow connection
	ann := w.connect(ticket)
	w.awaitPresent(ticket.Seq, 1)
	w.pollAfter(pollEvery)
	ann.Leave()
	w.awaitPresent(ticket.Seq, 0)
	w.pollAfter(2 * pollEvery)
	w.expect(ticket.Seq, rules.PhaseMissed)
}

func TestGroupCallEndsWhenAllDecline(t *testing.T) {
	w := newWorld(t, parley.Group)
	seq, _ := w.call(w.ann)
	w.do(w.bob, decline, seq)
	w.expect(seq, rules.PhaseRinging)
	w.do(w.cem, decline, seq)
	w.expect(seq, rules.PhaseDeclined)
}

func TestCallerLearnsThatTheCalleeIsBusy(t *testing.T) {
	w := newWorld(t, parley.Direct)
	seq, _ := w.call(w.ann)
	shownBusy := func() bool {
		_, err := w.try(w.bob, &wire.Call{Seq: seq, Action: check, Busy: true})
		w.ok(err)
		return w.do(w.ann, check, seq).Busy
	}
	equal(t, "busy", shownBusy(), true)
	w.pollAfter(10 * time.Second)
	equal(t, "busy without a new report", w.do(w.ann, check, seq).Busy, false)
	w.ok(w.Mute(w.ctx, w.bob, w.c, w.now().Add(time.Hour)))
	equal(t, "busy in a muted chat", shownBusy(), false)
}

func TestCallMovesForANewMember(t *testing.T) {
	for _, when := range []string{"by itself", "on request", "while it rings"} {
		t.Run(when, func(t *testing.T) {
			w := newWorld(t, parley.Group)
			dan, users := w.user("dan"), []parley.Identity{w.ann, w.bob}
			if when == "while it rings" {
				users = users[:1]
			}
			seq, _ := w.call(users...)
			w.ok(w.Add(w.ctx, w.ann, w.c, dan.User))
			if when == "by itself" {
				w.pollAfter(pollEvery)
				w.expect(seq, rules.PhaseEnded)
			}
			equal(t, "moving", w.do(dan, check, 0).Moving, true)
			w.refused(w.cem, start, w.card(w.cem), parley.Unavailable) // it would take the successor's place
			next := w.follow(w.ann, seq).Seq
			equal(t, "the open call", w.do(dan, check, 0).Seq, next)
			w.connect(w.do(dan, join, next))
		})
	}
}

func TestRingingOutlastsMoves(t *testing.T) {
	w := newWorld(t, parley.Group)
	dan := w.user("dan")
	w.ok(w.Add(w.ctx, w.ann, w.c, dan.User))
	closed := newPhones(w, []string{"cem", "dan"})
	seq, _ := w.call(w.ann, w.bob)
	w.do(dan, decline, seq)
	closed.verify()
	for _, left := range []uint32{30_000, 15_000, 0} {
		newcomer := w.user(fmt.Sprint("new", left))
		w.ok(w.Add(w.ctx, w.ann, w.c, newcomer.User))
		w.pollAfter(15 * time.Second)
		closed.verify()
		equal(t, "cem's phone rings during the move", closed.ringing["cem"], left > 0)
		seq = w.connect(w.follow(w.bob, seq)).Seq
		equal(t, "cem's ring time", w.do(w.cem, check, seq).RingMs, left)
		for _, u := range []parley.Identity{w.ann, w.bob, dan, newcomer} {
			equal(t, "the others' ring time", w.do(u, check, seq).RingMs, 0)
		}
		w.connect(w.do(w.ann, join, seq))
		w.awaitPresent(seq, 2)
		closed.verify()
	}
}

func TestDirectCallOutlastsOneOfTwoDevices(t *testing.T) {
	w := newWorld(t, parley.Direct)
	seq, _ := w.call(w.ann, w.bob)
	phone := parley.DeviceID{2}
	w.device = phone
	ticket := w.do(w.bob, join, seq)
	w.device = device
	w.do(w.bob, leave, seq) // while the phone connects
	w.expect(seq, rules.PhaseActive)
	w.connect(ticket)
	w.ok(w.Revoke(w.ctx, w.bob, device))
	w.pollAfter(pollEvery)
	seq = w.follow(w.ann, seq).Seq
	w.device = phone
	w.do(w.bob, join, seq)
	w.do(w.bob, leave, seq)
	w.expect(seq, rules.PhaseEnded)
}

func TestSlowModeExemptsOneCardOfAMove(t *testing.T) {
	w := newWorld(t, parley.Group)
	dan := w.user("dan")
	w.ok(w.Add(w.ctx, w.ann, w.c, dan.User))
	w.ok(w.Control(w.ctx, w.ann, w.c, chat.ControlChange{SlowMode: new(time.Hour)}))
	seq, _ := w.call(w.bob, w.ann, w.cem)
	slowed := func(what string, by parley.Identity, text, card string) {
		t.Helper()
		w.do(by, check, seq)
		_, err := w.send(by, text, card)
		equal(t, what+" is slowed", errors.Is(err, parley.SlowMode), true)
	}
	w.write(dan)
	slowed("a card before the move", w.bob, "Voice call", callCard)
	w.ok(w.Leave(w.ctx, w.cem, w.c))
	w.pollAfter(pollEvery)
	slowed("a bystander's card", dan, "Voice call", callCard)
	slowed("a text", w.bob, "Hello", "")
	slowed("a long card", w.bob, strings.Repeat("spam ", 10), callCard)
	next := w.follow(w.bob, seq).Seq
	slowed("a second card", w.bob, "Voice call", callCard)
	w.ok(w.Delete(w.ctx, w.bob, w.c, parley.Seq(next)))
	seq = next
	slowed("a card after a deletion", w.bob, "Voice call", callCard)
}

// checkKeyless asks as a second device that cannot decrypt the card.
func (w *world) checkKeyless(by parley.Identity) (status *wire.CallStatus, err error) {
	row, err := w.x.row(w.ctx, w.id(0))
	w.ok(err)
	r := request{w.x, by, participant{by.User, parley.DeviceID{2}}, w.id(0), row.Member(by.User)}
	w.despiteStalls(func() { status, err = r.preflight(w.ctx, true) })
	return status, err
}

func TestCallersKeylessDeviceStopsNoRing(t *testing.T) {
	w := newWorld(t, parley.Direct)
	seq, _ := w.call(w.ann)
	_, err := w.checkKeyless(w.ann)
	equal(t, "refused", errors.Is(err, parley.NotAllowed), true)
	w.expect(seq, rules.PhaseRinging)
}

func TestKeylessDeviceEarnsItsUserNoExemption(t *testing.T) {
	w := newWorld(t, parley.Group)
	w.ok(w.Control(w.ctx, w.ann, w.c, chat.ControlChange{SlowMode: new(time.Hour)}))
	w.write(w.cem)
	seq, _ := w.call(w.bob, w.cem)
	status, err := w.checkKeyless(w.bob)
	w.ok(err)
	equal(t, "moving", status.Moving, true)
	w.do(w.bob, check, seq)
	_, err = w.send(w.bob, "Voice call", callCard)
	equal(t, "slowed", errors.Is(err, parley.SlowMode), true)
	w.follow(w.cem, seq)
}

func TestSlowModeRefusesACallAtOnce(t *testing.T) {
	w := newWorld(t, parley.Group)
	w.ok(w.Control(w.ctx, w.ann, w.c, chat.ControlChange{SlowMode: new(time.Minute)}))
	w.write(w.ann)
	w.write(w.bob)
	w.refused(w.bob, check, 0, parley.SlowMode)
	w.do(w.ann, check, 0)
	seq, _ := w.call(w.cem)
	equal(t, "the call to join", w.do(w.bob, check, 0).Seq, seq)
}

func TestMessageResetsTheLimitOfUnansweredCalls(t *testing.T) {
	w := newWorld(t, parley.Direct)
	for range 2 {
		for range 3 {
			w.do(w.ann, leave, w.do(w.ann, start, w.card(w.ann)).Seq)
		}
		w.write(w.ann)
		w.refused(w.ann, check, 0, parley.SlowMode)
		w.write(w.bob)
	}
	var err error
	w.c, err = w.CreateGroup(w.ctx, w.ann, "Team", []parley.UserID{w.bob.User})
	w.ok(err)
	seq, _ := w.call(w.ann)
	equal(t, "ring time in a group", w.do(w.bob, check, seq).RingMs, 45000)
}

func TestSettledCallsShareOneRequest(t *testing.T) {
	w := newWorld(t, parley.Direct)
	calls := map[parley.ConversationID]uint64{}
	for i := range 8 {
		caller := w.user(fmt.Sprint("user", i))
		var err error
		w.c, err = w.CreateDirect(w.ctx, caller, w.bob.User)
		w.ok(err)
		calls[w.c], _ = w.call(caller, w.bob)
	}
	for w.c = range calls {
		w.awaitCount(calls[w.c], 2)
	}
	w.pollAfter(pollEvery)
	var requests int64
	w.despiteStalls(func() {
		before := w.media.Requests.Load()
		w.pollAfter(pollEvery)
		w.do(w.bob, check, calls[w.c])
		requests = w.media.Requests.Load() - before
	})
	equal(t, "requests", requests, 1)
}
