package migrate

import (
	"cmp"
	"context"
	"sync"
)

// inParallel runs the steps that produce starts, up to a limit at a time, and ends at the first error.
func inParallel(ctx context.Context, limit int, produce func(ctx context.Context, start func(step func() error)) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var running sync.WaitGroup
	slots := make(chan struct{}, limit)
	err := produce(ctx, func(step func() error) {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			if ctx.Err() != nil {
				return
			}
			if err := step(); err != nil {
				stop(err)
			}
		})
	})
	running.Wait()
	return cmp.Or(context.Cause(ctx), err)
}
