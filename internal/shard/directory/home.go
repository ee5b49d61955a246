package directory

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/yield"
)

// Home serves the users of one shard for one term.
type Home[E any] struct {
	opts Options[E]
	life context.Context
	site *site[E]
	id   uint64
	// inherited is when the leases of earlier leaders have ended, also those of a parent shard.
	inherited time.Time

	mu      sync.Mutex // guards below
	log     changes
	holders map[uint64]holder
	logged  chan struct{} // closed and replaced by a change
	seen    chan struct{} // closed and replaced when a holder acknowledges one
}

type holder struct {
	seen    uint64
	expires time.Time
}

var errEnded = fmt.Errorf("%w: the shard's leader has stopped", parley.Unavailable)

// NewHome starts to answer the caches. It grants no lease after life has ended, which must
// happen before this node serves any of the partitions with another Home.
func NewHome[E any](life context.Context, o Options[E]) *Home[E] {
	o.Lease = cmp.Or(o.Lease, defaultLease)
	h := &Home[E]{
		opts:    o,
		life:    life,
		id:      rand.Uint64() | 1,
		holders: map[uint64]holder{},
		logged:  make(chan struct{}),
		seen:    make(chan struct{}),
	}
	if !mutant.On(mutant.ShardInheritedLeaseIgnored) {
		h.inherited = o.Peers.Now().Add(o.Lease)
	}
	h.site = siteOf(o)
	h.site.add(h)
	exchange[E]().Handle(o.Peers, h.answer)
	return h
}

func wake(c *chan struct{}) {
	close(*c)
	*c = make(chan struct{})
}

// Changed logs that a user has changed. Call it when reads show the change. It does not wait.
func (h *Home[E]) Changed(u parley.UserID) {
	h.mu.Lock()
	h.log.add(u)
	wake(&h.logged)
	h.mu.Unlock()
	h.site.wake()
}

// Settle returns when no cache can give a current record that lacks a change logged so far.
// That takes one lease at most.
func (h *Home[E]) Settle(ctx context.Context) error {
	if mutant.On(mutant.ShardInvalidationNotAwaited) {
		return nil
	}
	h.mu.Lock()
	end, before := h.log.end(), maps.Clone(h.holders) // later leases come with the changes
	h.mu.Unlock()
	defer yield.Park(ctx, yield.Commit).Resume()
	for {
		until := h.inherited
		h.mu.Lock()
		for id, was := range before {
			if h.holders[id].seen < end && was.expires.After(until) {
				until = was.expires
			}
		}
		seen := h.seen
		h.mu.Unlock()
		if !h.opts.Peers.Now().Before(until) {
			return nil
		}
		if s := h.opts.Peers.Simulation(); s != nil {
			if !s.Wait() {
				return errEnded
			}
			continue
		}
		select {
		case <-seen:
		case <-time.After(time.Until(until)):
		case <-ctx.Done():
			return ctx.Err()
		case <-h.life.Done():
			return errEnded
		}
	}
}

func (h *Home[E]) answer(ctx context.Context, q request) (r response[E], err error) {
	arrived := h.opts.Peers.Now()
	if logged := h.acknowledge(&q); q.Wait && logged != nil {
		select {
		case <-logged:
		case <-time.After(h.site.nextRenewal(arrived).Sub(arrived)):
		case <-ctx.Done():
		}
	}
	r.Held = h.opts.Peers.Now().Sub(arrived)
	expires := arrived.Add(r.Held + h.opts.Lease)
	// A later leader starts after this confirmation began, so it waits until the lease has ended.
	if err := h.opts.Confirm(); err != nil && !mutant.On(mutant.ShardLeaseUnconfirmed) {
		return r, err
	}
	if h.opts.Peers.Now().Sub(arrived)-r.Held <= h.site.patience()/2 {
		r.Node = h.opts.Peers.Node().Address()
	}
	r.Home, r.Changes = h.id, h.grant(&q, expires)
	for _, name := range q.Names {
		if u := h.opts.Find(name); !u.IsZero() {
			q.IDs = append(q.IDs, u)
		}
	}
	for _, u := range q.IDs {
		r.Records = append(r.Records, h.opts.Read(u))
	}
	if h.life.Err() != nil { // after a split, the users that it gave away would read as unknown
		return r, fmt.Errorf("%w: the shard's leader has stopped", parley.Stopping)
	}
	return r, nil
}

// acknowledge notes what a cache has seen. If that is everything, it returns a channel that
// the next change closes.
func (h *Home[E]) acknowledge(q *request) <-chan struct{} {
	if q.Home != h.id {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if was := h.holders[q.Holder]; q.Seen > was.seen {
		h.holders[q.Holder] = holder{q.Seen, was.expires}
		wake(&h.seen)
	}
	if q.Seen < h.log.end() {
		return nil
	}
	return h.logged
}

// grantedBefore reports whether a holder's last lease began before a time.
func (h *Home[E]) grantedBefore(holder uint64, t time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.holders[holder].expires.Before(t.Add(h.opts.Lease))
}

// grant records a lease, and returns the changes that the cache must apply before it uses it.
func (h *Home[E]) grant(q *request, expires time.Time) changes {
	h.mu.Lock()
	defer h.mu.Unlock()
	was, known := h.holders[q.Holder]
	if now := h.opts.Peers.Now(); !known {
		maps.DeleteFunc(h.holders, func(_ uint64, o holder) bool { return now.After(o.expires) })
	}
	if expires.After(was.expires) {
		h.holders[q.Holder] = holder{was.seen, expires}
	}
	if users, ok := h.log.after(q.Seen); ok && q.Home == h.id {
		return changes{q.Seen, users}
	}
	return changes{From: h.log.end()}
}
