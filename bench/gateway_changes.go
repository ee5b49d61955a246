package bench

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

const (
	changeRateMax = 100_000
	changesAtOnce = 4096 // of each kind; at 80 ms for a commit, that allows about 25,000 a second
	historyRate   = 100  // pages a second
	editsMax      = 4000 // of one conversation; a server takes 4,096 for a block of messages

	// changesGrace is how long the requests in flight are awaited after the load. A server that is far behind would take minutes.
	changesGrace = 5 * time.Second
)

var (
	errGaveUp        = errors.New("the load is over")
	errLeaderChanged = errors.New("the leader changed, so history was not measured at the leader; repeat the run")
)

func (o *GatewayOptions) changing() bool { return o.Reactions != 0 || o.Edits != 0 || o.Joins != 0 }

func (o *GatewayOptions) checkChanges() error {
	valid := min(o.Reactions, o.Edits, o.Joins) >= 0 && max(o.Reactions, o.Edits, o.Joins) <= changeRateMax // false for NaN
	others := len(o.Baselines)+len(o.Layouts) > 0 || o.Messages != 0 || o.Share != 0 || o.Trouble != ""
	switch {
	case !o.changing():
		return nil
	case !valid:
		return fmt.Errorf("%w: --reactions, --edits and --joins must be between 0 and %d", ErrOptions, changeRateMax)
	case o.Shape != ShapeSpread || o.Backend != BackendServer || o.Users%2 != 0 || o.Users < 2*o.Replicas || others:
		return fmt.Errorf("%w: --reactions, --edits and --joins require --shape spread, --backend server and even --users, two for each node, "+
			"and cannot be combined with --baseline, --layouts, --messages, --share or --trouble", ErrOptions)
	case o.Edits*(o.Warmup+o.Duration).Seconds() > editsMax*float64(o.Users/2):
		return fmt.Errorf("%w: --edits %g would edit a conversation more than %d times; use more --users", ErrOptions, o.Edits, editsMax)
	}
	return nil
}

// changeLoop is one kind of request at its rate.
type changeLoop struct {
	*openLoop
	rate, latencies string       // names of metrics
	completed       atomic.Int64 // within the measurement
	unfinished      atomic.Int64
}

// startChangers connects the users who react, edit, join and read, and gives them their conversations.
func (r *gatewayRun) startChangers(ctx context.Context) (err error) {
	leader := r.server
	if len(r.nodes) > 1 {
		leader, err = r.nodes.leader(ctx)
		if err != nil {
			return err
		}
	}
	began := time.Now()
	r.changes = &changers{nodes: r.nodes, leader: leader, users: make([]changer, r.Users)}
	if err := r.changes.setUp(ctx, r.Joins > 0); err != nil {
		return fmt.Errorf("set up the users who react, edit and join: %w", err)
	}
	r.say("  %d more users and their conversations created in %.1f s", r.Users, time.Since(began).Seconds())
	return nil
}

// start starts the loops, with the warm-up. c may be nil.
func (c *changers) start(ctx context.Context, o *GatewayOptions) {
	if c == nil {
		return
	}
	from := time.Now().Add(o.Warmup)
	until := from.Add(o.Duration)
	add := func(rateName, latencies string, rate float64, request func(ctx context.Context, n int, answered func()) error) {
		if rate == 0 {
			return
		}
		l := &changeLoop{rate: rateName, latencies: latencies}
		l.openLoop = startOpenLoop(ctx, rate, changesAtOnce, o.Warmup, func(ctx context.Context, n int, record func(time.Time)) error {
			answered := false
			err := request(ctx, n, func() {
				now := time.Now()
				answered = true
				record(now)
				if now.After(from) && now.Before(until) {
					l.completed.Add(1)
				}
			})
			if !answered && errors.Is(context.Cause(ctx), errGaveUp) {
				record(time.Now()) // its wait so far; without it, the slowest requests would be missing
				l.unfinished.Add(1)
			}
			return err
		})
		c.loops = append(c.loops, l)
	}
	add("reactions_per_s", "reaction", o.Reactions, c.react)
	add("edits_per_s", "edit", o.Edits, c.edit)
	add("group_joins_per_s", "group_join", o.Joins, c.join)
	add("history_per_s", "history", historyRate, c.readAtLeader)
}

// stopChangers ends the loops, reads every conversation back, and adds the results.
func (r *gatewayRun) stopChangers(ctx context.Context) error {
	c, m := r.changes, r.metrics
	if c == nil {
		return nil
	}
	for _, l := range c.loops {
		l.stopping.Store(true)
		defer time.AfterFunc(changesGrace, func() { l.fail(errGaveUp) }).Stop()
	}
	for _, l := range c.loops {
		if err := l.stop(); err != nil && !errors.Is(err, errGaveUp) {
			return fmt.Errorf("%s: %w", l.latencies, err)
		}
		m[l.rate] = float64(l.completed.Load()) / r.Duration.Seconds()
		m["changes_unfinished"] += float64(l.unfinished.Load())
		m["changes_behind_s"] = max(m["changes_behind_s"], l.behind.Seconds())
		addPercentiles(m, l.latencies, l.latency)
	}
	if m["reaction_ms_p50"] > 0 && m["ack_ms_p50"] > 0 {
		m["reaction_to_ack_p50"] = m["reaction_ms_p50"] / m["ack_ms_p50"]
	}
	for i := range c.users {
		m["changes_refused"] += float64(c.users[i].session.refused.Load())
	}
	if err := c.readBack(ctx); err != nil {
		return fmt.Errorf("read the changes back: %w", err)
	}
	if c.violations > 0 {
		r.flaw(c.violations, "changes: %d violations; the first: %s", c.violations, c.firstViolation)
		return nil // an error would hide them
	}
	if len(r.nodes) > 1 && c.leader.metrics(ctx)["parley_replica_leader"] == 0 {
		return errLeaderChanged
	}
	return nil
}

// close ends the loops and the connections. c may be nil.
func (c *changers) close() {
	if c == nil {
		return
	}
	for _, l := range c.loops {
		l.fail(errGaveUp)
		_ = l.stop() // stopChangers has reported it, or the run has failed
	}
	for i := range c.users {
		if s := c.users[i].session; s != nil {
			s.close()
		}
	}
	if c.host != nil {
		c.host.close()
	}
}
