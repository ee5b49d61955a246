package registry

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/wire"
)

// Links are a leader's links to the gateways, which it numbers. No method may wait or call the Fanout.
type Links interface {
	// Send sends a push to the gateways of the users' attached sessions and to the targets, once each.
	Send(to []parley.UserID, targets []Target, but wire.SessionID, item []byte)
	// Report tells a gateway for which buckets the leader reaches only attached sessions. Nil means
	// that the leader does not see the gateway's entries at all.
	Report(link uint32, down *Buckets)
	// Lost makes every session sync, before it gets another push.
	Lost()
	Flush()
}

// Target is a link to a gateway that has the user to[Index]. Targets are sorted by Index.
type Target struct {
	Index int
	Link  uint32
}

const (
	queueBytesMax = 64 << 20
	queueKeptMax  = 1 << 20 // a larger queue's memory is not reused
	lookupsMax    = 4096    // users in one round trip
)

// Fanout addresses the pushes of one shard's leader. A push whose recipients are all cached is sent
// at once. Any other waits in a queue, and so do all later ones, which keeps their order.
type Fanout struct {
	reader  *Reader
	links   Links
	isHome  func(parley.UserID) bool
	retains func(parley.UserID) bool
	limit   int // of queued bytes

	down    atomic.Pointer[Buckets] // as reported to the gateways; only the worker changes it
	linked  atomic.Int32            // len(gateways)
	wake    chan struct{}           // for the worker
	check   chan struct{}           // for the monitor
	probes  chan probe
	stop    context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex // guards below; held during calls of links other than Flush
	gateways map[Gateway]*gateway
	queue    queue
	queued   int // bytes in the queue and in the worker's batch
	targets  []Target
}

// queue holds pushes without an allocation for each.
type queue struct {
	pushes []push
	users  []parley.UserID
	items  []byte
}

type push struct {
	users, item int // lengths
	but         wire.SessionID
}

const pushSize = 24

func (q *queue) size() int { return len(q.pushes)*pushSize + len(q.users)*16 + len(q.items) }

// NewFanout returns the fanout of a leader. All sessions of the users for whom isHome is true are
// attached to it, so those are never looked up.
func (r *Reader) NewFanout(links Links, isHome func(parley.UserID) bool) *Fanout {
	f := &Fanout{
		reader: r, links: links, isHome: isHome, limit: queueBytesMax, gateways: map[Gateway]*gateway{},
		wake: make(chan struct{}, 1), check: make(chan struct{}, 1), probes: make(chan probe),
	}
	f.down.Store(new(Buckets))
	return f
}

// Start starts the lookups.
func (f *Fanout) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	f.stop = cancel
	f.running.Go(func() { f.work(ctx) })
	f.running.Go(func() { f.monitor(ctx) })
}

// Close stops the lookups. Every gateway must have left.
func (f *Fanout) Close() {
	if f.stop != nil {
		f.stop()
	}
	f.running.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reader.queued.Add(-int64(f.queued))
	f.queue, f.queued = queue{}, 0
	if *f.down.Swap(new(Buckets)) != (Buckets{}) {
		f.reader.impaired.Add(-1)
	}
}

// Retain sets the function that reports whether a user's idle sessions must stay attached. Call it
// before Start.
func (f *Fanout) Retain(needed func(parley.UserID) bool) { f.retains = needed }

// Retains reports whether a user's idle sessions must stay attached.
func (f *Fanout) Retains(u parley.UserID) bool {
	return f.isHome(u) || (f.retains != nil && f.retains(u))
}

// Covers reports whether a user may have sessions that are not attached. It is false if f is nil.
func (f *Fanout) Covers(u parley.UserID) bool {
	return f != nil && f.linked.Load() > 0 && !f.isHome(u)
}

// Online reports whether a push might reach a user through the registry. It does not wait, and is
// true for a user who is not cached. It is false if f is nil.
func (f *Fanout) Online(u parley.UserID) bool {
	if f == nil || !f.needsLookup(u, f.down.Load()) {
		return false
	}
	gateways, known := f.reader.cached(u)
	return !known || len(gateways) > 0
}

// Reaches reports whether every later push for a user goes to a gateway, or that gateway is notified
// that it may not. Redis must have confirmed the gateway's entry before the call.
func (f *Fanout) Reaches(u parley.UserID, id Gateway) bool {
	if f.isHome(u) {
		return true
	}
	if !mutant.On(mutant.CheckTrustsCache) {
		f.reader.expect(u, id)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	g := f.gateways[id]
	return g != nil && g.leased && !f.down.Load().Has(BucketOf(u))
}

func (f *Fanout) needsLookup(u parley.UserID, down *Buckets) bool {
	return !down.Has(BucketOf(u)) && f.Covers(u)
}

// Push sends or queues one or more encoded pushes. It does not wait, and only borrows its arguments.
func (f *Fanout) Push(to []parley.UserID, but wire.SessionID, item []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.queued == 0 && f.addressFromCache(to) {
		f.links.Send(to, f.targets, but, item)
		return
	}
	size := pushSize + len(to)*16 + len(item)
	if f.queued+size > f.limit {
		f.reader.dropped.Add(1)
		f.links.Lost()
		return
	}
	q := &f.queue
	q.pushes, q.users, q.items = append(q.pushes, push{len(to), len(item), but}), append(q.users, to...), append(q.items, item...)
	f.queued += size
	f.reader.queued.Add(int64(size))
	signal(f.wake)
}

// addressFromCache sets f.targets, and reports whether all users were cached.
func (f *Fanout) addressFromCache(to []parley.UserID) bool {
	f.targets = f.targets[:0]
	down, hits := f.down.Load(), uint64(0)
	for i, u := range to {
		if !f.needsLookup(u, down) {
			continue
		}
		gateways, known := f.reader.cached(u)
		if !known {
			return false
		}
		f.address(i, gateways)
		hits++
	}
	f.reader.hits.Add(hits)
	return true
}

// address adds the gateways that have a link. The entries of any other do not count.
func (f *Fanout) address(index int, gateways []Gateway) {
	for _, id := range gateways {
		if g := f.gateways[id]; g != nil {
			f.targets = append(f.targets, Target{index, g.link})
		}
	}
}

// work sends the queued pushes. It also applies the monitor's results, so that a bucket is not
// reported as reachable while a batch still skips it.
func (f *Fanout) work(ctx context.Context) {
	var batch queue
	var missing []parley.UserID
	found := map[parley.UserID][]Gateway{}
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-f.probes:
			f.apply(p)
			continue
		case <-f.wake:
		}
		f.mu.Lock()
		batch, f.queue = f.queue, queue{batch.pushes[:0], batch.users[:0], batch.items[:0]}
		f.mu.Unlock()
		missing = f.resolve(ctx, batch.users, missing[:0], found)
		f.send(batch, found)
		clear(found)
		if batch.size() > queueKeptMax {
			batch, missing, found = queue{}, nil, map[parley.UserID][]Gateway{}
		}
	}
}

// resolve puts the users' gateways into found, or reports their buckets as down. It returns its
// scratch memory.
func (f *Fanout) resolve(ctx context.Context, users, missing []parley.UserID, found map[parley.UserID][]Gateway) []parley.UserID {
	down, hits := f.down.Load(), uint64(0)
	for _, u := range users {
		if _, seen := found[u]; seen || !f.needsLookup(u, down) {
			continue
		}
		gateways, known := f.reader.cached(u)
		if known {
			found[u] = gateways
			hits++
		} else {
			found[u], missing = nil, append(missing, u)
		}
	}
	f.reader.hits.Add(hits)
	for chunk := range slices.Chunk(missing, lookupsMax) {
		down := *f.down.Load()
		chunk = slices.DeleteFunc(chunk, func(u parley.UserID) bool { return down.Has(BucketOf(u)) })
		if err := f.reader.lookUp(ctx, chunk, found, &down); err != nil && ctx.Err() == nil {
			f.apply(probe{down: &down, err: err})
			signal(f.check)
		}
	}
	return missing
}

func (f *Fanout) send(q queue, found map[parley.UserID][]Gateway) {
	size := q.size()
	for _, p := range q.pushes {
		f.mu.Lock()
		f.targets = f.targets[:0]
		for i, u := range q.users[:p.users] {
			f.address(i, found[u])
		}
		f.links.Send(q.users[:p.users], f.targets, p.but, q.items[:p.item])
		f.mu.Unlock()
		q.users, q.items = q.users[p.users:], q.items[p.item:]
	}
	f.mu.Lock()
	f.queued -= size
	f.mu.Unlock()
	f.reader.queued.Add(-int64(size))
	f.links.Flush()
}
