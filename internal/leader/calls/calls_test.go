package calls

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

func TestSimultaneousCallsMeet(t *testing.T) {
	w := newWorld(t, parley.Direct)
	var tickets [2]*wire.CallStatus
	var errs [2]error
	var both sync.WaitGroup
	cards := []uint64{w.card(w.ann), w.card(w.bob)}
	for i, u := range []parley.Identity{w.ann, w.bob} {
		both.Go(func() { tickets[i], errs[i] = w.try(u, &wire.Call{Seq: cards[i], Action: start}) })
	}
	both.Wait()
	w.ok(errors.Join(errs[:]...))
	seq, seats := tickets[0].Seq, []seat{w.connect(tickets[0]), w.connect(tickets[1])}
	w.awaitPresent(seq, 2)
	w.do(w.ann, decline, seq) // from other devices, too late
	w.do(w.bob, decline, seq)
	w.expect(seq, rules.PhaseActive)
	w.do(w.bob, leave, seq)
	w.do(w.ann, leave, seq)
	w.expectOut(seats...)
	w.expectEvents(1, 1)
}

func TestAnswerAtTheTimeout(t *testing.T) {
	w := newWorld(t, parley.Direct)
	for _, first := range []string{"poll", "answer", "either"} {
		seq, _ := w.call(w.ann)
		w.pollAfter(actions.RingTime - time.Second)
		equal(t, "ring time", w.do(w.bob, check, seq).RingMs, 1000)
		w.clock.Add(int64(time.Second))
		var poll sync.WaitGroup
		if first != "answer" {
			poll.Go(func() { w.pollAfter(0) })
		}
		if first == "poll" {
			poll.Wait()
		}
		ticket, err := w.try(w.bob, &wire.Call{Seq: seq, Action: join})
		poll.Wait()
		w.pollAfter(0)
		if first == "poll" || (first == "either" && err != nil) {
			equal(t, "refused as too late", errors.Is(err, parley.TooLate), true)
			equal(t, "participants", len(w.expect(seq, rules.PhaseMissed).Participants), 1)
			continue
		}
		w.ok(err)
		w.connect(ticket)
		w.expect(seq, rules.PhaseActive)
		w.do(w.ann, leave, seq)
	}
	w.expectEvents(3, 3)
}

func TestFailoverAtEachStep(t *testing.T) {
	w := newWorld(t, parley.Direct)
	seq := w.card(w.ann)
	w.ok(w.client.CreateRoom(w.ctx, w.x.roomName(w.id(seq))))
	foreign := fmt.Sprintf(roomFormat, 1, 0, w.c[:], seq)
	w.ok(w.client.CreateRoom(w.ctx, foreign))
	w.failOver()
	rooms, err := w.client.Rooms(w.ctx)
	w.ok(err)
	equal(t, "rooms", fmt.Sprint(rooms), "["+foreign+"]")
	w.do(w.ann, start, seq)
	w.failOver()
	ann := w.connect(w.do(w.ann, start, seq)) // the first reply was lost
	w.failOver()
	bob := w.connect(w.do(w.bob, join, seq))
	w.awaitPresent(seq, 2)
	w.failOver()
	w.pollAfter(time.Minute)
	w.expect(seq, rules.PhaseActive)
	w.media.Down.Store(true)
	w.do(w.ann, leave, seq)
	w.failOver()
	w.media.Down.Store(false)
	w.pollAfter(pollEvery)
	w.expectOut(ann, bob)
	w.call(w.bob, w.ann)
	w.expectEvents(2, 1)
}

func TestCallEndsWithItsRoom(t *testing.T) {
	w := newWorld(t, parley.Group)
	for _, notice := range []func(seq uint64){
		func(uint64) { w.pollAfter(emptyTime) },
		func(seq uint64) { w.refused(w.cem, join, seq, parley.TooLate) },
		func(seq uint64) {
			w.pollAfter(3 * pollEvery)
			equal(t, "ring time", w.do(w.cem, check, seq).RingMs, 0)
		},
		func(uint64) { w.failOver(); w.call(w.cem) }, // as after a restore
	} {
		seq, _ := w.call(w.ann, w.bob)
		w.media.Restart(t)
		notice(seq)
		w.expect(seq, rules.PhaseEnded)
	}
	w.expectEvents(5, 4)
}

func TestCallWaitsForAParticipantToReturn(t *testing.T) {
	w := newWorld(t, parley.Direct)
	seq, seats := w.call(w.ann, w.bob)
	seats[1].Leave()
	w.awaitPresent(seq, 1)
	w.pollAfter(emptyTime - time.Second)
	w.do(w.bob, join, seq)
	w.pollAfter(emptyTime - time.Second)
	w.expect(seq, rules.PhaseActive)
	w.pollAfter(time.Second)
	w.expect(seq, rules.PhaseEnded)
	w.expectOut(seats...)
}

func TestOnlyTheLastParticipantEndsAGroupCall(t *testing.T) {
	w := newWorld(t, parley.Group)
	seq, _ := w.call(w.ann)
	w.do(w.cem, decline, seq)
	ticket := w.do(w.bob, join, seq)
	w.do(w.ann, leave, seq) // while bob connects
	w.connect(ticket)
	w.awaitPresent(seq, 2)
	w.pollAfter(time.Minute)
	w.do(w.ann, leave, seq)
	w.expect(seq, rules.PhaseActive)
	w.do(w.bob, leave, seq)
	w.expect(seq, rules.PhaseEnded)
}

func TestGroupCallMovesWithoutWhoLostAccess(t *testing.T) {
	for name, c := range map[string]struct {
		lose func(w *world, seq parley.Seq) error
		code parley.Code
	}{
		"removed": {func(w *world, _ parley.Seq) error { return w.Remove(w.ctx, w.ann, w.c, w.cem.User) }, parley.NotMember},
		"silenced": {func(w *world, _ parley.Seq) error {
			return w.Silence(w.ctx, w.ann, w.c, w.cem.User, w.now().Add(time.Hour))
		}, parley.Silenced},
		"revoked": {func(w *world, _ parley.Seq) error { return w.Revoke(w.ctx, w.cem, device) }, parley.Revoked},
		"suspended": {func(w *world, _ parley.Seq) error {
			return chat.Admin{Service: w.Service}.Suspend(w.ctx, w.cem.User, true)
		}, parley.Suspended},
		"message deleted": {func(w *world, seq parley.Seq) error { return w.Delete(w.ctx, w.cem, w.c, seq) }, parley.OK},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, parley.Group)
			seq, seats := w.call(w.cem, w.ann, w.bob)
			w.failOver()
			w.ok(c.lose(w, parley.Seq(seq)))
			w.pollAfter(pollEvery)
			w.expectOut(seats...)
			equal(t, "moved", rules.CallOf(w.do(w.bob, check, seq).Value).Moved, true)
			next, err := w.try(w.bob, &wire.Call{Seq: w.card(w.bob), Action: start, Follows: seq})
			w.ok(err)
			equal(t, "ring time", w.do(w.ann, check, next.Seq).RingMs, 0)
			w.connect(next)
			w.connect(w.do(w.ann, join, next.Seq))
			if c.code != parley.OK {
				w.refused(w.cem, join, next.Seq, c.code)
			}
			w.pollAfter(pollEvery)
			w.expect(next.Seq, rules.PhaseActive)
		})
	}
}

func TestSuccessorAnswersNoOtherCall(t *testing.T) {
	w := newWorld(t, parley.Group)
	moved, _ := w.call(w.ann, w.bob)
	w.ok(w.Delete(w.ctx, w.ann, w.c, parley.Seq(moved)))
	follow := func(u parley.Identity) (*wire.CallStatus, error) {
		return w.try(u, &wire.Call{Seq: w.card(u), Action: start, Follows: moved})
	}
	other, _ := w.call(w.cem)
	_, err := follow(w.bob)
	equal(t, "refused as too late", errors.Is(err, parley.TooLate), true)
	w.expect(other, rules.PhaseRinging)
	w.ok(w.EndCall(w.ctx, parley.DefaultTenant, w.c))
	first, err := follow(w.bob)
	w.ok(err)
	second, err := follow(w.ann)
	w.ok(err)
	equal(t, "the call of a second successor", second.Seq, first.Seq)
}

func TestCallsThatEndWithoutASuccessor(t *testing.T) {
	for name, c := range map[string]struct {
		kind parley.ConversationKind
		end  func(w *world) error
	}{
		"block":   {parley.Direct, func(w *world) error { return w.Block(w.ctx, w.bob, w.ann.User, true) }},
		"freeze":  {parley.Group, func(w *world) error { return w.Control(w.ctx, w.ann, w.c, chat.ControlChange{Frozen: new(true)}) }},
		"backend": {parley.Group, func(w *world) error { return w.EndCall(w.ctx, parley.DefaultTenant, w.c) }},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, c.kind)
			seq, seats := w.call(w.ann, w.bob)
			next := w.card(w.ann)
			w.ok(c.end(w))
			w.pollAfter(pollEvery)
			w.expectOut(seats...)
			_, err := w.try(w.ann, &wire.Call{Seq: next, Action: start, Follows: seq})
			equal(t, "a successor is refused", errors.Is(err, parley.BadRequest), true)
			w.expectEvents(1, 1)
		})
	}
}

func TestBlockedCallerRingsOnlyForThemselves(t *testing.T) {
	w := newWorld(t, parley.Direct)
	w.ok(w.Block(w.ctx, w.bob, w.ann.User, true))
	seq, _ := w.call(w.ann)
	st, err := w.State(w.ctx, w.bob, w.c)
	w.ok(err)
	equal(t, "the blocker's call", st.Call(), 0)
	w.refused(w.bob, check, seq, parley.BadRequest)
	w.pollAfter(actions.RingTime - time.Second)
	w.expect(seq, rules.PhaseRinging)
	w.pollAfter(time.Second)
	w.expect(seq, rules.PhaseMissed)
}

func TestWhoRingsInAGroup(t *testing.T) {
	for name, silence := range map[string]func(w *world, seq uint64){
		"declined": func(w *world, seq uint64) { w.do(w.cem, decline, seq) },
		"joined":   func(w *world, seq uint64) { w.do(w.cem, join, seq) },
		"blocker":  func(w *world, _ uint64) { w.ok(w.Block(w.ctx, w.cem, w.ann.User, true)) },
		"muted":    func(w *world, _ uint64) { w.ok(w.Mute(w.ctx, w.cem, w.c, w.now().Add(time.Hour))) },
		"50 members": func(w *world, _ uint64) {
			for i := range 47 {
				w.ok(w.Add(w.ctx, w.ann, w.c, w.user(fmt.Sprint("user", i)).User))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, parley.Group)
			seq, _ := w.call(w.ann, w.bob)
			equal(t, "ring time before", w.do(w.cem, check, seq).RingMs, 45000)
			silence(w, seq)
			equal(t, "ring time after", w.do(w.cem, check, seq).RingMs, 0)
		})
	}
}

func TestUnansweredCallsAreLimited(t *testing.T) {
	w := newWorld(t, parley.Direct)
	for range 3 {
		seq := w.do(w.ann, start, w.card(w.ann)).Seq
		w.do(w.bob, decline, seq)
		w.expect(seq, rules.PhaseDeclined)
	}
	w.refused(w.ann, check, 0, parley.SlowMode)
	w.refused(w.ann, start, w.card(w.ann), parley.SlowMode)
	direct := w.c
	group, err := w.CreateGroup(w.ctx, w.ann, "Another way", []parley.UserID{w.bob.User, w.cem.User})
	w.ok(err)
	w.c = group
	seq, _ := w.call(w.ann)
	equal(t, "bob's ring time", w.do(w.bob, check, seq).RingMs, 0)
	equal(t, "cem's ring time", w.do(w.cem, check, seq).RingMs, 45000)
	w.do(w.cem, join, seq)
	w.c = direct
	w.refused(w.ann, check, 0, parley.SlowMode) // the answer was not bob's
	w.do(w.bob, leave, w.do(w.bob, start, w.card(w.bob)).Seq)
	w.call(w.ann)
}

func TestRefusedRequests(t *testing.T) {
	w := newWorld(t, parley.Group)
	seq, dan := w.card(w.ann), w.user("dan")
	w.refused(dan, check, 0, parley.NotMember)
	w.refused(w.bob, start, seq, parley.NotAllowed)
	w.refused(w.bob, join, seq, parley.TooLate)
	w.refused(w.ann, 0, seq, parley.BadRequest)
	w.pollAfter(startWithin + time.Second)
	w.refused(w.ann, start, seq, parley.TooLate)
	seq, _ = w.call(w.ann)
	w.ok(w.Add(w.ctx, w.ann, w.c, dan.User))
	w.refused(dan, join, seq, parley.BadRequest)
	w.ok(w.Control(w.ctx, parley.Identity{}, w.c, chat.ControlChange{Locked: new(true)}))
	w.refused(w.bob, join, seq, parley.NotAllowed)
}

func TestOnlyOpenCallsArePolled(t *testing.T) {
	w := newWorld(t, parley.Direct)
	seq, _ := w.call(w.ann, w.bob)
	w.media.Down.Store(true)
	equal(t, "pause", w.pollAfter(time.Minute), pollEvery)
	w.do(w.bob, check, seq)
	w.expect(seq, rules.PhaseActive)
	w.media.Down.Store(false)
	w.do(w.ann, leave, seq)
	w.media.Down.Store(true)
	w.refused(w.ann, start, w.card(w.ann), parley.Unavailable)
	before := w.media.Requests.Load()
	equal(t, "pause", w.pollAfter(pollEvery), work.Idle)
	equal(t, "requests", w.media.Requests.Load(), before)
}
