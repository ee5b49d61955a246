// Package oneshot has a timer for work that may wait a little, so that it can be done in a batch.
package oneshot

import "time"

// Timer calls a function once, a while after the first of any number of calls of Start. Only its
// first Start allocates.
//
// A Timer has no lock: its owner's mutex guards it. The function runs in a goroutine of its own. It
// must take that mutex and call Stop, which allows the next Start. It may still run after a Stop.
type Timer struct {
	call  func()
	timer *time.Timer
	armed bool
}

// New returns a stopped timer for call.
func New(call func()) Timer { return Timer{call: call} }

// Start has the function called after d. It does nothing while the timer is armed.
func (t *Timer) Start(d time.Duration) {
	if t.armed {
		return
	}
	t.armed = true
	if t.timer == nil {
		t.timer = time.AfterFunc(d, t.call)
	} else {
		t.timer.Reset(d)
	}
}

// Stop disarms the timer.
func (t *Timer) Stop() {
	if t.armed {
		t.armed = false
		t.timer.Stop()
	}
}

// Armed reports whether Start was called since the last Stop.
func (t *Timer) Armed() bool { return t.armed }
