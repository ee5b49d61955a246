package chat

import (
	"fmt"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/internal/test/testenv"
)

// fleet is three shards of two partitions, each with an engine of its own.
type fleet struct {
	*testing.T
	cluster *shardtest.Cluster
	on      []*world
	tables  []*shardtest.Table
	names   int
}

func newFleet(t *testing.T, opts Options) *fleet {
	leaseTime = 150 * time.Millisecond
	f := &fleet{T: t, cluster: shardtest.New(t, shard.NewMap(6, 2, 4))}
	opts.Engine.Partitions, opts.Engine.Now = 6, newClock().now
	for _, r := range f.cluster.Map() {
		table := shardtest.NewTable()
		opts.Shard, opts.Shared = f.cluster.Lead(r), table
		f.on, f.tables = append(f.on, open(t, opts)), append(f.tables, table)
	}
	return f
}

// stop makes a shard unreachable.
func (f *fleet) stop(i int) { f.cluster.Stop(f.cluster.Map()[i].From) }

// failOver gives a shard a new leader.
func (f *fleet) failOver(i int) {
	f.stop(i)
	f.check(f.on[i].Close())
	f.on[i].opts.Shard = f.cluster.Lead(f.cluster.Map()[i])
	f.on[i].start()
}

func (f *fleet) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fleet) owner(c parley.ConversationID) int { return int(f.on[0].engine.Partition(0, c)) / 2 }

// subject returns a new subject whose home is a shard.
func (f *fleet) subject(home int) string {
	for {
		f.names++
		if int(HomePartition(0, fmt.Sprint("user-", f.names), 6))/2 == home {
			return fmt.Sprint("user-", f.names)
		}
	}
}

func (f *fleet) user(home int) Login { return f.on[home].user(f.subject(home)) }

// peerOf returns a new user whose direct conversation with another would be on a shard.
func (f *fleet) peerOf(u Login, home, owner int) (Login, parley.ConversationID) {
	for {
		peer := f.user(home)
		if c := parley.DirectConversation(0, u.User, peer.User); f.owner(c) == owner {
			return peer, c
		}
	}
}

// create makes a group or channel on a shard, through shard 0.
func (f *fleet) create(owner int, kind parley.ConversationKind, by Login, members ...Login) parley.ConversationID {
	f.Helper()
	for {
		f.names++
		n := Creation{Kind: kind, Title: "title", Users: ids(members), Key: fmt.Sprint(f.names)}
		if f.owner(withKind(derivedID('k', 0, by.User, n.Key), kind)) == owner {
			c, err := Create(f.Context(), f.on[0].Service, by.Identity, n)
			f.check(err)
			return c
		}
	}
}

// current waits until a shard has leases for users.
func (f *fleet) current(i int, users ...Login) {
	f.Helper()
	testenv.Eventually(f, "the users are current", func() bool { return DirectoryOf(f.on[i].Service).Current(ids(users)...) })
}

// lapse waits until a shard has lost its lease for a user.
func (f *fleet) lapse(i int, u Login) {
	f.Helper()
	time.Sleep(leaseTime) // until then, a response that was in flight can renew it
	testenv.Eventually(f, "the lease is over", func() bool { return !DirectoryOf(f.on[i].Service).Current(u.User) })
}

func (f *fleet) setProfile(via int, u Login, to ProfileChange) {
	f.Helper()
	_, err := f.on[via].SetProfile(f.Context(), u.Identity, to)
	f.check(err)
}

// wantRecorded checks that the users' partition sets cover all their conversations.
func (f *fleet) wantRecorded(users ...Login) {
	f.Helper()
	for i, u := range users {
		set, err := DirectoryOf(f.on[0].Service).Partitions(f.Context(), u.User)
		f.check(err)
		for _, w := range f.on {
			list, err := w.Conversations(f.Context(), u.Identity)
			f.check(err)
			for _, c := range list {
				if p := w.engine.Partition(0, c); !set.Has(p) || !w.owns(p) {
					f.Errorf("user %d has a conversation in partition %d on shard %v, and the set %08b", i, p, w.own(), set)
				}
			}
		}
	}
}
