package registry

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/internal/test/redistest"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func TestMain(m *testing.M) { leak.Main(m) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// world is a leader and a gateway on link 1. User 0 is at home on the leader.
type world struct {
	*testing.T
	redis   *redistest.Cluster
	options Options
	reader  *Reader
	fanout  *Fanout
	writer  *Writer

	mu       sync.Mutex
	discard  bool
	sent     []string
	reported map[uint32]*Buckets
	overflow int
	lost     Buckets // as the writer has reported
}

func user(b int) parley.UserID { return parley.UserID{0: 1, 15: byte(b)} }

func newWorld(t *testing.T, start func() (*redistest.Cluster, error), idle time.Duration) *world {
	testenv.Require(t, "redis-server", "redis-cli")
	t.Parallel()
	redis, err := start()
	check(t, err)
	t.Cleanup(func() { check(t, redis.Close()) })
	return connectWorld(t, redis, redis.Addresses(), idle)
}

func connectWorld(t *testing.T, redis *redistest.Cluster, addresses []string, idle time.Duration) *world {
	var err error
	w := &world{T: t, redis: redis, reported: map[uint32]*Buckets{}}
	w.options = Options{Addresses: addresses, Idle: idle, Logger: slog.New(slog.DiscardHandler)}
	w.reader, err = NewReader(w.options)
	check(t, err)
	t.Cleanup(w.reader.Close)
	w.fanout = w.reader.NewFanout(w, func(u parley.UserID) bool { return u == user(0) })
	w.fanout.Start()
	t.Cleanup(w.fanout.Close)
	w.writer = w.gateway(w.options, 1)
	w.awaitDown(1, Buckets{})
	return w
}

func standalone() (*redistest.Cluster, error) { return redistest.StartStandalone(false) }

func (w *world) gateway(o Options, link uint32) *Writer {
	writer, err := NewWriter(o)
	check(w.T, err)
	writer.Start(func(lost Buckets) {
		w.mu.Lock()
		defer w.mu.Unlock()
		for i := range lost {
			w.lost[i] |= lost[i]
		}
	})
	w.Cleanup(writer.Close)
	w.fanout.Join(writer.ID(), link, "gateway")
	return writer
}

func (w *world) Send(_ []parley.UserID, targets []Target, _ wire.SessionID, item []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.discard {
		w.sent = append(w.sent, fmt.Sprint(string(item), targets))
	}
}

func (w *world) Report(link uint32, down *Buckets) { w.locked(func() { w.reported[link] = down }) }
func (w *world) Lost()                             { w.locked(func() { w.overflow++ }) }
func (w *world) Flush()                            {}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) await(what string, done func() bool) {
	w.Helper()
	testenv.Eventually(w.T, what, func() (ok bool) {
		w.locked(func() { ok = done() })
		return ok
	})
}

func (w *world) awaitDown(link uint32, want Buckets) {
	w.Helper()
	w.await("a report", func() bool { return w.reported[link] != nil && *w.reported[link] == want })
}

// take waits for n pushes.
func (w *world) take(n int) (sent []string) {
	w.Helper()
	w.await("pushes", func() bool { return len(w.sent) >= n })
	w.locked(func() { sent, w.sent = w.sent, nil })
	return sent
}

// reaches pushes until the targets are as wanted.
func (w *world) reaches(want string, to ...parley.UserID) {
	w.Helper()
	testenv.Eventually(w.T, "the targets "+want, func() bool {
		w.fanout.Push(to, 0, nil)
		return w.take(1)[0] == want
	})
}

func (w *world) ask(command ...string) string {
	out, err := w.redis.Ask(command...)
	check(w.T, err)
	return strings.TrimSpace(out)
}

func TestLookups(t *testing.T) {
	w := newWorld(t, standalone, time.Hour)
	if !w.fanout.Online(user(1)) || w.fanout.Online(user(0)) {
		t.Error("an unknown user must count as online, unless this is their home")
	}
	w.reaches("[]", user(0), user(1))
	testenv.Eventually(t, "a cached offline", func() bool { w.reaches("[]", user(1)); return !w.fanout.Online(user(1)) })

	// Only an invalidation can end that, because the cache lasts for long.
	second := w.gateway(w.options, 2)
	first, again := w.writer.Add(user(1)), w.writer.Add(user(1))
	w.writer.Add(user(0))
	second.Add(user(2))
	w.reaches("[{1 1} {2 2}]", user(0), user(1), user(2), user(3))
	if ttl := w.ask("TTL", w.reader.userKey(user(1))); len(ttl) != 4 {
		t.Errorf("an entry expires in %s s", ttl)
	}

	// A push to cached users does not overtake one that waits.
	var want []string
	for i := range 200 {
		w.fanout.Push([]parley.UserID{user(1), user(i/2 + 10)}, 0, fmt.Append(nil, "push", i))
		want = append(want, fmt.Sprint("push", i, "[{0 1}]"))
	}
	if got := w.take(len(want)); !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}

	testenv.Eventually(t, "an empty queue", func() bool { return w.reader.Stats().QueuedBytes == 0 })
	w.locked(func() { w.discard = true })
	to, before := []parley.UserID{user(1), user(2), user(3)}, w.reader.Stats()
	for range 100 {
		w.fanout.Push(to, 0, nil)
	}
	if after := w.reader.Stats(); after.Lookups != before.Lookups || after.Hits != before.Hits+300 {
		t.Errorf("cached users: %+v, then %+v", before, after)
	}
	w.locked(func() { w.discard = false })

	w.fanout.Leave(second.ID())
	w.writer.Remove(first)
	w.reaches("[{0 1}]", user(1), user(2))
	w.writer.Remove(again)
	w.reaches("[]", user(1))
	testenv.Eventually(t, "the entry to be forgotten", func() bool { return w.writer.Stats().Users == 1 })
}

// offline returns a fanout whose lookups never finish.
func offline(t *testing.T) *world {
	w := &world{T: t, reported: map[uint32]*Buckets{}, discard: true}
	var err error
	w.reader, err = NewReader(Options{})
	check(t, err)
	t.Cleanup(w.reader.Close)
	w.fanout = w.reader.NewFanout(w, func(parley.UserID) bool { return false })
	w.fanout.Join(7, 1, "gateway")
	return w
}

func TestCacheHitDoesNotAllocate(t *testing.T) {
	w, to := offline(t), []parley.UserID{user(1)}
	w.reader.fill(to[0], w.reader.reserve(to), []Gateway{7})
	if n := testing.AllocsPerRun(100, func() { w.fanout.Push(to, 0, nil) }); n != 0 || w.reader.Stats().Hits != 101 {
		t.Errorf("%v allocations, %+v", n, w.reader.Stats())
	}
}

func TestInvalidationOvertakesLookup(t *testing.T) {
	w, to := offline(t), []parley.UserID{user(1)}
	flight := w.reader.reserve(to)
	w.reader.invalidated(nil)
	w.reader.reserve(to)
	w.reader.fill(to[0], flight, nil)
	if !w.fanout.Online(to[0]) {
		t.Error("a stale result was cached")
	}
}

// A sync that does not attach its session must not rely on Redis to invalidate "offline" in time.
func TestReachesDropsAStaleLookup(t *testing.T) {
	w := offline(t)
	const other = Gateway(77)
	w.fanout.Join(other, 2, "other")
	if w.fanout.Reaches(user(1), other) {
		t.Error("a gateway without a lease is reached")
	}
	w.fanout.apply(probe{leases: map[Gateway]bool{other: true}})
	w.reader.fill(user(1), w.reader.reserve([]parley.UserID{user(1)}), nil)
	flight := w.reader.reserve([]parley.UserID{user(2)})
	reached := w.fanout.Reaches(user(1), other) && w.fanout.Reaches(user(2), other)
	w.reader.fill(user(2), flight, nil)
	if !reached || !w.fanout.Online(user(1)) || !w.fanout.Online(user(2)) {
		t.Error("a lookup from before the sync still counts")
	}
	w.fanout.apply(probe{down: new(AllBuckets())})
	if w.fanout.Reaches(user(1), other) {
		t.Error("a user is reached through an unreadable bucket")
	}
}

func TestQueueLimit(t *testing.T) {
	w := offline(t)
	w.fanout.limit = 3000
	for range 5 {
		w.fanout.Push([]parley.UserID{user(1)}, 0, make([]byte, 900))
	}
	if s := w.reader.Stats(); w.overflow != 2 || s.Dropped != 2 || s.QueuedBytes > 3000 {
		t.Errorf("%d overflows, %+v", w.overflow, s)
	}
}

func TestGatewayOfAnotherRegistry(t *testing.T) {
	w := newWorld(t, standalone, 100*time.Millisecond)
	other := w.options
	other.Prefix = "other:"
	w.gateway(other, 2)
	w.await("the leader to give up", func() bool { return w.reported[2] == nil })
}

// A replica that takes over may lack the last writes.
func TestLostWrite(t *testing.T) {
	w := newWorld(t, standalone, time.Hour)
	lease := w.reader.leaseKey(1, w.writer.ID())
	testenv.Eventually(t, "the lease", func() bool { return w.ask("EXISTS", lease) == "1" })
	before, e := w.ask("GET", lease), w.writer.Add(user(1))
	testenv.Eventually(t, "the write", func() bool { return e.Since() != 0 })
	written := e.Since()
	w.ask("SET", lease, before)
	w.ask("DEL", w.reader.userKey(user(1)))
	w.ask("CLIENT", "KILL", "TYPE", "normal")
	w.await("the loss", func() bool { return w.lost.Has(1) })
	testenv.Eventually(t, "the rewrite", func() bool { return e.Since() > written })
	w.reaches("[{0 1}]", user(1))
	if s := w.writer.Stats(); s.Rewrites != 1 {
		t.Errorf("only one bucket lost data: %+v", s)
	}
}

// With noeviction, a full Redis still renews leases. The entries that it refuses would expire unnoticed.
func TestRedisOutOfMemory(t *testing.T) {
	w := newWorld(t, standalone, time.Hour)
	old := w.writer.Add(user(1))
	testenv.Eventually(t, "the write", func() bool { return old.Since() != 0 })
	w.ask("CONFIG", "SET", "maxmemory", "1")
	refused := w.writer.Add(parley.UserID{0: 2, 15: 1})
	w.await("the failure", func() bool { return w.lost.Has(1) })
	if s := w.writer.Stats(); s.Unreachable == 0 || old.Since() != 0 {
		t.Errorf("the bucket still counts as written: %+v", s)
	}
	w.ask("CONFIG", "SET", "maxmemory", "0")
	testenv.Eventually(t, "the recovery", func() bool {
		return old.Since() != 0 && refused.Since() != 0 && w.writer.Stats().Unreachable == 0
	})
	w.reaches("[{0 1}]", refused.user)
}

// A shard stops leading at every split and failover, and serves again only after that.
func TestCloseDoesNotWaitForDial(t *testing.T) {
	w := offline(t)
	dialing, release := make(chan struct{}, 1), make(chan struct{})
	defer close(release)
	w.reader.option.InitAddress = []string{"never-dialed:1"}
	w.reader.option.DialCtxFn = func(context.Context, string, *net.Dialer, *tls.Config) (net.Conn, error) {
		signal(dialing)
		<-release
		return nil, net.ErrClosed
	}
	w.fanout.Leave(7)
	w.fanout.Start()
	<-dialing
	closed := false
	go func() {
		w.fanout.Close()
		w.locked(func() { closed = true })
	}()
	w.await("the fanout to close", func() bool { return closed })
}

func TestFailover(t *testing.T) {
	w := newWorld(t, redistest.Start, time.Hour)
	for b := range BucketCount {
		w.writer.Add(user(b))
	}
	var there Buckets
	testenv.Eventually(t, "the writes", func() bool { return w.writer.Stats().Written >= BucketCount })
	keys, err := w.redis.AskMaster(0, "KEYS", "*")
	check(t, err)
	var u parley.UserID
	for key := range strings.FieldsSeq(keys) {
		if v, ok := parseUserKey(key); ok {
			there.Add(BucketOf(v))
			if v != user(0) {
				u = v
			}
		}
	}
	for i := range redistest.Masters {
		_, err := w.redis.AskMaster(i, "CONFIG", "SET", "cluster-require-full-coverage", "no")
		check(t, err)
	}
	if testenv.Long() {
		check(t, w.redis.AddReplica(0))
	}
	w.reaches("[{0 1}]", u)
	check(t, w.redis.Kill(0))
	w.awaitDown(1, there)
	w.await("the writer to notice", func() bool { return there.Without(&w.lost) == Buckets{} })
	if !testenv.Long() {
		w.reaches("[]", u) // attached sessions still get it
		check(t, w.redis.Restart(0))
	}
	w.awaitDown(1, Buckets{})
	w.reaches("[{0 1}]", u)
}
