package backup

import (
	"context"
	"sync"
	"sync/atomic"
)

// workers is how many files are on their way at once: most are small, and wait for the store.
const workers = 8

// each calls do for 0 to n-1, several at once, until one fails. It returns the first error.
func each(ctx context.Context, n int, do func(ctx context.Context, i int) error) error {
	return eachOf(ctx, workers, n, do)
}

// eachOf is each with a number of workers.
func eachOf(ctx context.Context, workers, n int, do func(ctx context.Context, i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var next atomic.Int64
	var all sync.WaitGroup
	for range min(workers, n) {
		all.Go(func() {
			for i := next.Add(1) - 1; i < int64(n) && ctx.Err() == nil; i = next.Add(1) - 1 {
				if err := do(ctx, int(i)); err != nil {
					cancel(err)
				}
			}
		})
	}
	all.Wait()
	return context.Cause(ctx)
}

// progress adds up what several workers have done.
type progress struct {
	tell  func(done, total int64) // may be nil
	total int64

	mu   sync.Mutex
	done int64
}

func (p *progress) add(n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.done += n; p.tell != nil {
		p.tell(p.done, p.total)
	}
}
