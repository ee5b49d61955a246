package chat

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
)

func TestLongMessagesHaveABudget(t *testing.T) {
	w, ctx := withStillClock(t, Options{}), t.Context()
	u := w.users(4)
	c, long := w.publicRoom(u[0], u[1:]...), strings.Repeat("x", 60_000)
	send := func(from Login, d parley.Draft) error {
		_, err := w.Send(ctx, from.Identity, d)
		return err
	}
	w.say(u[1], c, long)
	second := w.draft(u[2], c, long)
	want(t, send(u[2], second), parley.SlowMode)
	refused := second // its number must not carry a longer message past the budget
	refused.Body, refused.ReplyTo = nil, 99
	want(t, send(u[2], refused), parley.BadRequest)
	want(t, send(u[2], second), parley.SlowMode)
	short := w.say(u[3], c, "the room stays open").Seq
	want(t, w.Edit(ctx, u[3].Identity, c, short, []byte(long)), parley.SlowMode)
	w.say(u[0], c, long) // staff are exempt

	w.clock.pass(10 * time.Second)
	w.say(u[1], c, "its sender can write on")
	w.clock.pass(time.Second)
	again := w.draft(u[1], c, long)
	want(t, send(u[1], again), parley.SlowMode)
	w.check(send(u[2], second))
	w.clock.pass(time.Minute)
	w.check(send(u[1], again))
}

func TestEditsCountAgainstTheirSender(t *testing.T) {
	w, ctx := withStillClock(t, Options{}), t.Context()
	ann, bob := w.user("ann"), w.user("bob")
	c := w.publicRoom(ann, bob)
	seq := w.say(bob, c, "goal").Seq
	for i := range 3 {
		_, _, err := NewScreen(w.Service).Edit(ctx, bob.Identity, c, seq, fmt.Append(nil, i))
		w.check(err)
		w.check(w.Edit(ctx, bob.Identity, c, seq, fmt.Append(nil, i)))
	}
	_, _, err := NewScreen(w.Service).Edit(ctx, bob.Identity, c, seq, []byte("more"))
	want(t, err, parley.SlowMode)
	want(t, w.Edit(ctx, bob.Identity, c, seq, []byte("more")), parley.SlowMode)
	w.clock.pass(time.Second)
	w.check(w.Edit(ctx, bob.Identity, c, seq, []byte("more")))
}

// The moderation hook is called only for what the screen lets pass.
func TestScreenPredictsSlowMode(t *testing.T) {
	w, ctx := withStillClock(t, Options{}), t.Context()
	ann, bob, screen := w.user("ann"), w.user("bob"), NewScreen(w.Service)
	group, err := Create(ctx, w.Service, ann.Identity, Creation{Kind: parley.Group, Title: "Team", Users: []parley.UserID{bob.User}})
	w.check(err)
	room := w.publicRoom(ann, bob)
	for _, c := range []parley.ConversationID{group, room} {
		w.check(w.Control(ctx, ann.Identity, c, ControlChange{SlowMode: new(time.Minute)}))
		w.say(bob, c, "first")
		d := w.draft(bob, c, "second")
		_, err := screen.Send(ctx, bob.Identity, &d)
		want(t, err, parley.SlowMode)
		want(t, screen.Unnumbered(ctx, bob.Identity, d), parley.SlowMode)
		w.clock.pass(time.Minute)
		w.check(screen.Unnumbered(ctx, bob.Identity, d)) // which takes no turn
		_, err = w.Send(ctx, bob.Identity, d)
		w.check(err)
	}
	w.clock.pass(time.Minute)
	w.SlowRoom(room, time.Hour)
	want(t, screen.Unnumbered(ctx, bob.Identity, w.draft(bob, room, "in a full room")), parley.SlowMode)
}
