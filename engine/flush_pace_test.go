package engine

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/store/budget"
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

func TestFlushDoesNotPauseWhileOthersWaitForIt(t *testing.T) {
	for name, wait := range map[string]func(*testing.T, *Engine){
		"a split": func(_ *testing.T, e *Engine) { e.splitWaits.Store(true) },
		"other shards": func(t *testing.T, e *Engine) {
			for !e.opts.Budget.Queued(budget.Flush) {
				go func() {
					if release, ok := e.opts.turn(t.Context(), budget.Flush); ok {
						<-t.Context().Done()
						release()
					}
				}()
				synctest.Wait()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := &Engine{opts: Options{HeadsMax: 4, Budget: budget.New(nil, "/", budget.Limits{})}}
				e.pending.add(piece{n: 1, proposed: timing.Now() - time.Second})
				pacer := flushPacer{e: e}
				pacer.giveWay()
				wait(t, e)
				pacer.giveWay()
				if pacer.pauses != flushPausesStep {
					t.Errorf("%d pauses, want the %d of the first step", pacer.pauses, flushPausesStep)
				}
			})
		})
	}
}
