package replica_test

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/strict"
)

func TestUnshippedEntriesOutlastTheLeader(t *testing.T) {
	strict.Test(t)
	c := newStepped(t, "a", "b", "c")
	defer c.close()
	for _, h := range c.nodes {
		h.stop()
		h.ships = true
		h.start()
	}
	flush := func() uint64 {
		c.talk()
		r := engine.ReplicaOf(c.leader(0).engine)
		before := r.Cut().Index
		r.CloseHead()
		c.await("a cut", func() bool { return r.Cut().Index > before })
		c.pass(200)
		return r.Cut().Index
	}
	wantKeptAfter := func(what string, index uint64) {
		t.Helper()
		for _, s := range c.all() {
			previous, entries := s.group.ReadCommitted(0, s.group.Committed(), 1<<30)
			if previous.Index != index || previous.Index+uint64(len(entries)) != s.group.Committed() {
				t.Fatalf("%s: %s has %d entries after %d, want those after %d up to %d",
					what, s.host.address, len(entries), previous.Index, index, s.group.Committed())
			}
		}
	}
	first := flush()
	c.leader(0).group.Shipped(first)
	c.pass(200)
	wantKeptAfter("all is shipped", first)

	second := flush()
	wantKeptAfter("a flushed head is not shipped", first)

	for range 3 {
		flush()
	}
	wantKeptAfter("shipping has stopped for long", second)
}

func TestLearnerWaitsForShipping(t *testing.T) {
	for _, ships := range []bool{true, false} {
		c := newStepped(t, "a")
		a, b := c.nodes[0], &host{c: c, address: "b", disk: vfs.NewCrashableMem(), shards: map[shard.ID]*hosted{}}
		a.stop()
		a.ships = true
		a.start()
		leader := c.leader(0).group
		leader.Shipped(leader.Committed())
		c.talk()
		c.nodes = append(c.nodes, b)
		c.repeat(0, func(g *replica.Group, done func(error)) { g.Invite(b.address, done) })
		c.join(b, 0)
		votes := func() bool { return !leader.Status().Members[1].Learner }
		c.pass(100)
		if votes() {
			t.Fatal("a replica votes although its log lacks entries that are not shipped")
		}
		if ships {
			leader.Shipped(leader.Committed())
		}
		if ticks := c.await("the learner to vote", votes); (ticks < 50) != ships {
			t.Errorf("shipping works: %v; the learner voted after %d ticks", ships, ticks)
		}
		c.close()
	}
}
