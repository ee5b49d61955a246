package status

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/presence"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestMain(m *testing.M) { leak.Main(m) }

// directory takes the first byte of a user's ID for their partition.
type directory struct{}

func (directory) Home(u parley.UserID) parley.PartitionID { return parley.PartitionID(u[0]) }
func (directory) Pin(parley.Identity, string)             {}
func (directory) Unpin(parley.UserID)                     {}

type change struct {
	user   parley.UserID
	online bool
}

// leader is one shard's source, with the changes that it has reported.
type leader struct {
	*Source
	registry *presence.Memory
	changes  chan change
	hung     atomic.Bool // it cannot confirm its leadership
}

func (l *leader) StatusChanged(u parley.UserID, s Status) { l.changes <- change{u, s.Online} }
func (*leader) BlockChanged(_, _ parley.UserID)           {}

func lead(t *testing.T, c *shardtest.Cluster, r shard.Range, online ...parley.UserID) *leader {
	return start(t, c.Lead(r), online...)
}

func start(t *testing.T, p *shard.Peers, online ...parley.UserID) *leader {
	l := &leader{changes: make(chan change, 100)}
	l.registry = presence.NewMemory(presence.Options{Changed: func(u parley.UserID, _ bool) { l.PublishStatus(u) }})
	for _, u := range online {
		l.registry.Connect(u, parley.DeviceID{})
	}
	l.Source = NewSource(Options{
		Registry: l.registry, LastSeen: func(parley.UserID) time.Time { return time.Time{} },
		Peers: p, Directory: directory{}, SubscribedMax: 2,
		Confirm: func(ctx context.Context) error {
			if l.hung.Load() {
				<-ctx.Done()
			}
			return ctx.Err()
		},
	})
	l.Start(l)
	t.Cleanup(func() {
		l.Close()
		_ = l.registry.Close()
	})
	return l
}

func (l *leader) want(t *testing.T, changes ...change) {
	t.Helper()
	missing := map[change]bool{}
	for _, c := range changes {
		missing[c] = true
	}
	for timeout := time.After(testenv.Patience); len(missing) > 0; {
		select {
		case c := <-l.changes:
			delete(missing, c)
		case <-timeout:
			t.Fatalf("not reported: %v", missing)
		}
	}
}

func TestSubscriptionsAreRebuilt(t *testing.T) {
	c := shardtest.New(t, shard.NewMap(3, 1))
	ann, bob := parley.UserID{1}, parley.UserID{2}
	both := []parley.UserID{ann, bob}
	watcher, home := lead(t, c, shard.Range{To: 1}), lead(t, c, shard.Range{From: 1, To: 3}, ann)
	watcher.Watch(both)
	watcher.Await(t.Context(), both)
	if got, degraded := watcher.Get(t.Context(), both, nil); degraded || !got[ann].Online || got[bob].Online {
		t.Fatalf("got %v, degraded %v", got, degraded)
	}
	home.registry.Connect(bob, parley.DeviceID{})
	watcher.want(t, change{bob, true})

	c.Stop(1)
	testenv.Eventually(t, "the outage to be noticed", func() bool {
		_, degraded := watcher.Get(t.Context(), both, nil)
		return degraded
	})

	c.SetMap(shard.NewMap(3, 1, 2))
	lower, upper := lead(t, c, shard.Range{From: 1, To: 2}), lead(t, c, shard.Range{From: 2, To: 3}, bob)
	watcher.want(t, change{ann, false}, change{bob, true})
	upper.registry.Disconnect(bob, parley.DeviceID{})
	watcher.want(t, change{bob, false})

	watcher.Unwatch(both)
	testenv.Eventually(t, "the homes to drop the users", func() bool {
		return lower.registry.Stats().Watched+upper.registry.Stats().Watched == 0
	})
}

func TestSubscriptionsAreLimited(t *testing.T) {
	c := shardtest.New(t, shard.NewMap(2, 1))
	watcher, home := lead(t, c, shard.Range{To: 1}), lead(t, c, shard.Range{From: 1, To: 2})
	users := []parley.UserID{{1, 1}, {1, 2}, {1, 3}}
	watcher.Watch(users)
	watcher.Await(t.Context(), users)
	if _, degraded := watcher.Get(t.Context(), users, nil); !degraded || home.registry.Stats().Watched != 2 {
		t.Errorf("degraded %v with %d subscribed users", degraded, home.registry.Stats().Watched)
	}
	if _, degraded := watcher.Get(t.Context(), users, watcher.Fetch(t.Context(), users)); degraded {
		t.Error("a query is limited, too")
	}
	watcher.Close()
	home.publisher.dropIdle(time.Now().Add(idleMax + time.Hour)) // a last poll may still arrive
	if n := home.registry.Stats().Watched; n != 0 {
		t.Errorf("an idle subscription keeps %d users", n)
	}
}
