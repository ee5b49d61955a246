package engine

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
)

// throttle makes merges wait during a peak, so that senders get the CPU. They stop when the process uses
// five sixths of the cores or the log is congested, and resume below two thirds, or when the debt reaches a limit.
type throttle struct {
	cores    int
	debtMax  int
	deferMax time.Duration // from the first wait until the debt is paid
	sample   func() activity
	settling atomic.Int32 // callers of Settle, who wait for the merges
	full     atomic.Bool  // the debt was at its limit in the last sample
	urgent   atomic.Bool  // that, or an erasure was due, or disk space was short

	mu     sync.Mutex // guards below
	last   activity
	budget time.Duration // CPU time; merges wait while it is negative
	waits  bool
	since  time.Duration // of the first wait; 0 without one
}

// activity is a reading of the process and the store. Its first four fields only grow.
type activity struct {
	at, cpu           time.Duration
	messages, lookups uint64 // lookups of conversations that were not in memory
	segments          int    // that wait for a merge
	large             int    // of those, the segments of large heads
	room              bool   // the disk has space for those twice more
	congested         bool   // commands wait long for the log
	erasing           bool   // an erasure is due, whose rewrite must wait neither itself nor for merges
}

const (
	// debtMax limits the segments that wait. With the default heads, that is about 25 million messages.
	// The segment of a large head counts as headGrowthMax.
	debtMax = 128
	// embeddedDebtMax is lower, because the program may not stay to pay the debt.
	embeddedDebtMax = 32
	// probesMax limits the filter probes per message. A lookup probes each segment, and beyond
	// this the debt costs about half of what merging it would.
	probesMax = 8
	// deferMax limits a debt's age, because seals wait for the merges that are due.
	deferMax = 10 * time.Minute

	// mergeWaitsAfter is the wait of a command at which the log is congested. Merges themselves
	// cause waits of several milliseconds, and must still run at an average load.
	mergeWaitsAfter = 25 * time.Millisecond

	throttleEvery = 20 * time.Millisecond
)

// initialProcs reflects a container's CPU limit, even if the program raises GOMAXPROCS later.
var initialProcs = runtime.GOMAXPROCS(0)

func (e *Engine) newThrottle() *throttle {
	limit := debtMax
	if e.opts.embedded {
		limit = embeddedDebtMax
	}
	return &throttle{
		debtMax: limit,
		cores:   min(runtime.NumCPU(), initialProcs, runtime.GOMAXPROCS(0)), deferMax: min(deferMax, e.opts.EraseWithin/10),
		sample: func() activity {
			owed := mergeDebt(e.segments.current.Load().all, &e.opts)
			erased := e.rewrites.oldest.Load()
			return activity{
				erasing: erased != 0 && erased <= e.opts.Now().Add(-e.opts.eraseAfter()).UnixMicro(),

				at: timing.Now(), cpu: processCPU(), congested: e.logDelay() > mergeWaitsAfter,
				messages: e.stats.messages.Load(), lookups: e.stats.loads.Load() + e.stats.conversations.Load(),
				segments: owed.segments, large: owed.large, room: e.diskFree.Load() > e.opts.ReserveBytes+2*uint64(owed.bytes),
			}
		},
	}
}

// wait reports whether a merge should wait at a time.
func (t *throttle) wait(at time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if at-t.last.at < throttleEvery {
		return t.waits
	}
	now, cores := t.sample(), time.Duration(t.cores)
	allowed := (now.at - t.last.at) * cores * 5 / 6
	if t.waits { // the CPU time is then that of everything else
		allowed = (now.at - t.last.at) * cores * 2 / 3
	}
	earned := allowed - (now.cpu - t.last.cpu)
	t.budget = min(max(t.budget+earned, -5*throttleEvery*cores), throttleEvery*cores/3)
	if now.congested { // the disk may be the limit, with CPU to spare
		t.budget = min(t.budget, -throttleEvery*cores)
	}
	messages, probes := now.messages-t.last.messages, (now.lookups-t.last.lookups)*uint64(now.segments)
	t.last = now
	heads := now.segments + (headGrowthMax-1)*now.large
	t.full.Store(heads >= t.debtMax)
	t.urgent.Store(t.full.Load() || !now.room || now.erasing)
	t.waits = t.budget < 0 && t.settling.Load() == 0 && !t.urgent.Load() &&
		probes < probesMax*messages && (t.since == 0 || now.at-t.since < t.deferMax)
	if t.waits && t.since == 0 {
		t.since = now.at
	}
	return t.waits
}

// merged notes the end of a merge. Once no debt is left, merges may wait again.
func (t *throttle) merged() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.since != 0 && t.sample().segments == 0 {
		t.since = 0
	}
}
