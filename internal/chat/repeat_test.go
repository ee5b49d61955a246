package chat

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
)

func TestEditIsRepeatedAfterItsWindow(t *testing.T) {
	w := open(t, Options{EditWindow: time.Minute})
	ctx, u := t.Context(), w.users(2)
	c := w.direct(u[0], u[1])
	seq := w.say(u[0], c, "first").Seq
	w.check(w.Edit(ctx, u[0].Identity, c, seq, []byte("second")))
	w.clock.pass(time.Hour)
	w.check(w.Edit(ctx, u[0].Identity, c, seq, []byte("second")))
	if _, repeat, err := NewScreen(w.Service).Edit(ctx, u[0].Identity, c, seq, []byte("second")); !repeat || err != nil {
		t.Errorf("before a hook: repeat %v, %v", repeat, err)
	}
	want(t, w.Edit(ctx, u[0].Identity, c, seq, []byte("third")), parley.TooLate)
	want(t, w.Edit(ctx, u[1].Identity, c, seq, []byte("second")), parley.NotAllowed)
}
