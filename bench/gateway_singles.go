package bench

import (
	"context"

	"github.com/parleychat/parley/bench/sockets"
)

// singleRate is the messages per second of each sender of GatewayOptions.Singles.
const singleRate = 2

// singlesOf returns the options of the single senders' process, given those of another client process.
func (o *GatewayOptions) singlesOf(c sockets.Options) sockets.Options {
	c.First, c.Users, c.Network = o.Users, 2*o.Singles, o.Clients+1
	c.InFlight, c.Rate = 1, float64(singleRate*o.Singles)
	c.Room, c.Channel, c.Members, c.Receipts = "", false, 2, true
	return c
}

// startSingles connects the single senders. They have a process of their own, so that they do not wait for the main load's.
func (r *gatewayRun) startSingles(ctx context.Context, like sockets.Options) (err error) {
	r.singles, err = startCrews(ctx, r.Executable, []sockets.Options{r.singlesOf(like)})
	if err != nil {
		return err
	}
	if _, err := r.singles.ask("connect"); err != nil {
		return err
	}
	_, err = r.singles.ask("make")
	return err
}

// stopSingles waits for the single senders' last messages, and adds their results.
func (r *gatewayRun) stopSingles() error {
	h, err := r.singles.ask("stop")
	if err != nil || r.Singles == 0 {
		return err
	}
	addPercentiles(r.metrics, "single", h.deliver)
	r.metrics["single_refused"] = float64(h.Refused)
	addCauses(r.metrics, h.Course.Causes)
	r.metrics["single_missed"] = float64(h.Missed)
	if n := h.Flaws + int(h.Lost); n > 0 {
		r.flaw(n, "single senders: %d connections were lost; %q", h.Lost, h.Words)
	}
	return nil
}
