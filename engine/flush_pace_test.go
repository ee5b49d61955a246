package engine

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley/internal/timing"
)

func TestFlushAdvancesEvenlyUnderCongestion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &Engine{opts: Options{HeadsMax: 4}}
		pacer := flushPacer{e: e}
		paused := func(steps int) time.Duration {
			began := time.Now()
			for range steps * flushPaceEvery {
				pacer.step()
			}
			return time.Since(began)
		}
		if d := paused(1); d != 0 {
			t.Errorf("a flush paused for %v although no command waits", d)
		}
		e.pending.add(piece{n: 1, proposed: timing.Now() - time.Second})
		first := paused(1)
		if first != flushPausesStep*flushPause {
			t.Errorf("one step paused for %v", first)
		}
		if all := first + paused(flushPausesMax); all != flushPausesMax*flushPause {
			t.Errorf("a flush paused for %v in all", all)
		}
	})
}
