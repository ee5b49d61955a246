package registry

import (
	"cmp"
	"context"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"

	"github.com/parleychat/parley"
)

const (
	leaseTTL   = time.Minute
	renewEvery = 10 * time.Second
	entryTTL   = time.Hour // a live gateway rewrites its entries after half of it

	writeTimeout = 2 * time.Second
	writePause   = 5 * time.Millisecond // between batches
	writeMax     = 64                   // users of one bucket in a batch

	// failuresMax is how many failed writes in a row make a bucket unreachable. The first may only
	// have found a closed connection.
	failuresMax = 2
)

// writeScript renews a bucket's lease, and adds and removes entries. The lease holds the number of
// the last write. A lower number than the gateway has seen confirmed means that Redis lost data,
// and the script returns 0. A write that arrives after a later one is ignored.
//
// KEYS: lease, users to add, users to remove.
// ARGV: gateway, confirmed number, this number, users to add, lease TTL, entry TTL (seconds).
const writeScript = `local last = tonumber(redis.call('GET', KEYS[1]) or 0)
if last < tonumber(ARGV[2]) then return 0 end
if last >= tonumber(ARGV[3]) then return redis.call('EXPIRE', KEYS[1], ARGV[5]) end
local now = redis.call('TIME')[1]
for i = 2, #KEYS do
 if i - 1 > tonumber(ARGV[4]) then redis.call('ZREM', KEYS[i], ARGV[1]) else
  redis.call('ZADD', KEYS[i], now + ARGV[6], ARGV[1])
  redis.call('ZREMRANGEBYSCORE', KEYS[i], 0, now)
  redis.call('EXPIRE', KEYS[i], ARGV[6])
 end
end
redis.call('SET', KEYS[1], ARGV[3], 'EX', ARGV[5])
return 1`

// Writer keeps the entries of one gateway in Redis. Add and Remove never wait for Redis.
type Writer struct {
	store
	id      Gateway
	lost    func(Buckets)
	wake    chan struct{}
	suspect atomic.Bool // Redis was flushed, or a connection ended
	stop    context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex // guards below
	buckets [BucketCount]bucket
	stats   WriterStats
	written chan struct{} // closed by the next round; nil while nobody waits
}

// WriterStats are a Writer's counts.
type WriterStats struct {
	Users       int    // entries, including those that wait to be removed
	Pending     int    // entries that wait to be written or removed
	Unreachable int    // buckets
	Written     uint64 // entries written or removed
	Rewrites    uint64 // buckets in which Redis had lost data
	Evicts      bool   // Redis is configured to evict keys when it is full
}

type bucket struct {
	users   map[parley.UserID]*Entry
	pending map[*Entry]struct{}
	since   atomic.Int64 // when it last became reachable; 0 while it is not

	confirmed, sent uint64 // write numbers
	failures        int    // in a row
	answered        bool   // Redis has renewed the lease since the last failure
	renew, refresh  time.Duration
}

// Entry is a user who has sessions at the gateway.
type Entry struct {
	user     parley.UserID
	bucket   *bucket
	since    atomic.Int64
	sessions int  // guarded by Writer.mu
	sent     bool // Redis may have it; likewise
}

// Since returns the time from which Redis is known to have had the entry without interruption, or
// 0 if it may be missing.
func (e *Entry) Since() time.Duration {
	written, reachable := e.since.Load(), e.bucket.since.Load()
	if written == 0 || reachable == 0 {
		return 0
	}
	return time.Duration(max(written, reachable))
}

// NewWriter returns a writer that does nothing before Start.
func NewWriter(o Options) (*Writer, error) {
	w := &Writer{id: Gateway(rand.Uint64() | 1<<63), wake: make(chan struct{}, 1)}
	for i := range w.buckets {
		b := &w.buckets[i]
		b.users, b.pending, b.refresh = map[parley.UserID]*Entry{}, map[*Entry]struct{}{}, Now()+rand.N(entryTTL/2)
	}
	return w, w.init(o, func(keys []rueidis.RedisMessage) {
		if keys == nil {
			w.suspect.Store(true)
			signal(w.wake)
		}
	})
}

// ID returns the gateway's name in the registry.
func (w *Writer) ID() Gateway { return w.id }

// Start begins to write. It calls lost with the buckets whose entries are or may be missing, before
// it writes them again.
func (w *Writer) Start(lost func(Buckets)) {
	ctx, cancel := context.WithCancel(context.Background())
	w.lost, w.stop = lost, cancel
	w.running.Go(func() { w.run(ctx) })
	w.running.Go(func() { w.watchEviction(ctx) })
}

// Close stops a started writer. Its lease and its remaining entries expire.
func (w *Writer) Close() {
	w.stop()
	w.running.Wait()
	w.close()
}

// Add counts a session of a user.
func (w *Writer) Add(u parley.UserID) *Entry {
	w.mu.Lock()
	defer w.mu.Unlock()
	b := &w.buckets[BucketOf(u)]
	e := b.users[u]
	if e == nil {
		e = &Entry{user: u, bucket: b}
		b.users[u] = e
	}
	e.sessions++
	if e.sessions == 1 {
		b.pending[e] = struct{}{}
		signal(w.wake)
	}
	return e
}

// Await reports whether Redis has an entry. It waits for the write, unless the bucket is unreachable.
func (w *Writer) Await(ctx context.Context, e *Entry) bool {
	for e.Since() == 0 && e.bucket.since.Load() != 0 && ctx.Err() == nil {
		w.mu.Lock()
		if w.written == nil {
			w.written = make(chan struct{})
		}
		written := w.written
		w.mu.Unlock()
		if e.Since() == 0 {
			select {
			case <-written:
			case <-ctx.Done():
			}
		}
	}
	return e.Since() != 0
}

// Remove undoes one Add.
func (w *Writer) Remove(e *Entry) {
	w.mu.Lock()
	defer w.mu.Unlock()
	e.sessions--
	switch {
	case e.sessions > 0:
	case e.sent:
		e.bucket.pending[e] = struct{}{}
		signal(w.wake)
	default: // so logins during an outage leave nothing behind
		delete(e.bucket.pending, e)
		delete(e.bucket.users, e.user)
	}
}

// Stats returns the counts so far.
func (w *Writer) Stats() WriterStats {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.stats
	for i := range w.buckets {
		s.Users, s.Pending = s.Users+len(w.buckets[i].users), s.Pending+len(w.buckets[i].pending)
	}
	return s
}

func (w *Writer) run(ctx context.Context) {
	for {
		pause, wake := writePause, w.wake
		if w.round(ctx) != nil {
			pause = retryEvery
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		if pause == retryEvery {
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-wake:
		case <-time.After(renewEvery / 10):
		}
	}
}

// write is one call of writeScript.
type write struct {
	bucket            Bucket
	confirmed, number uint64
	add, remove       []*Entry
}

// round writes one batch, and returns its first error.
func (w *Writer) round(ctx context.Context) error {
	err := w.connect(ctx)
	writes := w.plan()
	results := w.do(ctx, writeTimeout, len(writes), func(b rueidis.Builder, i int) rueidis.Completed { return w.command(b, &writes[i]) })
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var lost Buckets
	w.mu.Lock()
	before := w.stats.Unreachable
	for i := range writes {
		intact, failure := results[i].AsBool()
		err = cmp.Or(err, failure)
		if !w.finish(&writes[i], intact, failure) {
			lost.Add(writes[i].bucket)
		}
	}
	unreachable := w.stats.Unreachable
	if w.written != nil {
		close(w.written)
		w.written = nil
	}
	w.mu.Unlock()
	if before == 0 && unreachable > 0 {
		w.Logger.Warn("cannot write to the connection registry in Redis; sessions stay attached to their shards", "err", err)
	} else if before > 0 && unreachable == 0 {
		w.Logger.Info("writing to the connection registry again")
	}
	if lost != (Buckets{}) {
		w.lost(lost)
	}
	return err
}

// plan returns the writes that are due.
func (w *Writer) plan() (writes []write) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now, suspect := Now(), w.suspect.Swap(false)
	for i := range w.buckets {
		b := &w.buckets[i]
		if now >= b.refresh {
			b.refresh = now + entryTTL/2
			for _, e := range b.users {
				b.pending[e] = struct{}{}
			}
		}
		if len(b.pending) == 0 && b.failures == 0 && now < b.renew && !suspect {
			continue
		}
		v := write{bucket: Bucket(i), confirmed: b.confirmed, number: b.confirmed}
		if b.failures == 0 || b.answered {
			b.take(&v)
		}
		if len(v.add)+len(v.remove) > 0 || b.confirmed == 0 {
			b.sent++
			v.number = b.sent
		}
		writes = append(writes, v)
	}
	return writes
}

// take moves pending entries into a write.
func (b *bucket) take(v *write) {
	for e := range b.pending {
		if len(v.add)+len(v.remove) == writeMax {
			return
		}
		delete(b.pending, e)
		e.sent = true
		if e.sessions > 0 {
			v.add = append(v.add, e)
		} else {
			e.since.Store(0)
			v.remove = append(v.remove, e)
		}
	}
}

func (w *Writer) command(b rueidis.Builder, v *write) rueidis.Completed {
	keys := []string{w.leaseKey(v.bucket, w.id)}
	for _, entries := range [][]*Entry{v.add, v.remove} {
		for _, e := range entries {
			keys = append(keys, w.userKey(e.user))
		}
	}
	args := []string{w.id.String()}
	for _, n := range []uint64{v.confirmed, v.number, uint64(len(v.add)), uint64(leaseTTL / time.Second), uint64(entryTTL / time.Second)} {
		args = append(args, strconv.FormatUint(n, 10))
	}
	return b.Eval().Script(writeScript).Numkeys(int64(len(keys))).Key(keys...).Arg(args...).Build()
}

// finish records the result of a write. It returns false if the bucket has just become unreachable,
// or has lost data.
func (w *Writer) finish(v *write, intact bool, err error) bool {
	b, now := &w.buckets[v.bucket], Now()
	if err != nil {
		for _, entries := range [][]*Entry{v.add, v.remove} {
			for _, e := range entries {
				b.pending[e] = struct{}{}
			}
		}
		b.answered = false
		b.failures++
		if b.failures != failuresMax {
			return true
		}
		b.since.Store(0)
		w.stats.Unreachable++
		return false
	}
	// A renewal does not end a failure: a Redis that is out of memory allows it, and refuses entries.
	if intact && b.failures > 0 && !b.answered && len(b.pending) > 0 {
		b.answered, b.confirmed = true, v.number
		signal(w.wake)
		return true
	}
	if b.failures >= failuresMax {
		w.stats.Unreachable--
	}
	b.failures = 0
	if !intact {
		b.confirmed, b.renew = 0, 0
		for _, e := range b.users {
			e.since.Store(0)
			b.pending[e] = struct{}{}
		}
		w.stats.Rewrites++
		signal(w.wake)
		return false
	}
	b.confirmed, b.renew = v.number, now+renewEvery
	b.since.CompareAndSwap(0, int64(now))
	for _, e := range v.add {
		e.since.CompareAndSwap(0, int64(now))
	}
	for _, e := range v.remove {
		if e.sessions == 0 {
			delete(b.pending, e)
			delete(b.users, e.user)
		}
	}
	w.stats.Written += uint64(len(v.add) + len(v.remove))
	if len(b.pending) > 0 {
		signal(w.wake)
	}
	return true
}
