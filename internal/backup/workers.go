package backup

import (
	"cmp"
	"context"
	"sync"

	"golang.org/x/sync/errgroup"
)

// workers is how many files are on their way at once: most are small, and wait for the store.
const workers = 8

// each calls do for 0 to n-1, several at once, until one fails. It returns the first error.
func each(ctx context.Context, n int, do func(ctx context.Context, i int) error) error {
	return eachOf(ctx, workers, n, do)
}

// eachOf is each with a number of workers.
func eachOf(ctx context.Context, workers, n int, do func(ctx context.Context, i int) error) error {
	all, running := errgroup.WithContext(ctx)
	all.SetLimit(workers)
	for i := range n {
		all.Go(func() error {
			if running.Err() != nil {
				return nil
			}
			return do(running, i)
		})
	}
	err := all.Wait()
	return cmp.Or(context.Cause(ctx), err)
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
