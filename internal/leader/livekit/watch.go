package livekit

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
)

const probeEvery = 2 * time.Second

// Failing reports whether the last request has failed. It accepts a nil receiver.
func (c *Client) Failing() bool { return c != nil && c.failing.Load() }

// Watch logs a mistake in LiveKit's configuration: at the start, and after each outage, in which it may have changed.
// It probes LiveKit while it is Failing, so that a recovery is noticed without a call. It returns when ctx ends.
func (c *Client) Watch(ctx context.Context, logger *slog.Logger) {
	for reported := ""; ; {
		err := c.Check(ctx) // observe records the result
		if err != nil && !errors.Is(err, ErrUnreachable) && err.Error() != reported {
			reported = err.Error()
			logger.Warn("LiveKit is not set up correctly for calls; see docs/operate/calls.md", "err", err)
		}
		if !errors.Is(err, ErrUnreachable) { // otherwise the check is still to be done
			select {
			case <-ctx.Done():
			case <-c.failed:
			}
		}
		if !timing.Sleep(ctx, probeEvery) {
			return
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
