package idletest

import (
	"context"
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/status"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/directory"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/internal/test/testenv"
)

// Each shard has one partition and one user.
func userOf(id int) (u parley.UserID) {
	binary.LittleEndian.PutUint16(u[:], uint16(id))
	u[15] = 1
	return u
}

func homeOf(u parley.UserID) parley.PartitionID {
	return parley.PartitionID(binary.LittleEndian.Uint16(u[:]))
}

// leader stands in for the rest of a shard's leader. Nobody is online.
type leader struct {
	cache    *directory.Cache[int]
	presence *status.Source
}

func (*leader) Online(context.Context, []parley.UserID, []bool) error { return nil }
func (*leader) Watch([]parley.UserID)                                 {}
func (*leader) Unwatch([]parley.UserID)                               {}
func (*leader) StatusChanged(parley.UserID, status.Status)            {}
func (*leader) BlockChanged(_, _ parley.UserID)                       {}
func (*leader) Home(u parley.UserID) parley.PartitionID               { return homeOf(u) }
func (l *leader) Pin(who parley.Identity, _ string)                   { l.cache.Pin(who.User, directory.Name{}) }
func (l *leader) Unpin(u parley.UserID)                               { l.cache.Unpin(u) }

func lead(t *testing.T, p *shard.Peers) *leader {
	o := directory.Options[int]{
		Peers: p, Place: homeOf, Confirm: func() error { return nil },
		Read: func(u parley.UserID) directory.Record[int] {
			return directory.Record[int]{ID: u, Name: directory.Name{Subject: u.String()}}
		},
	}
	directory.NewHome(t.Context(), o)
	l := &leader{cache: directory.NewCache(t.Context(), o)}
	l.presence = status.NewSource(status.Options{
		Registry: l, Directory: l, Peers: p, SubscribedMax: 1 << 20,
		LastSeen: func(parley.UserID) time.Time { return time.Time{} }, Confirm: func(context.Context) error { return nil },
	})
	l.presence.Start(l)
	t.Cleanup(l.presence.Close)
	return l
}

// watched is how many other shards' users each leader watches.
const watched = 7

// idleCalls returns the calls that a node makes in a second, once it has read a user of every shard.
func idleCalls(t *testing.T, nodes, shards int) (perNode float64) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // for the goroutines to end
		var boundaries []parley.PartitionID
		var users []parley.UserID
		for id := range shards {
			boundaries, users = append(boundaries, parley.PartitionID(id)), append(users, userOf(id))
		}
		m := shard.NewMap(shards, boundaries...)
		fleet := shardtest.NewFleet(t, m, nodes)
		var leaders []*leader
		for id, r := range m {
			leaders = append(leaders, lead(t, fleet.Lead(id%nodes, r)))
		}
		for _, l := range leaders[:nodes] {
			if err := l.cache.Load(t.Context(), users, false); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		others := func(id int) (list []parley.UserID) {
			for i := range watched {
				list = append(list, users[(id+1+(id/nodes*watched+i)%(shards-1))%shards])
			}
			return list
		}
		for id, l := range leaders {
			l.presence.Watch(others(id))
		}

		const seconds = 3
		time.Sleep(2500 * time.Millisecond)
		fleet.TakeCalls()
		time.Sleep(seconds * time.Second)
		calls := fleet.TakeCalls()
		for _, n := range calls {
			perNode += float64(n) / seconds / float64(nodes)
		}
		t.Logf("%d nodes, %d shards: %.1f calls a second for each node; in %d s: %v", nodes, shards, perNode, seconds, calls)

		for id, l := range leaders {
			if _, degraded := l.presence.Get(t.Context(), others(id), nil); degraded {
				t.Fatalf("shard %d has lost a presence subscription", id)
			}
			for _, u := range users {
				if _, current := l.cache.Get(u); !current {
					t.Fatalf("shard %d has no lease from shard %d", id, homeOf(u))
				}
			}
		}
	})
	return perNode
}

// A node renews its leases and polls its presence inbox once a second at each other node.
func wantCallsByNodes(t *testing.T, nodes, shards int) {
	if got, others := idleCalls(t, nodes, shards), float64(nodes-1); got < others || got > 2*others {
		t.Errorf("with %d nodes and %d shards, a node makes %.1f calls a second, want %v to %v", nodes, shards, got, others, 2*others)
	}
}

func TestIdleCallsFollowTheNodes(t *testing.T) {
	for _, size := range [][2]int{{3, 8}, {3, 128}, {8, 64}} {
		wantCallsByNodes(t, size[0], size[1])
	}
}

func TestIdleCallsOfAFleet(t *testing.T) {
	testenv.LongOnly(t)
	wantCallsByNodes(t, 100, 1024)
}
