package notify

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/test/testenv"
)

// serve feeds the planner from a hub, and returns the function that stops the hub as a crash does.
func (w *world) serve() (crash func()) {
	w.t.Helper()
	term, end := context.WithCancel(w.t.Context())
	hub := events.New(w.Service, events.Options{Term: term, Now: w.now, Logger: slog.New(slog.DiscardHandler)})
	for _, c := range w.planner.Consumers() {
		w.check(hub.Add(c))
	}
	w.check(hub.Start(true))
	crash = func() { end(); hub.Close() }
	w.t.Cleanup(crash)
	return crash
}

// The test takes no step of the backlog before the crash, so the channel stands for one of any size.
func TestCrashDoesNotCutAChannelShort(t *testing.T) {
	w, ctx := open(t, Options{Grace: time.Nanosecond}), t.Context()
	w.planner.opts.Interval = time.Minute
	ann, bob, cem := w.login("ann"), w.user("bob"), w.user("cem")
	c, err := w.CreateChannel(ctx, ann.Identity, "News")
	w.check(err)
	w.check(w.Add(ctx, ann.Identity, c, bob.User))
	crash := w.serve()
	w.say(ann, c, "headline")
	w.say(ann, w.direct(ann, cem), "done before the crash")
	testenv.Eventually(w.t, "both messages", func() bool { s := w.planner.Stats(); return s.Messages == 1 && s.Waiting == 2 })
	w.want("cem <- ann | done before the crash")
	w.batch()
	testenv.Eventually(w.t, "the stored position", func() bool {
		w.ahead.Add(int64(200 * time.Millisecond)) // towards the end of the consumers' Redo
		state := chat.Outbox{Service: w.Service}.State()
		stored, _ := state.PositionOf("notifications")
		return stored >= w.position
	})
	crash()

	w.restart()
	w.serve()
	testenv.Eventually(w.t, "the channel", func() bool { return w.planner.Stats().Waiting > 0 })
	w.planner.finish(ctx)
	w.want("bob <- News | headline")
}
