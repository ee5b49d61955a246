package shed

import (
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley/wire"
)

func TestOnlyLongAndSlowQueuesShed(t *testing.T) {
	const start = time.Hour
	for _, c := range []struct {
		name  string
		long  bool
		delay time.Duration
		sends int
		input bool
		log   bool
	}{
		{"a pause", false, time.Minute, 1000, true, true},
		{"a fast machine", true, bulkDelay, 1000, true, true},
		{"a bulk sender", true, 2 * bulkDelay, bulkSends + 1, false, false},
		{"another sender", true, maxDelay, bulkSends, true, true},
		{"severe overload", true, 2 * maxDelay, 1, true, false},
	} {
		var input Input
		var backlog Backlog
		queued := 100
		if c.long {
			queued = backlogMin
		}
		input.Waking(start)
		input.Admit(start, queued)
		backlog.Add(start, queued)
		receipts := slices.Repeat([]*wire.Request{{Acknowledge: &wire.Acknowledge{}}}, 100)
		requests := append(slices.Repeat([]*wire.Request{{Send: &wire.Send{}}}, c.sends), receipts...)
		now := start + c.delay
		if in, log := input.Admit(now, c.sends), backlog.Admit(now, requests); in != c.input || log != c.log {
			t.Errorf("%s: the input admits: %v, the backlog: %v, want %v and %v", c.name, in, log, c.input, c.log)
		}
		input.Woken()
		backlog.Done(start, queued, true)
		if !input.Admit(now, c.sends) || !backlog.Admit(now, requests) {
			t.Errorf("%s: an empty queue refuses", c.name)
		}
	}
}

func TestBacklogAgesWithItsOldestCommand(t *testing.T) {
	var q Backlog
	send := []*wire.Request{{Send: &wire.Send{}}}
	q.Add(time.Second, 1)
	q.Add(2*time.Second, 1)
	q.Add(2*time.Second, backlogMin)
	q.Add(2*time.Second, 1)
	if q.Done(2*time.Second, 1, false); q.Admit(2*time.Second, send) {
		t.Error("a command that skipped the log hides an old one")
	}
	q.Done(2*time.Second, 1, true)
	if q.Done(time.Second, 1, true); !q.Admit(2*time.Second, send) {
		t.Error("a command that waited for its conversation to load makes the others old")
	}
}
