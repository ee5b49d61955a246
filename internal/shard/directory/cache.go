package directory

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
)

// Cache is one leader's access to the users that its node has cached. Only Load and Find wait.
type Cache[E any] struct {
	*store[E]
	since    time.Duration // by store.now: when the leader started
	onChange func(before, now *Record[E])

	pins    map[parley.UserID]int        // nil once the leader has ended
	changed map[parley.UserID]*Record[E] // what onChange is given as before; not nil while a goroutine calls it
}

// NewCache returns the cache of a leader. Its pins end with life, and so does the node's store if no
// other leader uses it.
func NewCache[E any](life context.Context, o Options[E]) *Cache[E] {
	s := siteOf(o)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.store == nil {
		s.store = s.newStore(o)
	}
	c := &Cache[E]{store: s.store, since: s.store.now(), onChange: o.Changed, pins: map[parley.UserID]int{}}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.caches[c] = struct{}{}
	context.AfterFunc(life, func() { c.leave(s) })
	return c
}

func (c *Cache[E]) leave(s *site[E]) {
	c.mu.Lock()
	for u := range c.pins {
		c.unpin(u)
	}
	c.pins = nil
	c.mu.Unlock()

	s.mu.Lock()
	defer s.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.caches, c)
	if len(c.caches) == 0 {
		s.store = nil
		c.stop()
	}
}

// report has onChange called if the leader has pinned the user. The caller holds the lock.
func (c *Cache[E]) report(before *Record[E]) {
	if c.onChange == nil || c.pins[before.ID] == 0 || c.changed[before.ID] != nil {
		return
	}
	if c.changed == nil {
		c.changed = map[parley.UserID]*Record[E]{}
		c.background(c.notify)
	}
	c.changed[before.ID] = before
}

// notify calls onChange until no change is left.
func (c *Cache[E]) notify() {
	for {
		c.mu.Lock()
		changed := c.changed
		if len(changed) == 0 || c.pins == nil {
			c.changed = nil
			c.mu.Unlock()
			return
		}
		c.changed = map[parley.UserID]*Record[E]{}
		c.mu.Unlock()
		for u, before := range changed {
			if now := c.Peek(u); now != nil {
				c.onChange(before, now)
			}
		}
	}
}

// use returns a user's entry if it has a record, and keeps it from eviction.
//
// It ignores a record that has not been current since the leader started. An erasure has the leader
// of each shard Forget the user, so it may have missed this node. If so, the home had settled the
// erasure before this leader started, and the record has not been current since.
func (c *Cache[E]) use(u parley.UserID) *entry[E] {
	e := c.entries[u]
	if e == nil || e.record == nil {
		return nil
	}
	if max(e.known, e.leased()) < c.since && e.record.Exists() && !mutant.On(mutant.ShardCacheOutlivesErasure) {
		return nil
	}
	if tick := c.tick.Load(); e.used.Load() != tick {
		e.used.Store(tick)
	}
	return e
}

// Peek returns a user's record, which may be outdated, or nil. Only its name can be trusted.
func (c *Cache[E]) Peek(u parley.UserID) *Record[E] {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if e := c.use(u); e != nil {
		return e.record
	}
	return nil
}

// Get is Peek, and also reports whether the record has every acknowledged change. If not, the
// user is loaded in the background.
func (c *Cache[E]) Get(u parley.UserID) (r *Record[E], current bool) {
	c.mu.RLock()
	e := c.use(u)
	current = c.current(e)
	if e != nil {
		r = e.record
	}
	c.mu.RUnlock()
	if !current {
		c.mu.Lock()
		c.want(u)
		c.mu.Unlock()
	}
	return r, current
}

// Named returns the record of a name, which may be outdated, or nil.
func (c *Cache[E]) Named(n Name) *Record[E] {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if e := c.use(c.names[n]); e != nil {
		return e.record
	}
	return nil
}

// Pin keeps a user cached and current until as many calls of Unpin. The name may be empty.
func (c *Cache[E]) Pin(u parley.UserID, n Name) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pins == nil {
		return
	}
	c.pins[u]++
	if c.pins[u] == 1 {
		c.pin(u)
	}
	if e := c.entries[u]; n.Subject != "" && c.use(u) == nil {
		e.known = c.now()
		if e.record == nil {
			e.record = &Record[E]{ID: u, Name: n}
		}
	}
	if !c.current(c.use(u)) {
		c.want(u)
	}
}

// Unpin undoes one Pin.
func (c *Cache[E]) Unpin(u parley.UserID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pins[u] > 1 {
		c.pins[u]--
	} else if c.pins[u] == 1 {
		delete(c.pins, u)
		c.unpin(u)
	}
}

// Forget replaces a user by the record that there is none. A lookup in flight cannot undo that.
func (c *Cache[E]) Forget(u parley.UserID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.evict()
	c.put(&Record[E]{ID: u}, nil)
}
