package e2ee

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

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
