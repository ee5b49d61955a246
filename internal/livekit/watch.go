package livekit

import (
	"context"
	"errors"
	"time"

	"github.com/parleychat/parley/internal/timing"
)

const probeEvery = 2 * time.Second

// Failing reports whether the last request has failed. It accepts a nil receiver.
func (c *Client) Failing() bool { return c != nil && c.failing.Load() }

// Watch probes LiveKit while it is Failing, until ctx ends, so that a recovery is noticed without a call.
func (c *Client) Watch(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.failed:
		}
		if timing.Sleep(ctx, probeEvery) && c.Failing() {
			_ = c.Ready(ctx) // observe records the result
		}
	}
}

// observe ignores a development server, which runs only on demand.
func (c *Client) observe(err error) {
	if c.launcher != nil || errors.Is(err, context.Canceled) {
		return
	}
	failing := allowMissing(err) != nil
	if c.failing.Store(failing); failing {
		select {
		case c.failed <- struct{}{}:
		default:
		}
	}
}
