package directory

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestMain(m *testing.M) { leak.Main(m) }

const testLease = 200 * time.Millisecond

var (
	homeRange = shard.Range{From: 1, To: 3}
	ann, bob  = parley.UserID{1, 'a'}, parley.UserID{2, 'b'} // the first byte is the partition
)

// world is a cache on shard 0, and users with a number each on the other shards.
type world struct {
	*testing.T
	cluster *shardtest.Cluster
	cache   *Cache[int]
	home    *leader

	values  sync.Map                        // parley.UserID to int
	read    atomic.Pointer[func()]          // called once, after ann was read
	changed atomic.Pointer[[2]*Record[int]] // the last call of Options.Changed
}

type leader struct {
	*Home[int]
	deposed atomic.Bool
	stop    context.CancelFunc
}

func newWorld(t *testing.T, size int) *world {
	w := &world{T: t, cluster: shardtest.New(t, shard.NewMap(3, 1))}
	w.values.Store(ann, 0)
	w.values.Store(bob, 0)
	w.home = w.lead(w.cluster, homeRange)
	o := w.options(w.cluster.Lead(shard.Range{To: 1}))
	o.Size, o.Changed = size, func(before, now *Record[int]) { w.changed.Store(&[2]*Record[int]{before, now}) }
	w.cache = NewCache(t.Context(), o)
	return w
}

func nameOf(u parley.UserID) Name { return Name{Subject: string(u[:])} }

func (w *world) options(p *shard.Peers) Options[int] {
	return Options[int]{
		Peers: p, Lease: testLease,
		Place:     func(u parley.UserID) parley.PartitionID { return parley.PartitionID(u[0]) },
		PlaceName: func(n Name) parley.PartitionID { return parley.PartitionID(n.Subject[0]) },
		Find: func(n Name) (u parley.UserID) {
			if _, ok := w.values.Load(parley.UserID([]byte(n.Subject))); ok {
				copy(u[:], n.Subject)
			}
			return u
		},
		Read: func(u parley.UserID) Record[int] {
			r := Record[int]{ID: u}
			if v, ok := w.values.Load(u); ok {
				r.Name, r.Value = nameOf(u), v.(int)
			}
			if u != ann {
				return r
			}
			if f := w.read.Swap(nil); f != nil {
				(*f)()
			}
			return r
		},
	}
}

func (w *world) lead(c *shardtest.Cluster, r shard.Range) *leader {
	life, stop := context.WithCancel(w.Context())
	l, o := &leader{stop: stop}, w.options(c.Lead(r))
	o.Confirm = func() error {
		if l.deposed.Load() {
			return parley.Unavailable
		}
		return nil
	}
	l.Home = NewHome(life, o)
	return l
}

// change returns when a leader would acknowledge.
func (w *world) change(l *leader, u parley.UserID, value int) {
	w.values.Store(u, value)
	l.Changed(u)
	if err := l.Settle(w.Context()); err != nil {
		w.Error(err)
	}
}

func (w *world) await(u parley.UserID, value int) {
	w.Helper()
	testenv.Eventually(w.T, fmt.Sprint("the cache has ", value), func() bool {
		r, current := w.cache.Get(u)
		return current && r.Value == value
	})
}

func (w *world) wantAtLeast(u parley.UserID, value int) {
	w.Helper()
	defer strict.Check(w)
	if r, current := w.cache.Get(u); current && r.Value < value {
		w.Errorf("the cache calls %d current after %d was acknowledged", r.Value, value)
	}
}

func TestAcknowledgedChangesAreSeen(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, 0)
		w.cache.Pin(ann, Name{})
		w.await(ann, 0)
		// The readers and the writer wake at the same instants, so that they run at once.
		const step = 50 * time.Microsecond
		nextStep := func() { time.Sleep(time.Until(time.Now().Truncate(step).Add(step))) }
		var acknowledged atomic.Int64
		var readers sync.WaitGroup
		for range 3 {
			readers.Go(func() {
				for least := 0; least < 100; least = int(acknowledged.Load()) {
					w.wantAtLeast(ann, least)
					if err := w.cache.Load(t.Context(), []parley.UserID{ann}, false); err == nil && w.cache.Peek(ann).Value < least {
						t.Errorf("Load left a value below %d", least)
					}
					nextStep()
				}
			})
		}
		for i := 1; i <= 100; i++ {
			nextStep()
			w.change(w.home, ann, i)
			acknowledged.Store(int64(i))
			w.wantAtLeast(ann, i)
		}
		readers.Wait()
		testenv.Eventually(w.T, "the last change is reported", func() bool { c := w.changed.Load(); return c != nil && c[1].Value == 100 })
	})
}

func TestHomeWaitsForSilentCache(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, 0)
		w.change(w.home, ann, 1) // the inherited leases are over
		w.await(ann, 1)
		w.cluster.Stop(homeRange.From)
		w.change(w.home, ann, 2)
		w.wantAtLeast(ann, 2)
		if err := w.cache.Load(t.Context(), []parley.UserID{ann}, true); err != nil || w.cache.Peek(ann).Name != nameOf(ann) {
			t.Errorf("the name is not usable without a lease: %v", err)
		}
		if found, err := w.cache.Find(t.Context(), []Name{nameOf(ann)}); err != nil || found[nameOf(ann)].ID != ann {
			t.Errorf("the name is not found without a lease: %v", err)
		}
		_, unfound := w.cache.Find(t.Context(), []Name{nameOf(bob)})
		failures := []error{
			w.cache.Load(t.Context(), []parley.UserID{ann}, false),
			w.cache.Load(t.Context(), []parley.UserID{bob}, true),
			unfound,
		}
		for i, err := range failures {
			if !errors.Is(err, parley.Unavailable) {
				t.Errorf("lookup %d: error %v, want unavailable", i, err)
			}
		}
	})
}

func TestDeposedHomeGrantsNoLease(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, 0)
		w.await(ann, 0)
		w.home.deposed.Store(true) // the cache still reaches only this one
		w.change(w.lead(shardtest.New(t, w.cluster.Map()), homeRange), ann, 1)
		w.wantAtLeast(ann, 1)
	})
}

func TestSplitOfHome(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, 0)
		w.cache.Pin(bob, nameOf(bob))
		w.await(ann, 0)
		w.await(bob, 0)
		w.home.stop()
		lower, upper := w.lead(w.cluster, shard.Range{From: 1, To: 2}), w.lead(w.cluster, shard.Range{From: 2, To: 3})
		w.change(upper, bob, 1) // while the cache has the old map
		w.wantAtLeast(bob, 1)
		w.cluster.SetMap(shard.NewMap(3, 1, 2))
		testenv.Eventually(w.T, "the pinned user is loaded unasked", func() bool { return w.cache.Peek(bob).Value == 1 })
		w.change(lower, ann, 1)
		w.wantAtLeast(ann, 1)
		w.await(ann, 1)
	})
}

func TestLookupRacesChange(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, 0)
		w.await(bob, 0)
		w.read.Store(new(func() {
			w.change(w.home, ann, 1)
			w.change(w.home, bob, 1)
			w.await(bob, 1) // so the cache has applied both, and has a lease
		}))
		testenv.Eventually(w.T, "the lookup succeeds", func() bool { return w.cache.Load(t.Context(), []parley.UserID{ann}, false) == nil })
		w.wantAtLeast(ann, 1)
	})
}

func TestLookupRacesErasure(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, 0)
		w.read.Store(new(func() { w.cache.Forget(ann) }))
		found, err := w.cache.Find(t.Context(), []Name{nameOf(ann)})
		w.cache.Pin(ann, nameOf(ann))
		if err != nil || found[nameOf(ann)] != nil || w.cache.Peek(ann).Exists() || w.cache.Named(nameOf(ann)) != nil {
			t.Errorf("an erased user is back: %v, %v", found, err)
		}
	})
}

func TestCacheBehindTheLog(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		w := newWorld(t, 0)
		w.await(ann, 0)
		w.values.Store(ann, 1)
		w.home.mu.Lock()
		w.home.log.add(ann)
		w.home.log.add(make([]parley.UserID, logSize)...)
		w.home.mu.Unlock()
		w.change(w.home, bob, 1)
		w.wantAtLeast(ann, 1)
		w.await(ann, 1)
	})
}

func TestCacheIsLimited(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		const size = 4
		w := newWorld(t, size)
		w.cache.Pin(ann, nameOf(ann))
		load := func(i int) error { return w.cache.Load(t.Context(), []parley.UserID{{1, byte(i)}}, true) }
		for i := range 2 * size {
			if err := load(i); err != nil {
				t.Fatal(err)
			}
		}
		if err := load(2 * size); !errors.Is(err, parley.Overloaded) {
			t.Errorf("with every entry in use: error %v, want overloaded", err)
		}
		w.cache.tick.Add(2)
		used := w.cache.Peek(parley.UserID{1, 0})
		if err := load(2 * size); err != nil {
			t.Fatal(err)
		}
		w.cache.mu.RLock()
		defer w.cache.mu.RUnlock()
		if n := len(w.cache.entries); n > size+1 || w.cache.entries[ann] == nil || w.cache.entries[used.ID] == nil {
			t.Errorf("%d entries are left, which must include the pinned and the used one", n)
		}
	})
}
