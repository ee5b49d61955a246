package directory

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
)

// site is the directory of one node: its homes, for which it answers renewals, and its store.
type site[E any] struct {
	peers *shard.Peers // of the node
	lease time.Duration
	began time.Time // aligns the renewals of all leases, which thus share confirmations and wake-ups

	mu      sync.Mutex // guards below
	homes   map[shard.ID]*Home[E]
	changed chan struct{} // closed and replaced when a home logs a change or ends
	store   *store[E]     // nil while the node has no Cache
}

// renewal is the call to a node. It acknowledges changes and renews the leases of several homes.
type renewal struct {
	Holder uint64
	Wait   bool // until a home has a change, or the leases are due
	Homes  []position
}

// position is how far a store has followed one term of a shard.
type position struct {
	Shard shard.ID
	Home  uint64
	Seen  uint64
}

// renewed leaves out the homes that have no change, and whose lease is not due.
type renewed struct {
	Held    time.Duration // as in response
	Granted []grant
	Refused []shard.ID // their term is over, or they are slow: the store must ask them one by one
}

type grant struct {
	Shard   shard.ID
	Home    uint64
	Changes changes
}

var renewCall = shard.Method[renewal, renewed]{Name: "directory.renew"}

func siteOf[E any](o Options[E]) *site[E] {
	n := o.Peers.Node()
	return shard.Shared(n, func() *site[E] {
		s := &site[E]{
			peers:   n.Peers(),
			began:   n.Peers().Now(),
			lease:   cmp.Or(o.Lease, defaultLease),
			homes:   map[shard.ID]*Home[E]{},
			changed: make(chan struct{}),
		}
		renewCall.Handle(s.peers, s.answer)
		return s
	})
}

// add includes a home in renewals until its life ends.
func (s *site[E]) add(h *Home[E]) {
	id := h.opts.Peers.Own().From
	s.mu.Lock()
	defer s.mu.Unlock()
	s.homes[id] = h
	context.AfterFunc(h.life, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.homes[id] == h {
			delete(s.homes, id)
		}
		wake(&s.changed)
	})
}

func (s *site[E]) wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	wake(&s.changed)
}

// nextRenewal returns when leases are next due, which is twice in each lease.
func (s *site[E]) nextRenewal(now time.Time) time.Time {
	period := s.lease / 2
	return now.Add(period - now.Sub(s.began)%period)
}

// patience is how long a renewal waits for a home to confirm its leadership.
func (s *site[E]) patience() time.Duration { return s.lease / 8 }

// claim is a lease that is due.
type claim[E any] struct {
	home *Home[E]
	request
}

func (s *site[E]) answer(ctx context.Context, q renewal) (r renewed, err error) {
	arrived := s.peers.Now()
	var claims []claim[E]
	for next := s.nextRenewal(arrived); ; q.Wait = s.peers.Now().Before(next) {
		s.mu.Lock()
		changed := s.changed
		s.mu.Unlock()
		claims, r.Refused = s.due(&q, next.Add(-s.lease/2))
		if len(claims)+len(r.Refused) > 0 || len(q.Homes) == 0 {
			break
		}
		select {
		case <-changed:
		case <-time.After(time.Until(next)):
		case <-ctx.Done():
			return r, ctx.Err()
		}
	}
	r.Held = s.peers.Now().Sub(arrived)
	expires := arrived.Add(r.Held + s.lease)
	// A later leader starts after these confirmations began, so it waits until the lease has ended.
	for i, confirmed := range s.confirm(claims) {
		c := &claims[i]
		if id := c.home.opts.Peers.Own().From; !confirmed && !mutant.On(mutant.ShardRenewalUnconfirmed) {
			r.Refused = append(r.Refused, id)
		} else if g := (grant{id, c.Home, c.home.grant(&c.request, expires)}); c.home.life.Err() == nil {
			r.Granted = append(r.Granted, g)
		} else {
			r.Refused = append(r.Refused, id)
		}
	}
	return r, nil
}

// due passes on the acknowledgements. It returns the homes that have a change for the holder or have
// granted it no lease since a time, and the shards whose term is over.
func (s *site[E]) due(q *renewal, since time.Time) (claims []claim[E], over []shard.ID) {
	for _, at := range q.Homes {
		s.mu.Lock()
		h := s.homes[at.Shard]
		s.mu.Unlock()
		if h == nil || (h.id != at.Home && !mutant.On(mutant.ShardRenewalIgnoresTerm)) {
			over = append(over, at.Shard)
			continue
		}
		c := claim[E]{h, request{Holder: q.Holder, Home: at.Home, Seen: at.Seen}}
		if h.acknowledge(&c.request) == nil || !q.Wait || h.grantedBefore(q.Holder, since) {
			claims = append(claims, c)
		}
	}
	return claims, over
}

// confirm reports which homes have confirmed their leadership in time.
func (s *site[E]) confirm(claims []claim[E]) []bool {
	confirmed := make([]bool, len(claims))
	if s.peers.Simulation() != nil {
		for i := range claims {
			confirmed[i] = claims[i].home.opts.Confirm() == nil
		}
		return confirmed
	}
	type result struct {
		claim int
		err   error
	}
	results := make(chan result, len(claims))
	for i := range claims {
		confirm := claims[i].home.opts.Confirm
		go func() { results <- result{i, confirm()} }() // it ends with the home's term, at the latest
	}
	giveUp := time.After(s.patience())
	if mutant.On(mutant.ShardRenewalAwaitsHung) {
		giveUp = nil
	}
	for range claims {
		select {
		case r := <-results:
			confirmed[r.claim] = r.err == nil
		case <-giveUp:
			return confirmed
		}
	}
	return confirmed
}
