package chat

import (
	"context"
	"testing"

	"github.com/parleychat/parley"
)

// lookHook is a context that calls err at the start of each lookup in the engine, which fails with the result.
type lookHook struct {
	context.Context
	err func() error
}

func (h lookHook) Err() error { return h.err() }

func TestAcknowledgePrefersARetryableError(t *testing.T) {
	w := open(t, Options{})
	u := w.users(3)
	c, strange := w.direct(u[0], u[1]), w.direct(u[1], u[2])
	for range 3 {
		w.say(u[1], c, "one")
	}
	w.check(w.Delete(t.Context(), u[1].Identity, c, 2))

	// The lookups are: c, its deleted messages, strange, and c again.
	looks := 0
	ctx := lookHook{t.Context(), func() error {
		looks++
		switch looks {
		case 3: // this outdates the first mark, so it needs a second try
			w.check(w.Delete(t.Context(), u[1].Identity, c, 3))
		case 4:
			return parley.Overloaded
		}
		return nil
	}}
	want(t, w.Acknowledge(ctx, u[0].Identity, acknowledgement(c, 0, 1), acknowledgement(strange, 0, 1)), parley.Overloaded)
}
