package status

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/shardtest"
)

var ann, bob = parley.UserID{2}, parley.UserID{3}

// fleet has two leaders on node 0 that watch ann and bob, whose homes are on node 1. Node 2 takes no
// calls as a whole. The clock is simulated.
type fleet struct {
	*testing.T
	nodes      *shardtest.Fleet
	watchers   [2]*leader
	anns, bobs *leader
}

func inFleet(t *testing.T, test func(*fleet)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // for the goroutines to end
		f := &fleet{T: t, nodes: shardtest.NewFleet(t, shard.NewMap(4, 1, 2, 3), 3, 2)}
		f.anns, f.bobs = f.lead(1, 2), f.lead(1, 3)
		for i := range f.watchers {
			f.watchers[i] = f.lead(0, shard.ID(i))
			f.watchers[i].Watch([]parley.UserID{ann, bob})
		}
		synctest.Wait()
		test(f)
	})
}

func (f *fleet) lead(node int, id shard.ID) *leader {
	return start(f.T, f.nodes.Lead(node, shard.Range{From: id, To: id + 1}))
}

// wantHints checks that both watchers see a user come and go.
func (f *fleet) wantHints(home *leader, u parley.UserID) {
	f.Helper()
	for _, online := range []bool{true, false} {
		if online {
			home.registry.Connect(u, parley.DeviceID{})
		} else {
			home.registry.Disconnect(u, parley.DeviceID{})
		}
		for _, w := range f.watchers {
			w.want(f.T, change{u, online})
		}
	}
}

// wantOnePoll checks the calls of an idle minute, which is longer than idleMax.
func (f *fleet) wantOnePoll() {
	f.Helper()
	time.Sleep(10 * time.Second)
	f.nodes.TakeCalls()
	time.Sleep(time.Minute)
	if calls := f.nodes.TakeCalls(); len(calls) != 1 || calls[inboxCall.Name] > 61 {
		f.Errorf("the calls of a minute are %v, want one poll a second", calls)
	}
}

func (f *fleet) degraded(u parley.UserID) bool {
	_, degraded := f.watchers[0].Get(f.Context(), []parley.UserID{u}, nil)
	return degraded
}

func TestNodePollsOnceForAllSubscriptions(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.wantOnePoll()
		f.wantHints(f.anns, ann)
		f.wantHints(f.bobs, bob)

		f.watchers[0].Close()
		f.watchers[1].Unwatch([]parley.UserID{ann})
		f.wantOnePoll()
		synctest.Wait()
		if a, b := len(f.anns.publisher.subscriptions), len(f.bobs.publisher.subscriptions); a != 0 || b != 1 {
			f.Errorf("the homes have %d and %d subscriptions, want 0 and 1", a, b)
		}
		f.watchers[1].Unwatch([]parley.UserID{bob})
		time.Sleep(10 * time.Second)
		f.nodes.TakeCalls()
		if time.Sleep(time.Minute); len(f.nodes.TakeCalls()) > 0 {
			f.Error("there are calls although nobody watches")
		}
	})
}

func TestHungHomeLosesItsSubscriptions(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.bobs.hung.Store(true)
		f.nodes.Stop(3)
		time.Sleep(2*pollWait + callTimeout)
		if !f.degraded(bob) || f.degraded(ann) {
			f.Errorf("bob is unknown: %v; ann is: %v", f.degraded(bob), f.degraded(ann))
		}
		f.wantHints(f.anns, ann)
		f.wantHints(f.lead(1, 3), bob)
		f.wantOnePoll()
	})
}

func TestSubscriptionsWithoutCallsForTheNode(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.nodes.Disconnect(1)
		time.Sleep(2 * idleMax)
		f.wantHints(f.anns, ann)
		f.nodes.Connect(1)
		f.wantOnePoll()

		f.anns.Close()
		f.wantHints(f.lead(2, 2), ann)
		f.wantHints(f.bobs, bob)
	})
}
