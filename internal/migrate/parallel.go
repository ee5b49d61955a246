package migrate

import (
	"cmp"
	"context"

	"golang.org/x/sync/errgroup"
)

// inParallel runs the steps that produce starts, up to a limit at a time, and ends at the first error.
func inParallel(ctx context.Context, limit int, produce func(ctx context.Context, start func(step func() error)) error) error {
	steps, running := errgroup.WithContext(ctx)
	steps.SetLimit(limit)
	err := produce(running, func(step func() error) {
		steps.Go(func() error {
			if running.Err() != nil {
				return nil
			}
			return step()
		})
	})
	failed := steps.Wait()
	return cmp.Or(context.Cause(ctx), failed, err)
}
