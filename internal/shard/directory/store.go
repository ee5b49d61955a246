package directory

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
)

// store holds the cached users of a node, for as long as it has a leader.
type store[E any] struct {
	opts  Options[E] // with the node's Peers, and without a leader's functions
	life  context.Context
	stop  context.CancelFunc
	id    uint64
	began time.Time
	tick  atomic.Int64 // counts keepTime, for eviction

	mu       sync.RWMutex // guards below, and the fields of caches, entries and streams
	caches   map[*Cache[E]]struct{}
	entries  map[parley.UserID]*entry[E]
	names    map[Name]parley.UserID
	pinned   int
	pinnedIn map[parley.PartitionID]map[parley.UserID]struct{}
	streams  map[shard.Range]*stream
	nodes    map[string]map[shard.ID]*stream               // that are renewed together; each node has a goroutine
	wanted   map[parley.PartitionID]map[parley.UserID]bool // to load in the background; each has a goroutine
}

type entry[E any] struct {
	record *Record[E]
	stream *stream       // that would report a change of the record; nil if it may be outdated
	known  time.Duration // by store.now: when the name was last known to be right, apart from the stream's lease
	loaded bool          // false if only the name is known
	pins   int           // caches
	used   atomic.Int64  // the tick
}

// leased returns until when the record is or was current under its stream, or 0.
func (e *entry[E]) leased() time.Duration {
	if e.stream == nil {
		return 0
	}
	return e.stream.leased
}

// keepTime is how long an entry stays at least after it was used.
const keepTime = 10 * time.Second

func (s *site[E]) newStore(o Options[E]) *store[E] {
	c := &store[E]{
		opts: Options[E]{Peers: s.peers, Place: o.Place, PlaceName: o.PlaceName, Lease: s.lease, Size: cmp.Or(o.Size, defaultSize)},
		id:   rand.Uint64(), began: s.peers.Now(), caches: map[*Cache[E]]struct{}{},
		entries: map[parley.UserID]*entry[E]{}, names: map[Name]parley.UserID{}, pinnedIn: map[parley.PartitionID]map[parley.UserID]struct{}{},
		streams: map[shard.Range]*stream{}, nodes: map[string]map[shard.ID]*stream{}, wanted: map[parley.PartitionID]map[parley.UserID]bool{},
	}
	c.life, c.stop = context.WithCancel(s.peers.Node().Context())
	c.background(c.countTicks)
	return c
}

// now reads the monotonic clock.
func (c *store[E]) now() time.Duration {
	if s := c.opts.Peers.Simulation(); s != nil {
		return s.Now().Sub(c.began)
	}
	return time.Since(c.began) // cheaper than time.Now
}

// background starts a goroutine, except in a simulation, where only lookups and Renew renew leases.
func (c *store[E]) background(f func()) {
	if c.opts.Peers.Simulation() == nil {
		go f()
	}
}

func (c *store[E]) countTicks() {
	for ticks := time.Tick(keepTime); ; c.tick.Add(1) {
		select {
		case <-c.life.Done():
			return
		case <-ticks:
		}
	}
}

func (c *store[E]) current(e *entry[E]) bool {
	if e == nil || !e.record.Exists() {
		return e != nil
	}
	return e.stream != nil && (c.now() < e.stream.leased || mutant.On(mutant.ShardLeaseNeverEnds))
}

// pin counts one more cache that has pinned a user.
func (c *store[E]) pin(u parley.UserID) {
	e := c.entries[u]
	if e == nil {
		e = &entry[E]{}
		c.entries[u] = e
	}
	e.pins++
	if e.pins == 1 {
		p := c.opts.Place(u)
		if c.pinnedIn[p] == nil {
			c.pinnedIn[p] = map[parley.UserID]struct{}{}
		}
		c.pinnedIn[p][u] = struct{}{}
		c.pinned++
	}
}

func (c *store[E]) unpin(u parley.UserID) {
	e := c.entries[u]
	e.pins--
	if e.pins > 0 {
		return
	}
	delete(c.pinnedIn[c.opts.Place(u)], u)
	c.pinned--
	e.used.Store(c.tick.Load())
	if !c.evict() { // no room
		c.remove(u, e)
	}
}

// put stores a record, unless the user is known to be gone, and returns the stored one.
func (c *store[E]) put(r *Record[E], from *stream) *Record[E] {
	e := c.entries[r.ID]
	if e == nil {
		e = &entry[E]{}
		c.entries[r.ID] = e
	}
	e.used.Store(c.tick.Load())
	if e.record != nil && !e.record.Exists() {
		return e.record
	}
	if e.record != nil && e.pins > 0 && (e.loaded || !r.Exists()) {
		for leader := range c.caches {
			leader.report(e.record)
		}
	}
	c.unname(e)
	e.known = max(e.known, min(e.leased(), c.now()))
	e.record, e.stream, e.loaded = r, from, true
	if r.Exists() {
		c.names[r.Name] = r.ID
	}
	return r
}

func (c *store[E]) unname(e *entry[E]) {
	if e.record != nil && c.names[e.record.Name] == e.record.ID {
		delete(c.names, e.record.Name)
	}
}

func (c *store[E]) remove(u parley.UserID, e *entry[E]) {
	c.unname(e)
	delete(c.entries, u)
}

// evict removes some idle entries from a full cache, and reports whether there is room.
func (c *store[E]) evict() bool {
	idle, looks := c.tick.Load()-2, 64
	for u, e := range c.entries { // starts at a random place
		looks--
		if looks < 0 || len(c.entries)-c.pinned < c.opts.Size {
			break
		}
		if e.pins == 0 && e.used.Load() <= idle {
			c.remove(u, e)
		}
	}
	return len(c.entries)-c.pinned < 2*c.opts.Size
}
