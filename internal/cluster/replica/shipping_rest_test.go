package replica

import (
	"testing"

	"github.com/parleychat/parley/engine"
)

func TestShippingWakesOnlyToTrim(t *testing.T) {
	f := newFleet(t, 3, 1)
	for m := range f.running {
		m.opts.Ships = true
	}
	leader := f.leader(0)
	before := leader.replica.Cut().Index
	leader.replica.CloseHead()
	f.await("a cut", func() bool {
		flushed := true
		for m := range f.running {
			m.engine.Step(engine.PieceFlush)
			flushed = flushed && m.replica.Cut().Index > before
		}
		return flushed
	})
	f.await("rest", f.rests)
	cut := leader.replica.Cut().Index
	for _, shipped := range []uint64{cut - 1, cut, cut} {
		ticks, trims := leader.now, shipped == cut && leader.storage.state.BaseIndex < cut
		leader.Shipped(shipped)
		f.pass(reportTicks)
		f.await("rest", f.rests)
		if woke := leader.now != ticks; woke != trims {
			t.Errorf("after entry %d of %d was shipped, the group woke: %v", shipped, cut, woke)
		}
		for m := range f.running {
			if base := m.storage.state.BaseIndex; (base == cut) != (shipped == cut) {
				t.Errorf("after entry %d was shipped, the log of %s starts after entry %d", shipped, m.node.address, base)
			}
		}
	}
}
