package directory

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/internal/test/testenv"
)

// fleet has three nodes and eight shards of one partition, on a simulated clock. Node 2 takes no
// calls as a whole. ann's and bob's homes are on node 1, and the cache is on node 0.
type fleet struct {
	*world
	nodes      *shardtest.Fleet
	anns, bobs *fleetHome
}

type fleetHome struct {
	leader
	hung atomic.Bool
}

func inFleet(t *testing.T, test func(*fleet)) {
	testenv.Simulate(t, func(t *testing.T) {
		f := &fleet{world: &world{T: t}, nodes: shardtest.NewFleet(t, shard.NewMap(8, 1, 2, 3, 4, 5, 6, 7), 3, 2)}
		f.values.Store(ann, 0)
		f.values.Store(bob, 0)
		f.anns, f.bobs = f.startHome(f.nodes.Lead(1, only(1))), f.startHome(f.nodes.Lead(1, only(2)))
		f.cache, _ = f.startCache(0, 0, nil)
		f.await(ann, 0)
		f.await(bob, 0)
		time.Sleep(2 * testLease) // the inherited leases are over
		test(f)
	})
}

func only(p parley.PartitionID) shard.Range { return shard.Range{From: p, To: p + 1} }

func (f *fleet) startHome(p *shard.Peers) *fleetHome {
	life, stop := context.WithCancel(f.Context())
	h, o := &fleetHome{leader: leader{stop: stop}}, f.options(p)
	o.Confirm = func() error {
		for h.hung.Load() && life.Err() == nil {
			time.Sleep(testLease / 100)
		}
		if h.deposed.Load() {
			return parley.Unavailable
		}
		return life.Err()
	}
	h.Home = NewHome(life, o)
	return h
}

func (f *fleet) startCache(node int, id shard.ID, changed func(_, _ *Record[int])) (*Cache[int], context.CancelFunc) {
	life, stop := context.WithCancel(f.Context())
	o := f.options(f.nodes.Lead(node, only(id)))
	o.Changed = changed
	return NewCache(life, o), stop
}

// staysCurrent checks that a user is current throughout ten leases, and returns the calls of that time.
func (f *fleet) staysCurrent(u parley.UserID) map[string]int {
	f.Helper()
	f.nodes.TakeCalls()
	for i := range 1000 {
		if _, current := f.cache.Get(u); !current {
			f.Fatalf("the lease has lapsed after %v", time.Duration(i)*testLease/100)
		}
		time.Sleep(testLease / 100)
	}
	return f.nodes.TakeCalls()
}

func (f *fleet) wantOneExchange() {
	f.Helper()
	time.Sleep(4 * testLease)
	if calls := f.staysCurrent(ann); len(calls) != 1 || calls[renewCall.Name] > 21 {
		f.Errorf("the calls in ten leases are %v, want two renewals in each", calls)
	}
}

func TestNodeRenewsLeasesTogether(t *testing.T) {
	inFleet(t, func(f *fleet) {
		second, _ := f.startCache(0, 3, nil)
		if _, current := second.Get(ann); !current {
			f.Error("a second leader does not share the node's cache")
		}
		f.wantOneExchange()
		for i := 1; i <= 50; i++ { // changes of one home must not keep the other's lease from being renewed
			began := time.Now()
			f.change(&f.bobs.leader, bob, i)
			f.wantAtLeast(bob, i)
			if _, current := f.cache.Get(ann); !current || time.Since(began) > 0 {
				f.Fatalf("change %d took %v, and ann's lease holds: %v", i, time.Since(began), current)
			}
			time.Sleep(testLease / 7)
		}
	})
}

func TestHungHomeHoldsUpNoOtherLease(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.bobs.hung.Store(true)
		f.staysCurrent(ann)
		if _, current := f.cache.Get(bob); current {
			f.Error("the hung home has granted a lease")
		}
		began := time.Now()
		f.change(&f.anns.leader, ann, 1)
		if time.Since(began) > 0 {
			f.Errorf("a change at the other home took %v", time.Since(began))
		}
		f.bobs.hung.Store(false)
		f.await(bob, 0)
		f.await(ann, 1)
		f.wantOneExchange()
	})
}

func TestNodeRenewsNoLeaseOfDeposedHome(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.anns.deposed.Store(true) // the cache still reaches only this one
		successor := f.startHome(shardtest.NewFleet(f.T, shard.NewMap(8), 1).Lead(0, only(1)))
		f.change(&successor.leader, ann, 1)
		f.wantAtLeast(ann, 1)
		f.staysCurrent(bob)
	})
}

func TestNodeRenewsNoLeaseOfEarlierTerm(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.values.Store(ann, 1) // in a term on another node
		earlier := f.anns
		f.anns = f.startHome(f.nodes.Lead(1, only(1)))
		a, err := f.anns.site.answer(f.Context(), renewal{Holder: 1, Homes: []position{{1, earlier.id, 0}}})
		if err != nil || len(a.Granted) > 0 || len(a.Refused) != 1 {
			f.Fatalf("a renewal for the earlier term got %+v, %v", a, err)
		}
		earlier.stop()
		f.change(&f.anns.leader, bob, 0)
		f.wantAtLeast(ann, 1)
		f.await(ann, 1)
		f.wantOneExchange()
	})
}

func TestLeasesWithoutCallsForTheNode(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.nodes.Disconnect(1)
		f.staysCurrent(ann)
		f.nodes.Connect(1)
		f.wantOneExchange()

		f.anns.stop()
		old := f.startHome(f.nodes.Lead(2, only(1)))
		f.bobs.stop()
		f.change(&old.leader, ann, 1)
		f.await(ann, 1)
		if calls := f.staysCurrent(ann); calls[renewCall.Name] > 0 {
			f.Errorf("a node that has not announced renewals got the calls %v", calls)
		}
		f.change(&old.leader, ann, 2)
		f.wantAtLeast(ann, 2)
	})
}

func TestNewLeaderIgnoresNamesFromBeforeAnErasure(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.nodes.Stop(1)
		f.nodes.Disconnect(1)
		f.values.Delete(ann)
		f.anns.Changed(ann)
		if err := f.anns.Settle(f.Context()); err != nil {
			f.Fatal(err)
		}
		later, _ := f.startCache(0, 3, nil) // its predecessor was told to forget ann
		if later.Peek(ann) != nil || later.Named(nameOf(ann)) != nil {
			f.Error("the erased user has a name")
		}
		if err := later.Load(f.Context(), []parley.UserID{ann}, true); !errors.Is(err, parley.Unavailable) {
			f.Errorf("the lookup returned %v, want unavailable", err)
		}
		if f.cache.Peek(ann) == nil {
			f.Error("the earlier leader has lost a name, although its home is only silent")
		}
	})
}

func TestPinsBelongToTheirLeader(t *testing.T) {
	inFleet(t, func(f *fleet) {
		var reported sync.Map
		start := func(id shard.ID) (*Cache[int], context.CancelFunc) {
			return f.startCache(0, id, func(_, now *Record[int]) {
				reported.Store(id, now.Value)
				if id == 3 {
					<-f.Context().Done()
				}
			})
		}
		hung, stopHung := start(3)
		pinning, stop := start(4)
		start(5)
		hung.Pin(ann, Name{})
		pinning.Pin(ann, Name{})
		for i := 1; i <= 2; i++ {
			f.change(&f.anns.leader, ann, i)
			synctest.Wait()
		}
		if got, _ := reported.Load(shard.ID(4)); got != 2 {
			f.Errorf("the leader that has pinned the user was last given %v", got)
		}
		if _, ok := reported.Load(shard.ID(5)); ok {
			f.Error("a leader that has not pinned the user was notified")
		}
		for want, stop := range []func(){stopHung, stop} {
			stop()
			synctest.Wait()
			hung.Unpin(ann)
			if f.cache.pinned != 1-want {
				f.Errorf("%d users are pinned after %d leaders have ended", f.cache.pinned, want+1)
			}
		}
	})
}
