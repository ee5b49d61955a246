package client

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// startTyping returns a device that is typing in room 1, and whose waits end only with passHour.
func startTyping(t *testing.T) *reader {
	t.Helper()
	r := openReader(t, func(o *Options) {
		o.typingStopWait, o.typingRestartWait, o.typingEvery, o.typingEnds = time.Hour, time.Hour, 2*time.Hour, 3*time.Hour
	})
	r.Typing(room(1), true)
	r.expectTyping(true)
	return r
}

func (r *reader) passHour() {
	r.Client.mu.Lock()
	defer r.Client.mu.Unlock()
	r.tend(time.Now().Add(time.Hour))
}

func (r *reader) expectTyping(active bool) {
	r.t.Helper()
	r.remote.expect("typing", func(q *wire.Request) bool { return q.Typing != nil && q.Typing.Active == active })
}

func TestMessageReplacesTypingStop(t *testing.T) {
	r := startTyping(t)
	r.Typing(room(1), false)
	draft := r.send(room(1), "x")
	r.remote.sent(r.remote.expectSend(77, 1, "x"), 51)
	r.untilStatus(draft.ID, Sent)
	r.passHour()
	r.Typing(room(1), true) // the server would drop it now
	r.remote.quiet()
	r.passHour()
	r.expectTyping(true)
}

func TestTypingEndsAfterRefusedSend(t *testing.T) {
	r := startTyping(t)
	draft := r.send(room(1), "x")
	r.remote.refuse(r.remote.expectSend(77, 1, "x"), parley.TooLarge, 0)
	r.untilStatus(draft.ID, Failed)
	r.passHour()
	r.expectTyping(false)
}
