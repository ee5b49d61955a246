package tenants

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

const (
	countWithin  = 10 * time.Second // well below the timeout of a request
	resumeWithin = time.Minute      // an unfinished pass that is older starts again
)

// ErrCounting says that a pass has run out of time. The next request continues it.
var ErrCounting = fmt.Errorf("%w: the conversations are still being counted; repeat the request", parley.Unavailable)

// Usage is what a tenant has in one shard.
type Usage struct {
	Users, Seen, Conversations, Messages uint64
}

// Add returns the sum.
func (u Usage) Add(o Usage) Usage {
	return Usage{u.Users + o.Users, u.Seen + o.Seen, u.Conversations + o.Conversations, u.Messages + o.Messages}
}

// SeenFunc reports whether a user of a partition has been online at or after a time.
type SeenFunc func(v *engine.View, u parley.UserID, since time.Time) bool

// Counter counts rows, in one pass at a time. It is safe for concurrent use.
type Counter struct {
	engine *engine.Engine
	seen   SeenFunc
	within time.Duration

	turn   chan struct{}             // a lock that a request can stop waiting for; guards below
	counts map[parley.TenantID]Usage // of the unfinished pass
	next   *engine.Position          // where it continues; nil if there is none
	paused time.Time
}

// NewCounter returns a counter of an engine's rows.
func NewCounter(e *engine.Engine, seen SeenFunc) *Counter {
	return &Counter{engine: e, seen: seen, within: countWithin, turn: make(chan struct{}, 1)}
}

// Count returns the usage of each tenant that has a user or a conversation.
func (c *Counter) Count(ctx context.Context, since time.Time) (map[parley.TenantID]Usage, error) {
	deadline := time.Now().Add(c.within)
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-time.After(countWithin):
		return nil, ErrCounting
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	counts, err := c.conversations(ctx, deadline)
	if err != nil {
		return nil, err
	}
	own := engine.Owned(c.engine)
	for p := own.From; p < own.To; p++ {
		c.engine.View(p, func(v *engine.View) {
			v.Each(rules.TableUser, func(k engine.Key, slot *engine.Slot) {
				tenant := slot.Row().(*rules.User).Tenant
				u := counts[tenant]
				u.Users++
				if c.seen(v, k.A, since) {
					u.Seen++
				}
				counts[tenant] = u
			})
		})
	}
	return counts, nil
}

// conversations continues the unfinished pass, or starts one.
func (c *Counter) conversations(ctx context.Context, deadline time.Time) (map[parley.TenantID]Usage, error) {
	counts, next := c.counts, c.next
	c.counts, c.next = nil, nil
	if next == nil || time.Since(c.paused) > resumeWithin {
		counts, next = map[parley.TenantID]Usage{}, nil
	}
	type facts struct {
		tenant   parley.TenantID
		listed   bool
		messages parley.Ordinal
	}
	read := func(row rules.Conversation) facts { return facts{row.Tenant(), listed(row), row.Ordinal()} }
	for {
		var err error
		next, err = scanStep(ctx, c.engine, next, read, func(_ engine.Position, f facts) {
			if f.listed {
				counts[f.tenant] = counts[f.tenant].Add(Usage{Conversations: 1, Messages: uint64(f.messages)})
			}
		})
		if err != nil || next == nil {
			return counts, err
		}
		if time.Now().After(deadline) {
			c.counts, c.next, c.paused = counts, next, time.Now()
			return nil, ErrCounting
		}
	}
}
