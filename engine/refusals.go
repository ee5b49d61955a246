package engine

import (
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
)

// refusalGap ends a run of refusals. It is longer than a client waits before it retries.
const refusalGap = 5 * time.Second

// refusals times a run of batches that were refused as overloaded, with none admitted in between.
type refusals struct{ first, last atomic.Int64 } // moments of package timing; first is 0 without a run

func (r *refusals) add() {
	now := int64(timing.Now())
	if last := r.last.Swap(now); r.first.Load() == 0 || time.Duration(now-last) > refusalGap {
		r.first.Store(now)
	}
}

func (r *refusals) end() {
	if r.first.Load() != 0 {
		r.first.Store(0)
	}
}

func (r *refusals) duration() time.Duration {
	first, last := time.Duration(r.first.Load()), time.Duration(r.last.Load())
	if first == 0 || timing.Now()-last > refusalGap {
		return 0
	}
	return last - first
}
