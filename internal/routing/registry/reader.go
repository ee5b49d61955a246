package registry

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"

	"github.com/parleychat/parley"
)

const (
	lookupTimeout = time.Second
	cachedMax     = 1 << 19 // users
	// userGatewaysMax limits a lookup's result. The most recently written entries count.
	userGatewaysMax = 1024
)

// Reader looks users up for the leaders of one node. It uses Redis client-side caching: Redis
// tracks the keys that were read, and reports when they change. The results are cached here rather
// than by the Redis client, because a hit must not allocate and a miss must not wait.
type Reader struct {
	store
	resets  atomic.Uint64 // flushes and lost connections
	done    chan struct{}
	running sync.WaitGroup

	hits, lookups, failed, dropped atomic.Uint64
	queued, impaired               atomic.Int64

	mu         sync.RWMutex             // guards below
	young, old map[parley.UserID]cached // two generations; a user is in at most one
	flights    uint64
	reset      chan struct{} // closed and replaced when resets grows
}

type cached struct {
	gateways []Gateway // never modified
	flight   uint64    // the lookup that is to fill the entry, or 0 once it has
}

// ReaderStats are the counts of a Reader and its fanouts.
type ReaderStats struct {
	Cached      int    // users
	Hits        uint64 // recipients found in the cache
	Lookups     uint64 // users looked up in Redis
	Failed      uint64 // lookups that failed
	QueuedBytes int64  // pushes that wait for lookups
	Dropped     uint64 // pushes that did not fit in a queue
	Impaired    int64  // fanouts with unreachable buckets
}

// NewReader returns a reader, which connects when a Fanout starts.
func NewReader(o Options) (*Reader, error) {
	r := &Reader{done: make(chan struct{}), reset: make(chan struct{}), young: map[parley.UserID]cached{}, old: map[parley.UserID]cached{}}
	if err := r.init(o, r.invalidated); err != nil {
		return nil, err
	}
	r.option.ClientTrackingOptions = []string{} // not OPTIN: every read is tracked
	r.running.Go(r.expire)
	return r, nil
}

// Close stops the reader. Its fanouts must have been closed. It does nothing if r is nil.
func (r *Reader) Close() {
	if r != nil {
		close(r.done)
		r.running.Wait()
		r.close()
	}
}

// Stats returns the counts so far.
func (r *Reader) Stats() ReaderStats {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return ReaderStats{
		Cached: len(r.young) + len(r.old), Hits: r.hits.Load(), Lookups: r.lookups.Load(), Failed: r.failed.Load(),
		QueuedBytes: r.queued.Load(), Dropped: r.dropped.Load(), Impaired: r.impaired.Load(),
	}
}

// expire limits the age of the cache. Redis reports no change of a missing key whose slot has moved.
func (r *Reader) expire() {
	tick := time.NewTicker(r.Idle / 4)
	defer tick.Stop()
	for {
		select {
		case <-r.done:
			return
		case <-tick.C:
		}
		r.mu.Lock()
		r.rotate()
		r.mu.Unlock()
	}
}

func (r *Reader) rotate() { r.young, r.old = map[parley.UserID]cached{}, r.young }

func (r *Reader) invalidated(keys []rueidis.RedisMessage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if keys == nil {
		r.rotate()
		r.rotate()
		r.resets.Add(1)
		close(r.reset)
		r.reset = make(chan struct{})
	}
	for i := range keys {
		key, _ := keys[i].ToString() // anything else is not a user's key
		if u, ok := parseUserKey(key); ok {
			delete(r.young, u)
			delete(r.old, u)
		}
	}
}

// cached returns a user's gateways, or false if they are not known.
func (r *Reader) cached(u parley.UserID) ([]Gateway, bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	c, ok := r.young[u]
	if !ok {
		c, ok = r.old[u]
	}
	return c.gateways, ok && c.flight == 0
}

// expect drops a cached or running lookup that lacks a gateway, because its invalidation may be late.
func (r *Reader) expect(u parley.UserID, id Gateway) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Contains(r.young[u].gateways, id) && !slices.Contains(r.old[u].gateways, id) {
		delete(r.young, u)
		delete(r.old, u)
	}
}

// nextReset returns the number of resets so far, and a channel that is closed by the next.
func (r *Reader) nextReset() (uint64, <-chan struct{}) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.resets.Load(), r.reset
}

// lookUp reads users' gateways from Redis into found. It adds the buckets of failed lookups to
// down, and returns the first error.
func (r *Reader) lookUp(ctx context.Context, users []parley.UserID, found map[parley.UserID][]Gateway, down *Buckets) (first error) {
	client, flight := r.client.Load(), uint64(0)
	tracking := client != nil && client.Tracking // otherwise Redis would not invalidate the results
	if tracking {
		flight = r.reserve(users)
	}
	results := r.do(ctx, lookupTimeout, len(users), func(b rueidis.Builder, i int) rueidis.Completed {
		return b.Zrange().Key(r.userKey(users[i])).Min(strconv.Itoa(-userGatewaysMax)).Max("-1").Build()
	})
	r.lookups.Add(uint64(len(users)))
	for i, u := range users {
		names, err := results[i].AsStrSlice()
		if err != nil {
			first = cmp.Or(first, err)
			down.Add(BucketOf(u))
			r.failed.Add(1)
			continue
		}
		var gateways []Gateway
		for _, name := range names {
			if g, err := strconv.ParseUint(name, 16, 64); err == nil {
				gateways = append(gateways, Gateway(g))
			}
		}
		found[u] = gateways
		if tracking {
			r.fill(u, flight, gateways)
		}
	}
	return first
}

// reserve makes empty entries before a lookup. An invalidation that overtakes the result removes
// the entry, and the result is then not cached.
func (r *Reader) reserve(users []parley.UserID) (flight uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.young)+len(users) > cachedMax/2 {
		r.rotate()
	}
	r.flights++
	for _, u := range users {
		delete(r.old, u)
		r.young[u] = cached{flight: r.flights}
	}
	return r.flights
}

func (r *Reader) fill(u parley.UserID, flight uint64, gateways []Gateway) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.young[u].flight == flight {
		r.young[u] = cached{gateways: gateways}
	}
}

// probe returns the buckets that cannot be read, and the first error.
func (r *Reader) probe(ctx context.Context) (down Buckets, first error) {
	first = r.connect(ctx)
	for i, result := range r.do(ctx, lookupTimeout, BucketCount, func(b rueidis.Builder, i int) rueidis.Completed {
		return b.Zrange().Key(r.bucketKey(Bucket(i))).Min("0").Max("0").Build()
	}) {
		if err := result.Error(); err != nil {
			first = cmp.Or(first, err)
			down.Add(Bucket(i))
		}
	}
	return down, first
}

// leases reports for each gateway whether it has a lease. It omits those whose lookup fails.
func (r *Reader) leases(ctx context.Context, gateways []Gateway) map[Gateway]bool {
	held := make(map[Gateway]bool, len(gateways))
	bucket := Bucket(Now() / time.Microsecond) // any will do, but not always an unreachable one
	for i, result := range r.do(ctx, lookupTimeout, len(gateways), func(b rueidis.Builder, i int) rueidis.Completed {
		return b.Exists().Key(r.leaseKey(bucket, gateways[i])).Build()
	}) {
		if exists, err := result.AsBool(); err == nil {
			held[gateways[i]] = exists
		}
	}
	return held
}
