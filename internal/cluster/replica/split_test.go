package replica_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

func (c *stepped) split(at parley.PartitionID) error {
	c.Helper()
	return c.ask(func(done func(error)) { c.leader(at-1).term.StartSplit(at, done) })
}

func (h *host) expect(ranges string) {
	h.c.Helper()
	var got shard.Map
	for _, s := range h.c.all() {
		if s.host == h {
			got = append(got, s.group.Status().Range)
		}
	}
	if fmt.Sprint(got) != ranges {
		h.c.Fatalf("%s has the shards %v, want %s", h.address, got, ranges)
	}
}

func TestSplit(t *testing.T) {
	c := newStepped(t, "a", "b", "c")
	defer c.close()
	c.talk()
	parent := c.leader(0)
	floor := parent.engine.Floor()
	c.must(c.split(4))
	if ticks := c.await("the child's leader", func() bool { return c.leading(4) != nil }); ticks > 2 {
		t.Errorf("the child had no leader for %d ticks", ticks)
	}
	child := c.leader(4)
	if child.host != parent.host || child.term.Number <= parent.term.Number || child.engine.Floor() < floor ||
		child.engine.Incarnation() != parent.engine.Incarnation() || child.group.Status().Cluster != parent.group.Status().Cluster {
		t.Errorf("the child leads on %s in term %d with floor %d; the parent's were %d and %d",
			child.host.address, child.term.Number, child.engine.Floor(), parent.term.Number, floor)
	}
	c.talk()
	c.must(errors.Join(c.split(4), c.split(6), c.split(1)))
	c.talk()
	c.check()
	for _, h := range c.nodes {
		h.stop()
		h.start()
		h.expect("[0-0 1-3 4-5 6-7]")
	}
	c.talk()
	c.check()
	if s := engine.Splits(c.leader(6).engine); len(s) != 2 || s[0].At != 4 || s[1].At != 6 || s[0].LSN < 25 || s[1].LSN <= s[0].LSN {
		t.Errorf("the last shard descends from %+v", s)
	}
}

func TestSplitRefused(t *testing.T) {
	c := newStepped(t, "a", "b")
	defer c.close()
	l := c.leader(0)
	refused := func(why string, at parley.PartitionID) {
		t.Helper()
		if err := c.ask(func(done func(error)) { l.term.StartSplit(at, done) }); !errors.Is(err, parley.NotAllowed) {
			t.Errorf("a split %s returned %v", why, err)
		}
	}
	refused("at the first partition", 0)
	refused("after the last partition", 9)
	l.group.Invite("c", func(error) {})
	refused("during a change of members", 4)
	c.repeat(0, func(g *replica.Group, done func(error)) { g.Invite("c", done) })
	c.repeat(0, func(g *replica.Group, done func(error)) { g.Join(77, "c", done) })
	refused("with a learner", 4)
	c.repeat(0, func(g *replica.Group, done func(error)) { g.Remove("c", done) })

	c.must(c.ask(func(done func(error)) {
		l.term.StartSplit(4, done)
		l.group.Invite("d", func(error) {})
	}))
	if invited := c.leader(4).group.Status().Invited; len(invited) > 0 {
		t.Errorf("the members changed during the split: %v", invited)
	}
}

func TestSplitWhileAsleep(t *testing.T) {
	c := newStepped(t, "a", "b", "c")
	defer c.close()
	asleep := c.nodes[2]
	asleep.stop()
	c.talk()
	c.must(errors.Join(c.split(4), c.split(6)))
	c.talk()
	asleep.start()
	c.await("the children", func() bool { return len(asleep.shards) == 3 })
	c.check()
	asleep.expect("[0-3 4-5 6-7]")
}

// overtake makes the leader of shard 0 trim its log.
func (c *stepped) overtake() {
	for range 6 {
		engine.ReplicaOf(c.leader(0).engine).CloseHead()
		c.pass(11)
	}
}

func TestSnapshotAfterSplit(t *testing.T) {
	c := newStepped(t, "a", "b", "c")
	defer c.close()
	late := c.nodes[2]
	late.stop()
	c.talk()
	c.must(c.split(4))
	c.overtake()
	late.start()
	c.await("the member to fall behind", func() bool { return errors.Is(late.shards[0].group.Err(), replica.ErrBehind) })
	late.install(0, c.leader(0).snapshot())
	c.check()
	late.expect("[0-3]")
	c.join(late, 4)
	c.talk()
	c.check()
}

// A member that has acknowledged the split may be needed for the child's majority.
func TestSplitPrecedesSnapshot(t *testing.T) {
	c := newStepped(t, "a", "b", "c")
	defer c.close()
	c.talk()
	c.pass(20)
	c.nodes[2].stop()
	second, messages := c.nodes[1], 0
	c.drop = func(to *host) bool { // it gets the entry, and does not hear that it is committed
		if to == second {
			messages++
		}
		return to == second && messages > 1
	}
	c.must(c.split(4))
	second.stop()
	c.drop = nil
	c.nodes[0].stop()
	c.nodes[0].start() // it does not lead, so that its snapshot needs no majority
	c.nodes[2].install(0, c.nodes[0].shards[0].snapshot())
	c.overtake()
	second.start()
	second.expect("[0-7]")
	c.await("the member to fall behind", func() bool { return errors.Is(second.shards[0].group.Err(), replica.ErrBehind) })
	second.install(0, c.leader(0).snapshot())
	c.talk()
	c.check()
}

func TestChildIsMadeOnce(t *testing.T) {
	c := newStepped(t, "a", "b", "c")
	defer c.close()
	c.talk()
	before, h := c.leader(0).snapshot(), c.nodes[2]
	c.nodes[1].shards[0].close() // so that the log is not trimmed
	c.must(c.split(4))
	c.talk()
	for _, removed := range []bool{false, true} {
		if removed {
			h.shards[4].close()
			c.must(h.disk.RemoveAll(shardDir(4)))
		}
		h.install(0, before)
		c.await("the split to be replayed", func() bool { return engine.Owned(h.shards[0].engine).To == 4 })
		if !removed {
			c.talk() // which needs this member's child
		}
	}
	c.nodes[1].open(0)
	c.talk()
	c.check()
	h.expect("[0-3]")
}

// The only voter loses power before each write of a split, and of the child's start.
func TestSplitWithPowerCuts(t *testing.T) {
	strict.Test(t)
	founded := newStepped(t, "a")
	founded.talk()
	founded.close()
	for write, cut := 1, true; cut; write += testenv.Depth(17, 5, 1) {
		c := founded.clone()
		h := c.nodes[0]
		c.talk()
		h.mu.Lock()
		h.cutIn = write
		h.mu.Unlock()
		c.must(c.split(4))
		c.leader(4)
		h.stop()
		cut = h.remain != nil
		if cut {
			h.disk = h.remain
		}
		h.cutIn = 0
		h.start()
		c.must(c.split(4))
		c.talk()
		c.check()
		h.expect("[0-3 4-7]")
		c.close()
	}
}
