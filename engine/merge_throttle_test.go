package engine

import (
	"testing"
	"time"
)

// throttled is a throttle on two cores whose readings a test makes up.
type throttled struct {
	*throttle
	now activity
}

func newThrottled() *throttled {
	x := &throttled{now: activity{segments: mergeWidth, room: true}}
	x.throttle = &throttle{cores: 2, debtMax: debtMax, deferMax: time.Minute, sample: func() activity { return x.now }}
	return x
}

// run plays a load that uses some cores, and returns the share of the time in which a merge
// runs. The merge uses one more core.
func (x *throttled) run(d time.Duration, cores float64, messages, lookups uint64) float64 {
	steps, merging := int(d/throttleEvery), 0
	for range steps {
		if !x.wait(x.now.at) {
			merging++
			x.now.cpu += throttleEvery
		}
		x.now.at += throttleEvery
		x.now.cpu += time.Duration(cores * float64(throttleEvery))
		x.now.messages, x.now.lookups = x.now.messages+messages, x.now.lookups+lookups
	}
	return float64(merging) / float64(steps)
}

func TestMergesUseSpareCPU(t *testing.T) {
	for _, c := range []struct {
		name              string
		cores             float64
		messages, lookups uint64
		change            func(*throttled)
		want              float64
	}{
		{name: "light load", cores: 0.3, messages: 100, want: 1},
		{name: "half of the machine", cores: 1, messages: 100, want: 0.5},
		{name: "peak", cores: 1.5, messages: 100, want: 0},
		{name: "congested log", cores: 0.3, messages: 100, change: func(x *throttled) { x.now.congested = true }, want: 0},
		{name: "busy with no messages", cores: 1.5, want: 1},
		{name: "many lookups", cores: 1.5, messages: 100, lookups: 100, want: 1},
		{name: "full debt", cores: 1.5, messages: 100, change: func(x *throttled) { x.now.segments = debtMax }, want: 1},
		{name: "little disk space", cores: 1.5, messages: 100, change: func(x *throttled) { x.now.room = false }, want: 1},
		{name: "an erasure is due", cores: 1.5, messages: 100, change: func(x *throttled) { x.now.erasing = true }, want: 1},
		{name: "Settle", cores: 1.5, messages: 100, change: func(x *throttled) { x.settling.Add(1) }, want: 1},
	} {
		x := newThrottled()
		if c.change != nil {
			c.change(x)
		}
		if got := x.run(10*time.Second, c.cores, c.messages, c.lookups); got < c.want-0.02 || got > c.want+0.02 {
			t.Errorf("%s: merges run %.2f of the time, want %.2f", c.name, got, c.want)
		}
	}
}

func TestOldMergeDebtIsPaid(t *testing.T) {
	x := newThrottled()
	x.run(x.deferMax+time.Second, 1.5, 100, 0)
	x.merged() // more are due
	if got := x.run(time.Second, 1.5, 100, 0); got != 1 {
		t.Errorf("with an old debt, merges run %.2f of the time", got)
	}
	x.now.segments = 0
	x.merged()
	x.now.segments = mergeWidth
	if got := x.run(time.Second, 1.5, 100, 0); got != 0 {
		t.Errorf("with a new debt, merges run %.2f of the time", got)
	}
}
