package bench

import (
	"context"
	"time"
)

// loadPaid sends a number of messages, and measures until the server has flushed and merged them.
func (r *gatewayRun) loadPaid(ctx context.Context) error {
	before, all := r.read(ctx), newHeard()
	for _, command := range []string{"load", "finish"} {
		h, err := r.ask(command)
		if err != nil {
			return err
		}
		all.join(h)
	}
	loaded := time.Now()
	r.say("  %d messages sent; waiting for flushes and compactions", all.Sent)
	if err := r.nodes.settle(ctx); err != nil {
		return err
	}
	after := r.read(ctx)
	r.addLoad(all, &before, &after)
	r.addCounts(all)
	r.metrics["load_msgs_per_s"] = float64(r.messages(all)) / loaded.Sub(before.server.at).Seconds()
	r.metrics["drain_s"] = after.server.at.Sub(loaded).Seconds()
	if all.Lost > 0 {
		r.flaw(int(all.Lost), "disconnected: %d connections were lost", all.Lost)
	}
	return r.addLogDelay(&before, &after)
}
