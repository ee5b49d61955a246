package notify

import (
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/events/push"
)

// quiet is settle, and then lets an interval pass for the checks of badges.
func (w *world) quiet() {
	w.t.Helper()
	w.settle()
	for range 2 { // the first may only plan the checks of a sweep
		_, err := w.planner.stepIcons(w.t.Context())
		w.check(err)
		w.ahead.Add(int64(w.planner.opts.Interval + time.Second))
	}
	_, err := w.planner.stepIcons(w.t.Context())
	w.check(err)
}

func (w *world) confirm(u chat.Login, c parley.ConversationID, seq parley.Seq) {
	w.t.Helper()
	w.check(w.Acknowledge(w.t.Context(), u.Identity, chat.Acknowledgement{Conversation: c, Watermarks: parley.Watermarks{Delivered: seq}}))
}

func TestBadgeFollowsWithoutNotifications(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob, troll := w.login("ann"), w.user("bob"), w.login("troll")
	c := w.group(ann, bob, troll)
	then := func(lines ...string) {
		t.Helper()
		w.quiet()
		w.want(lines...)
	}
	w.check(w.Block(ctx, bob.Identity, troll.User, true))
	then("bob <- badge 0")
	w.read(bob, c, w.say(ann, c, "read at once"))
	then()

	one, two := w.say(ann, c, "one"), w.say(ann, c, "two")
	w.confirm(bob, c, two)
	then("bob <- badge 2")
	w.read(bob, c, one)
	then("bob <- badge 1")
	w.say(troll, c, "neither counts nor notifies")
	then()
	w.send(ann, c, parley.KindText, "counts, and does not notify", parley.Extras{Silent: true})
	then("bob <- badge 2")
	w.send(ann, c, parley.KindText, "quiet", parley.Extras{Imported: w.now(), Quiet: true})
	then("bob <- badge 3")
	w.check(w.Delete(ctx, ann.Identity, c, two))
	then("bob <- badge 2")

	w.check(w.Mute(ctx, bob.Identity, c, w.now().Add(210*time.Minute))) // each step takes two hours
	then("bob <- badge 0")
	w.restart()
	then("bob <- badge 0", "bob <- badge 2")

	w.planner.Missed(bob.User, true)
	then("bob <- badge 2")
	then()
}

func TestBadgeUpdatesAreOnlyForPhonesAndOptional(t *testing.T) {
	for _, provider := range []parley.PushProvider{parley.WebPush, parley.APNs} {
		w := open(t, Options{NoBadgeUpdates: provider == parley.APNs})
		ann, bob := w.login("ann"), w.login("bob")
		address := parley.PushAddress{Provider: provider, Address: "a"}
		w.check(w.planner.addresses.Set(t.Context(), bob.Identity, chat.Device{ID: parley.DeviceID{1}}, address))
		c := w.direct(ann, bob)
		w.confirm(bob, c, w.say(ann, c, "hello"))
		w.quiet()
		w.want()
	}
}

func TestBadgeIsSentAgainAfterTwoShardsRaced(t *testing.T) {
	w := open(t, Options{})
	bob := w.user("bob")
	w.quiet()
	w.take()
	w.planner.note(bob.User, news{Sent: true, Badge: 0, From: 4})
	w.quiet()
	w.want()
	w.planner.note(bob.User, news{Sent: true, Badge: 1, From: 4})
	w.planner.note(bob.User, news{Sent: true, Badge: 0, From: 8})
	w.quiet()
	w.want("bob <- badge 0")
}

func TestLateBadgeIsRepeatedOnlyIfAnotherShardHasSent(t *testing.T) {
	w := open(t, Options{})
	bob := w.user("bob")
	w.quiet()
	w.take()
	w.planner.note(bob.User, news{late: true})
	w.quiet()
	w.want()

	w.planner.note(bob.User, news{Sent: true, From: 4})
	w.planner.note(bob.User, news{late: true})
	w.quiet()
	w.want("bob <- badge 0")
}

func TestNewPhoneGetsTheBadge(t *testing.T) {
	w := open(t, Options{})
	ann, bob, cat := w.login("ann"), w.user("bob"), w.user("cat")
	w.say(ann, w.direct(ann, bob), "hello")
	w.quiet()
	w.take()
	for _, want := range [][]string{{"cat <- badge 0", "cat <- badge 0"}, nil} { // the second time, the app has only started
		bobs := parley.PushAddress{Provider: parley.FCM, Address: "bob"}
		w.check(w.planner.addresses.Set(t.Context(), cat.Identity, chat.Device{ID: parley.DeviceID{2}}, bobs))
		w.quiet()
		w.want(want...)
	}
}

func TestClearIsTransientWhileOtherAlertsMayWait(t *testing.T) {
	w := open(t, Options{})
	ann, bob := w.login("ann"), w.user("bob")
	first, second, muted := w.direct(ann, bob), w.group(ann, bob), w.group(ann, bob)
	w.check(w.Archive(t.Context(), bob.Identity, muted, true))
	w.settle()
	seqs := []parley.Seq{w.say(ann, first, "one"), w.say(ann, second, "two"), w.say(ann, muted, "three", bob.User)}
	w.settle()
	w.take()
	for i, c := range []parley.ConversationID{first, second, muted} {
		w.read(bob, c, seqs[i])
		w.settle()
		if got := w.take(); len(got) != 1 || got[0].Transient != (c != muted) {
			t.Errorf("after reading %d of 3: %+v", i+1, got)
		}
	}
}

func TestConfirmedMessageIsNotifiedIfItStaysUnread(t *testing.T) {
	w := open(t, Options{})
	ann, away, reader, offline := w.login("ann"), w.user("away"), w.user("reader"), w.user("offline")
	c := w.group(ann, away, reader, offline)
	seq := w.say(ann, c, "hello")
	w.confirm(away, c, seq)
	w.confirm(reader, c, seq)
	position := w.position
	w.settle()
	w.want("offline <- Team | ann: hello")
	w.read(reader, c, seq)
	w.confirm(offline, c, seq)
	w.position = position
	b := w.batch()
	b.Events = slices.DeleteFunc(b.Events, func(e events.Event) bool { return e.Type != chat.MessageCreated })
	for _, want := range [][]string{{"away <- Team | ann: hello"}, nil} { // the second is a repeat after a failure
		w.check(w.planner.publish(t.Context(), laneUnread, b))
		w.settle()
		w.want(want...)
	}
}

func TestAuthorIsNamedWithoutPreviews(t *testing.T) {
	w, name := open(t, Options{HidePreviews: true}), "Ann Lee"
	ann := w.login("ann")
	_, err := w.SetProfile(t.Context(), ann.Identity, chat.ProfileChange{Name: &name})
	w.check(err)
	w.say(ann, w.group(ann, w.user("bob")), "secret")
	w.settle()
	if got := w.take(); len(got) != 1 || got[0].Content.FromName != name || got[0].Content.Body != push.GenericBody {
		t.Errorf("queued %+v", got)
	}
}

func TestQueueLearnsOfEndedRegistrations(t *testing.T) {
	w, ctx, phone := open(t, Options{}), t.Context(), parley.DeviceID{1}
	for name, end := range map[string]func(parley.Identity) error{
		"removed": func(u parley.Identity) error {
			return w.planner.addresses.Set(ctx, u, chat.Device{ID: phone}, parley.PushAddress{})
		},
		"taken": func(parley.Identity) error {
			address := parley.PushAddress{Provider: parley.FCM, Address: "taken"}
			return w.planner.addresses.Set(ctx, w.login("buyer").Identity, chat.Device{ID: phone}, address)
		},
		"revoked":   func(u parley.Identity) error { return w.Revoke(ctx, u, phone) },
		"withdrawn": func(u parley.Identity) error { return chat.KeysOf(w.Service).Withdraw(ctx, u, phone) },
		"erased":    func(u parley.Identity) error { return w.Erase(ctx, u, false) },
		"suspended": func(u parley.Identity) error { return chat.Admin{Service: w.Service}.Suspend(ctx, u.User, true) },
	} {
		u := w.user(name)
		n := push.Notification{User: u.User, Address: parley.PushAddress{Provider: parley.FCM, Address: name}}
		w.settle()
		before, _ := w.planner.Registered(ctx, &n, true)
		w.retained = nil
		w.check(end(u.Identity))
		w.settle()
		after, _ := w.planner.Registered(ctx, &n, true)
		told := slices.ContainsFunc(w.retained, func(r push.Registered) bool { return r.User == u.User && len(r.Addresses) == 0 })
		if !before || after || !told {
			t.Errorf("%s: registered %v, then %v; the queue was given %v", name, before, after, w.retained)
		}
	}
}
