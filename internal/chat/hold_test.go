package chat

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

func (w *world) hold(c parley.ConversationID, on bool) {
	w.t.Helper()
	w.check(Admin{Service: w.Service}.Hold(w.t.Context(), c, on))
}

func TestHoldOutlastsRetentionInEveryTier(t *testing.T) {
	const day = 24 * time.Hour
	w := open(t, Options{Retention: 10 * day, Engine: engine.Options{
		HeadSize: 4 << 20, SealAfter: 1, SealEvery: day, Archive: object.NewMemory(time.Now), ArchiveAfter: day, EraseWithin: day,
	}})
	u := w.users(2)
	held, other := w.group(u[0], u[1]), w.group(u[0], u[1])
	for range segment.PageMessages {
		w.say(u[0], held, "kept")
	}
	w.say(u[0], other, "old")
	w.hold(held, true)
	for range 14 {
		w.check(w.Engine().Settle(t.Context()))
		w.passed(day)
		w.say(u[1], other, "x")
	}
	w.check(w.Survey(t.Context()))
	w.restart()
	w.passed(2 * time.Minute)
	if w.Engine().Stats().Archive.Segments == 0 || strings.Contains(w.items(u[1], other), "old") {
		t.Fatal("nothing is archived, or nothing has expired")
	}
	if n := strings.Count(w.items(u[1], held), "kept"); n != segment.PageMessages {
		t.Errorf("%d messages are left on hold", n)
	}
	w.hold(held, false)
	w.passed(0)
	if n := w.state(u[1], held).Unread(); n != 0 {
		t.Errorf("%d messages have not expired after the release", n)
	}
}

// Each visit is planned before the hold changes, and carried out afterwards.
func TestHoldOvertakesExpiry(t *testing.T) {
	w := open(t, Options{})
	u, ctx := w.users(2), t.Context()
	c := w.group(u[0], u[1])
	w.check(w.SetTimer(ctx, u[0].Identity, c, time.Hour))
	w.say(u[0], c, "kept")
	w.clock.pass(2 * time.Hour)
	overtake := func(on bool) {
		now := w.safeNow()
		due, err := w.engine.Agenda(ctx, uint32(now/rules.MinuteMicros), 1)
		w.check(err)
		visits := []visit{{service: w.Service, Due: due[0], now: now}}
		w.check(lookAtDue(ctx, visits))
		w.hold(c, on)
		w.check(w.carryOut(ctx, visits))
	}
	overtake(true)
	if got := w.items(u[1], c); !strings.Contains(got, "kept") {
		t.Errorf("on hold: %s", got)
	}
	overtake(false)
	w.passed(2 * time.Minute)
	if n := w.state(u[1], c).Unread(); n != 0 {
		t.Error("the release has planned no expiry")
	}
}

func TestHoldChangesDuringAnErasure(t *testing.T) {
	for name, heldAtFirst := range map[string]bool{"released after its conversation": true, "set after its conversation": false} {
		t.Run(name, func(t *testing.T) {
			w := open(t, Options{})
			u, ctx := w.users(2), t.Context()
			c := w.group(u[0], u[1])
			w.say(u[1], c, "secret")
			w.hold(c, heldAtFirst)
			w.check(w.eraser(u[1].Identity, true).run(ctx))
			w.hold(c, !heldAtFirst)
			w.check(w.Erase(ctx, u[1].Identity, true))
			if _, named := w.Subject(u[1].User); named == heldAtFirst || strings.Contains(w.items(u[0], c), "secret") {
				t.Errorf("named: %v; messages: %s", named, w.items(u[0], c))
			}
		})
	}
}

func TestErasureWaitsForItsLastHold(t *testing.T) {
	w := open(t, Options{})
	u, ctx := w.users(2), t.Context()
	both := []parley.ConversationID{w.group(u[0], u[1]), w.group(u[0], u[1])}
	for _, c := range both {
		w.say(u[1], c, "secret")
		w.hold(c, true)
	}
	w.check(w.eraser(u[1].Identity, true).run(ctx))
	w.check(w.Erase(ctx, u[1].Identity, true))
	w.restart()
	w.check(w.Erase(ctx, u[1].Identity, false)) // it does not undo the first request
	for i, c := range both {
		w.hold(c, false)
		_, err := w.ResumeErasures(ctx)
		w.check(err)
		if _, named := w.Subject(u[1].User); named != (i == 0) || strings.Contains(w.items(u[0], c), "secret") {
			t.Errorf("after release %d: named: %v; messages: %s", i, named, w.items(u[0], c))
		}
	}
	if waiting, err := w.ResumeErasures(ctx); waiting || err != nil {
		t.Errorf("still waiting: %v, %v", waiting, err)
	}
}

func TestHoldIsAcknowledgedAfterDeletionsInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := open(t, Options{})
		u := w.users(2)
		c := w.group(u[0], u[1])
		end, acknowledged := w.BeginDestroying(), make(chan error, 1)
		go func() { acknowledged <- Admin{Service: w.Service}.Hold(t.Context(), c, true) }()
		time.Sleep(time.Minute)
		if len(acknowledged) > 0 {
			t.Error("the hold has not waited")
		}
		end()
		w.check(<-acknowledged)
	})
}

// The home has forgotten the user, and fails before the other shards have.
func TestErasureAfterAHoldOutlastsAFailover(t *testing.T) {
	x, ctx := newErasable(t), t.Context()
	x.on[1].hold(x.groups[1], true)
	x.check(x.on[0].eraser(x.ann.Identity, true).run(ctx))
	x.check(x.on[0].Erase(ctx, x.ann.Identity, true))
	x.on[1].hold(x.groups[1], false)
	perform(x.on[2].shards, callForget, func(context.Context, parley.UserID) error { return parley.Unavailable })
	_, err := x.on[0].ResumeErasures(ctx)
	want(t, err, parley.Unavailable)

	x.on[2].shards.serveErasure()
	x.failOver(0)
	x.hook()
	_, err = x.on[0].ResumeErasures(ctx)
	x.check(errors.Join(err, x.finish()))
	x.wantErased()
}

// A command that outlived its request could pass the acknowledgement of a hold.
func TestForgettingEndsBeforeACancelledRequest(t *testing.T) {
	w := open(t, Options{})
	ann := w.user("ann")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := w.forget(ctx, ann.Identity)
	if _, named := w.Subject(ann.User); named || err != nil {
		t.Errorf("named: %v; error: %v", named, err)
	}
}
