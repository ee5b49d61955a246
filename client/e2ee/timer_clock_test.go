package e2ee

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

func TestOnlyTheServersClockEndsATimerEarly(t *testing.T) {
	w := newWorld(t)
	var deviceAhead atomic.Int64
	ann, bob := w.device("ann"), w.offline("bob")
	bob.enc.clock = func() time.Time { return time.Now().Add(time.Duration(deviceAhead.Load())) }
	bob.online()
	id := ann.direct("bob")
	check(t, ann.SetTimer(w.ctx, id, time.Hour))
	ann.say(id, "goes")
	bob.reads(id, "goes")
	bob.stop()

	deviceAhead.Store(int64(2 * time.Hour))
	bob.line.down.Store(true)
	bob.start()
	if got, err := bob.transcript(id); !slices.Equal(got, []string{"goes"}) {
		t.Fatalf("bob reads %q, %v", got, err)
	}
	bob.stop()

	bob.line.down.Store(false)
	bob.filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		if m.KeyStatus != nil {
			m.KeyStatus.Now += (61 * time.Minute).Microseconds()
		}
	})
	bob.forgets("goes")
}

// During a jump of its clock, the server dates messages by the new time, and reports the old one until the jump is confirmed.
func TestTimerSurvivesAJumpBeforeItsMessage(t *testing.T) {
	const jump = 3 * time.Hour
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.direct("bob")
	check(t, ann.SetTimer(w.ctx, id, time.Hour))
	before := ann.say(id, "before")
	bob.reads(id, "before")
	reconnect := func(reported time.Duration) {
		bob.stop()
		bob.filtered(func(_ *wire.Request, m *wire.ServerMessage) {
			for message := range messagesOf(m) {
				if message.Seq > uint64(before) {
					message.At += jump.Microseconds()
				}
			}
			if m.KeyStatus != nil {
				m.KeyStatus.Now += reported.Microseconds()
			}
			if m.Group != nil {
				m.Group.Now += reported.Microseconds()
			}
		})
	}
	reconnect(0)
	ann.say(id, "after")
	bob.reads(id, "before", "after")

	for _, passed := range []time.Duration{0, 30 * time.Minute} {
		reconnect(jump + passed)
		bob.forgets("before")
		bob.reads(id, "after")
	}
	reconnect(jump + 61*time.Minute)
	bob.forgets("after")
}

func TestRunningTimeEndsAPostponedTimer(t *testing.T) {
	var uptime time.Duration
	c := &timerClock{uptime: func() time.Duration { return uptime }}
	p := &plaintext{At: (48 * time.Hour).Microseconds()}
	c.start(p, time.Hour)
	uptime = 59 * time.Minute
	c.heard((24 * time.Hour).Microseconds())

	restarted := &timerClock{uptime: c.uptime}
	check(t, NewMemory().vault.write(parley.ConversationID{}, func(t *txn) error {
		var r timerClockRecord
		c.save(t)
		t.get(timerClockKey, &r)
		restarted.load(r)
		return nil
	}))
	if restarted.expired(p) {
		t.Error("the timer has ended after 59 minutes")
	}
	uptime = time.Hour
	if !restarted.expired(p) {
		t.Error("the timer still runs after an hour")
	}
}

func TestAlternatingReportsCountAJumpOnce(t *testing.T) {
	c := &timerClock{uptime: func() time.Duration { return 0 }}
	jump := (3 * time.Hour).Microseconds()
	for _, reported := range []int64{jump, 0, 0, jump, 0, jump} {
		c.heard(reported)
		if got := c.now().UnixMicro(); got != jump {
			t.Fatalf("the clock is at %d after a report of %d, want %d", got, reported, jump)
		}
	}
	if got := c.server().UnixMicro(); got != jump {
		t.Errorf("the server's time is %d, want %d", got, jump)
	}
}
