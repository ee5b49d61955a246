package shipping

import (
	"context"
	"time"
)

// finishWithin is how long the last upload may delay a node that stops.
const finishWithin = 2 * time.Second

// finishAfter runs work, and gives it finishWithin to return after stop has ended. It does not wait
// longer, because an upload to a directory that hangs ignores its context.
func finishAfter(stop context.Context, work func(context.Context)) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(stop))
	defer cancel()
	done := make(chan struct{})
	go func() {
		defer close(done)
		work(ctx)
	}()
	<-stop.Done()
	select {
	case <-done:
	case <-time.After(finishWithin):
	}
}
