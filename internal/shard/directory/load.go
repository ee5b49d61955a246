package directory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
)

const (
	// loadTime limits a lookup. It covers an election, and is shorter than keepTime, so that the
	// record of an erased user outlasts the lookups that began before the erasure.
	loadTime = 5 * time.Second
	// raceRetries limits how often a lookup is repeated because the user changed meanwhile.
	raceRetries = 8
)

var (
	errRaced = fmt.Errorf("%w: a user changed during every attempt to read them", parley.Unavailable)
	errFull  = fmt.Errorf("%w: the cache of other shards' users is full; retry later", parley.Overloaded)
)

// Load makes users of other shards current, or returns why it could not. With lenient set, an
// outdated record is no error, and Load then waits only briefly for its home.
func (c *Cache[E]) Load(ctx context.Context, users []parley.UserID, lenient bool) error {
	var q request
	missing := false
	c.mu.RLock()
	for _, u := range users {
		if e := c.use(u); !c.current(e) && (!lenient || e == nil || !c.silent(u)) {
			q.IDs, missing = append(q.IDs, u), missing || e == nil
		}
	}
	c.mu.RUnlock()
	if len(q.IDs) == 0 {
		return nil
	}
	limit := loadTime
	if lenient && !missing {
		limit = c.opts.Lease
	}
	slices.SortFunc(q.IDs, func(a, b parley.UserID) int { return slices.Compare(a[:], b[:]) })
	var err error
	for some := range slices.Chunk(slices.Compact(q.IDs), requestMax) {
		err = cmp.Or(err, c.fetch(ctx, limit, request{IDs: some}, nil))
	}
	if err != nil && lenient && !slices.ContainsFunc(users, func(u parley.UserID) bool { return c.Peek(u) == nil }) {
		return nil
	}
	return err
}

// silent reports whether a user's home has not answered for longer than an election takes.
func (c *store[E]) silent(u parley.UserID) bool {
	s := c.streams[c.opts.Peers.Map().Owner(c.opts.Place(u))]
	return s != nil && c.now() > s.leased+c.opts.Lease
}

// Find returns the records of the names that exist. The names must belong to other shards. If
// a home does not answer, its records may be outdated.
func (c *Cache[E]) Find(ctx context.Context, names []Name) (map[Name]*Record[E], error) {
	found := make(map[Name]*Record[E], len(names))
	var ask []Name
	c.mu.RLock()
	for _, n := range names {
		if e := c.use(c.names[n]); e != nil && (c.current(e) || c.silent(e.record.ID)) {
			found[n] = e.record
		} else {
			ask = append(ask, n)
		}
	}
	c.mu.RUnlock()
	for some := range slices.Chunk(ask, requestMax) {
		err := c.fetch(ctx, loadTime, request{Names: some}, func(r *Record[E]) { found[r.Name] = r })
		for i := 0; err != nil && i < len(some); i++ {
			found[some[i]] = c.Named(some[i])
			if found[some[i]] == nil {
				return nil, err
			}
		}
	}
	return found, nil
}

// fetch asks the homes of the users in q, and stores their answers. It calls got, unless that is
// nil, with each record.
func (c *store[E]) fetch(ctx context.Context, limit time.Duration, q request, got func(*Record[E])) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var want shard.Set
	for _, u := range q.IDs {
		want.Add(c.opts.Place(u))
	}
	for _, n := range q.Names {
		want.Add(c.opts.PlaceName(n))
	}
	var failed error
	for range raceRetries {
		again, err := c.exchange(ctx, want, q, got)
		want, failed = again, cmp.Or(failed, err)
		if len(again) == 0 {
			return failed
		}
	}
	return cmp.Or(failed, errRaced)
}

// exchange makes one call to each owner of the partitions, and returns those to ask again.
func (c *store[E]) exchange(ctx context.Context, want shard.Set, all request, got func(*Record[E])) (again shard.Set, err error) {
	sent := map[shard.Range]time.Duration{}
	var full error
	err = exchange[E]().Each(ctx, c.opts.Peers, want, func(r shard.Range) request {
		q := request{Holder: c.id, Wait: all.Wait}
		q.IDs = slices.DeleteFunc(slices.Clone(all.IDs), func(u parley.UserID) bool { return !r.Has(c.opts.Place(u)) })
		q.Names = slices.DeleteFunc(slices.Clone(all.Names), func(n Name) bool { return !r.Has(c.opts.PlaceName(n)) })
		c.mu.RLock()
		defer c.mu.RUnlock()
		sent[r] = c.now()
		if c.streams[r] != nil {
			q.Home, q.Seen = c.streams[r].home, c.streams[r].log.end()
		}
		return q
	}, func(r shard.Range, a response[E]) {
		c.mu.Lock()
		defer c.mu.Unlock()
		switch err := c.accept(r, sent[r], &a, got); {
		case errors.Is(err, errRaced):
			for p := range want.In(r) {
				again.Add(p)
			}
		case err != nil:
			full = err
		}
	})
	if err != nil && !errors.Is(err, parley.Unavailable) {
		err = fmt.Errorf("%w: look up users: %w", parley.Unavailable, err)
	}
	return again, cmp.Or(err, full)
}

// accept applies a response: first its changes, then its lease and its records. The caller holds the lock.
func (c *store[E]) accept(r shard.Range, sent time.Duration, a *response[E], got func(*Record[E])) (err error) {
	s := c.streams[r]
	if s == nil || s.home != a.Home || a.Changes.From > s.log.end() {
		s = c.follow(r, sent, a)
		if s == nil {
			return errRaced
		}
	}
	fresh, _ := a.Changes.after(s.log.end())
	for _, u := range fresh {
		if e := c.entries[u]; e != nil {
			e.known, e.stream = max(e.known, min(e.leased(), c.now())), nil
			c.want(u)
		}
	}
	s.log.add(fresh...)
	s.leased = max(s.leased, sent+(a.Held+c.opts.Lease)*9/10) // the margin is for clocks that run at different rates
	later, known := s.log.after(a.Changes.end())              // applied while this response was in flight
	c.share(s, a.Node)
	for _, record := range a.Records {
		switch {
		case (!known || slices.Contains(later, record.ID)) && !mutant.On(mutant.ShardLookupRaceIgnored):
			err = cmp.Or(err, errRaced)
		case c.entries[record.ID] == nil && !c.evict():
			err = errFull
		default:
			if stored := c.put(&record, s); got != nil {
				got(stored)
			}
		}
	}
	return err
}

// follow starts a stream in place of those for the same partitions, whose records thereby become
// outdated. It returns nil if one of them may be newer than the response.
func (c *store[E]) follow(r shard.Range, sent time.Duration, a *response[E]) *stream {
	var replaced []shard.Range
	for other, s := range c.streams {
		if other.From >= r.To || r.From >= other.To {
			continue
		}
		if s.created >= sent {
			return nil
		}
		replaced = append(replaced, other)
	}
	for _, other := range replaced {
		old := c.streams[other]
		old.leased = min(old.leased, c.now())
		delete(c.streams, other)
		for p := other.From; p < other.To; p++ {
			for u := range c.pinnedIn[p] {
				c.want(u)
			}
		}
	}
	s := &stream{Range: r, home: a.Home, log: changes{From: a.Changes.end()}, created: c.now()}
	c.streams[r] = s
	c.separate(s)
	return s
}

// want has a user loaded in the background. The caller holds the lock.
func (c *store[E]) want(u parley.UserID) {
	p := c.opts.Peers.Map().Owner(c.opts.Place(u)).From
	if c.wanted[p] == nil {
		c.wanted[p] = map[parley.UserID]bool{}
		c.background(func() { c.refresh(p) })
	}
	if c.entries[u] != nil || len(c.wanted[p]) < requestMax {
		c.wanted[p][u] = true
	}
}

// refresh loads the wanted users of a shard until none is left. It gives up on those that
// are not pinned.
func (c *store[E]) refresh(p parley.PartitionID) {
	for c.life.Err() == nil {
		c.mu.Lock()
		users := slices.Collect(maps.Keys(c.wanted[p]))
		clear(c.wanted[p])
		if len(users) == 0 {
			delete(c.wanted, p)
			c.mu.Unlock()
			return
		}
		c.mu.Unlock()
		if (&Cache[E]{store: c}).Load(c.life, users, false) == nil {
			continue
		}
		time.Sleep(c.opts.Lease / 4)
		c.mu.Lock()
		for _, u := range users {
			if e := c.entries[u]; e != nil && e.pins > 0 {
				c.want(u)
			}
		}
		c.mu.Unlock()
	}
}
