package deliver

import (
	"testing"
	"time"
)

const roomStep = 50 * time.Millisecond

func TestRoomsLeaveHalfOfTheApplier(t *testing.T) {
	for cost, want := range map[time.Duration]int{time.Millisecond: 1200, 25 * time.Millisecond: 1200, 100 * time.Millisecond: 300} {
		var p pacer
		start, messages := time.Now(), 0
		for now := start; now.Sub(start) < time.Minute; messages++ {
			now = now.Add(max(cost, roomStep+p.pushed(now, now.Add(cost))))
		}
		if messages < want || messages > want*21/20 {
			t.Errorf("at %v a push, a minute has %d messages, want %d", cost, messages, want)
		}
	}
}

type fixedLag time.Duration

func (l fixedLag) Lag() time.Duration { return time.Duration(l) }

func TestOnlyLastingLagSlowsARoom(t *testing.T) {
	const excess = time.Second
	p, now := pacer{links: fixedLag(lagAllowed + excess)}, time.Now()
	for i, step := range []struct{ after, want time.Duration }{
		{0, 0}, {burstGap, 0}, // a burst
		{2 * burstGap, 0}, {burstGap, 0}, {burstGap, excess}, // another one, which lasts
		{calmAfter, excess},
		{2 * calmAfter, 0},
	} {
		now = now.Add(step.after)
		if got := p.pushed(now, now); got != step.want {
			t.Errorf("after push %d the room waits %v, want %v", i, got, step.want)
		}
	}
}

func TestStallSlowsNoRoom(t *testing.T) {
	var p pacer
	now := time.Now()
	wait := p.pushed(now.Add(-time.Hour), now)
	for range 100 {
		now = now.Add(roomStep)
		wait += p.pushed(now, now.Add(roomStep/5))
	}
	if wait != 0 {
		t.Errorf("the room waits %v", wait)
	}
}
