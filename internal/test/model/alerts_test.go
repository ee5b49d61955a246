package model

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/test/pushtest"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/node"
	"github.com/parleychat/parley/wire"
)

// alerts is a group in which a writes, and b has a phone.
type alerts struct {
	*episode
	group *conversation
	phone func() []pushtest.Message

	notified  []uint64 // the messages that the phone's notification stands for
	reminded  uint64   // the message of b's last reminder
	reminders int

	cursor string         // in the events
	got    map[string]int // reminders, by user
}

// TestAlertsFollowWhatWaits checks after each step that the notification, the icon and the reminders agree with world.waiting.
func TestAlertsFollowWhatWaits(t *testing.T) {
	fcm := pushtest.NewFCM(t)
	s := &instance{dir: folder(t), limits: operators[0], tokens: map[string]string{}}
	s.limits.FCM = new(node.FCMConfig(fcm.Options))
	if err := s.start(); err != nil {
		t.Fatal(err)
	}
	first, last := testenv.Seeds(t, testenv.Depth[uint64](2, 3, 50))
	for seed := first; seed <= last && !t.Failed(); seed++ {
		x := &alerts{episode: &episode{play: newPlay(s, seed)}}
		if x.playWith(fcm); x.err != nil {
			t.Errorf("PARLEY_SEED=%d: %v after %q", seed, x.err, x.log[max(0, len(x.log)-15):])
		}
	}
	if err := s.stop(); err != nil {
		t.Error(err)
	}
}

func (x *alerts) playWith(fcm *pushtest.FCM) {
	x.sum, x.a, x.b = &figures{}, newDevice(x.people[0], 1), newDevice(x.people[1], 2)
	witness, address := newDevice(x.people[2], 3), fcm.Device(parley.FCM).Address
	defer func() {
		for _, d := range x.present() {
			d.cut()
		}
	}()
	for _, d := range []*device{x.a, x.b, witness} {
		x.then(func() error { return x.arrive(d) })
	}
	x.then(func() error {
		_, err := x.b.askOne(&wire.Request{SetPush: &wire.SetPush{Provider: wire.PushProvider(parley.FCM), Address: address}})
		return err
	})
	if x.do(x.a, &wire.Request{Create: &wire.Create{Peer: witness.user}}); x.err != nil {
		return
	}
	aside := x.world.between(x.a.user, witness.user)
	x.group, x.phone = x.create(false), func() []pushtest.Message { return fcm.Messages(address) }
	for step := 1; step <= 40 && x.err == nil; step++ {
		x.act()
		x.await(x.compare)
		// Reminders keep their order, so once the witness has one, none is still to come for this step.
		for before := aside.last(); aside.last() == before && x.err == nil; { // a send over HTTP may reuse a key
			x.do(x.a, x.sending(x.a, aside))
		}
		x.await(func() error { return x.hasReminders(witness.user, step) })
		x.do(witness, marking(&wire.Mark{Conversation: aside.id, Read: aside.last()}))
	}
	x.await(x.compare)
}

func marking(m *wire.Mark) *wire.Request {
	return &wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{m}}}
}

func (x *alerts) await(check func() error) {
	x.then(func() error { return testenv.Poll(testenv.Patience, check) })
}

func (x *alerts) act() {
	c := x.group
	switch n := x.rng.IntN(12); {
	case n < 5:
		x.write(x.a)
	case n == 5:
		x.write(x.b)
	case n < 8:
		x.do(x.b, marking(&wire.Mark{Conversation: c.id, Read: c.last(), Thread: x.aRoot(c)}))
	case n < 10:
		x.do(x.b, marking(&wire.Mark{Conversation: c.id, Read: c.last(), TimelineOnly: !x.oneIn(4)}))
	case n == 10:
		x.do(x.b, &wire.Request{FollowThread: &wire.FollowThread{Conversation: c.id, Root: x.aRoot(c), Off: x.oneIn(2)}})
	default:
		seq := 1 + x.rng.Uint64N(c.last())
		x.do(x.a, &wire.Request{Delete: &wire.Delete{Conversation: c.id, ForEveryone: true, Ranges: []*wire.SeqRange{{From: seq, To: seq}}}})
	}
}

// write sends a message or a thread-only reply, and notes the alerts that it must cause.
func (x *alerts) write(d *device) {
	c := x.group
	q, seq := x.sending(d, c), c.last()+1
	q.Send.MentionsEveryone = x.oneIn(4)
	if !x.oneIn(3) {
		q.Send.Thread = max(x.aRoot(c), 1)
		q.Send.ThreadOnly = true
	}
	if x.do(d, q); !x.waits(seq) {
		return
	}
	x.notified = append(x.notified, seq)
	answered := slices.ContainsFunc(c.messages[x.reminded:], func(m *message) bool { return m.from == x.b.user })
	passedOver := x.waits(x.reminded) && c.members[x.b.user].read >= x.reminded && c.messages[x.reminded-1].root != q.Send.Thread
	if !x.waits(x.reminded) || answered || passedOver {
		x.reminded, x.reminders = seq, x.reminders+1
	}
}

func (x *alerts) waits(seq uint64) bool {
	return slices.Contains(x.world.waiting(x.group, x.b.user), seq)
}

func (x *alerts) compare() error {
	var icon, shown, want uint64
	for _, m := range x.phone() {
		icon = m.Content.Badge
		if m.Content.Type == push.TypeMessage {
			shown = m.Content.Seq
		} else if m.Content.Seq >= shown {
			shown = 0
		}
	}
	if slices.ContainsFunc(x.notified, x.waits) && !x.group.messages[slices.Max(x.notified)-1].isGone() {
		want = slices.Max(x.notified)
	}
	if total := x.world.badge(x.b.user).Total; icon != total || shown != want {
		return fmt.Errorf("the phone shows message %d and the number %d, want %d and %d", shown, icon, want, total)
	}
	return x.hasReminders(x.b.user, x.reminders)
}

func (x *alerts) hasReminders(user string, want int) error {
	var page struct {
		Cursor string
		Events []struct {
			Data struct{ Users [1]struct{ User string } }
		}
	}
	cursor := cmp.Or(x.cursor, "oldest")
	err := x.server.decode(backend, &call{method: "GET", path: "/events?types=conversation.unread&cursor=" + cursor}, &page)
	if err != nil {
		return err
	}
	x.cursor = page.Cursor
	for _, e := range page.Events {
		name := e.Data.Users[0].User
		x.got = put(x.got, name, x.got[name]+1)
	}
	if x.got[user] != want {
		return fmt.Errorf("%s has had %d reminders, want %d", user, x.got[user], want)
	}
	return nil
}
