package bench

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// openLoop starts operations at random moments, however long each takes.
type openLoop struct {
	ctx      context.Context // ends with the first error
	fail     context.CancelCauseFunc
	stopping atomic.Bool
	running  sync.WaitGroup
	done     atomic.Int64
	behind   time.Duration // how far the starts were behind the schedule at the end; set once stop has returned

	mu      sync.Mutex
	latency *hdrhistogram.Histogram // from the scheduled start to the delivery
}

// fleetOperation is the n-th of an open loop. If it delivers a message, it reports when.
type fleetOperation func(ctx context.Context, n int, delivered func(time.Time)) error

// openLoopMax limits the operations in progress in Fleet. Beyond it the rate falls, which the report shows.
const openLoopMax = 1000

// startOpenLoop records the latency of the operations that are scheduled after the warm-up.
func startOpenLoop(ctx context.Context, rate float64, inProgress int, warmup time.Duration, operation fleetOperation) *openLoop {
	l, slots, measured := &openLoop{latency: newHistogram()}, make(chan struct{}, inProgress), time.Now().Add(warmup)
	l.ctx, l.fail = context.WithCancelCause(ctx)
	l.running.Go(func() {
		at := time.Now()
		defer func() { l.behind = max(time.Since(at), 0) }()
		for n := 0; sleep(l.ctx, time.Until(at)) == nil && !l.stopping.Load(); n++ {
			scheduled := at
			delivered := func(now time.Time) {
				l.mu.Lock()
				defer l.mu.Unlock()
				if !scheduled.Before(measured) {
					recordLatency(l.latency, now.Sub(scheduled))
				}
			}
			at = at.Add(time.Duration(rand.ExpFloat64() / rate * float64(time.Second)))
			slots <- struct{}{}
			l.running.Go(func() {
				if err := operation(l.ctx, n, delivered); err != nil {
					l.fail(err)
				}
				l.done.Add(1)
				<-slots
			})
		}
	})
	return l
}

// stop waits for the operations in progress, and returns the first error.
func (l *openLoop) stop() error {
	defer l.fail(nil)
	l.stopping.Store(true)
	l.running.Wait()
	return context.Cause(l.ctx)
}
