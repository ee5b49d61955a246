package replica_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/test/strict"
)

// say has some messages acknowledged in a conversation, one in each entry.
func (c *stepped) say(conversation byte, count int) {
	c.Helper()
	id := parley.ConversationID{conversation}
	for range count {
		c.clock = c.clock.Add(time.Second)
		c.sent[id]++
		e := c.leader(0).engine
		b := &engine.Batch{Commands: []engine.Command{engine.PlainAppend(e, id, 1, parley.Number(c.sent[id]), text(id, c.sent[id]))}}
		c.must(c.ask(func(done func(error)) {
			b.Done = func(b *engine.Batch) { done(b.Err) }
			c.must(e.Append(b))
		}))
	}
}

// snapshotDisk stops a node, and returns what rolls its disk back.
func (h *host) snapshotDisk() (rollBack func()) {
	h.stop()
	disk := h.disk.CrashClone(vfs.CrashCloneCfg{})
	return func() { h.stop(); h.disk = disk }
}

func (c *stepped) restart(hosts ...*host) {
	for _, h := range hosts {
		h.stop()
		h.start()
	}
	c.leader(0)
}

// lostConversation is the one whose messages a rollback loses.
const lostConversation = 9

func TestRolledBackDiskBesideAStoppedNode(t *testing.T) {
	t.Parallel()
	for _, x := range []struct {
		name                   string
		lost, later            int  // messages on each side of the fork
		lostTerms, laterTerms  int  // further elections on each side
		trimmed, paused, crash bool // the leader has dropped the fork; the owner leads and is only paused, or is killed
	}{
		{name: "a shorter log in the same term", lost: 5},
		{name: "an equal log in the same term", lost: 5, later: 5},
		{name: "a longer log in the same term", lost: 5, later: 9},
		{name: "a leader in a later term", lost: 5, later: 2, laterTerms: 2},
		{name: "a leader in an earlier term", lost: 5, later: 2, lostTerms: 4},
		{name: "one entry before a crash", lost: 1, laterTerms: 1, crash: true},
		{name: "a snapshot", lost: 5, later: 9, laterTerms: 1, trimmed: true},
		{name: "a paused leader", lost: 5, later: 2, paused: true},
		{name: "a paused leader in a later term", lost: 5, later: 2, lostTerms: 4, paused: true},
	} {
		t.Run(x.name, func(t *testing.T) {
			t.Parallel()
			c := newStepped(t, "a", "b", "c")
			defer c.close()
			owner, rolled, down := c.nodes[0], c.nodes[1], c.nodes[2]
			c.say(1, 3)
			c.pass(20)
			down.stop()
			rollBack := rolled.snapshotDisk()
			for range 1 + x.lostTerms {
				c.restart(owner, rolled)
			}
			if x.paused {
				c.repeat(0, func(g *replica.Group, done func(error)) { g.Transfer(owner.address, done) })
			}
			c.say(lostConversation, x.lost)
			c.pass(40)
			delete(c.sent, parley.ConversationID{lostConversation})
			running := owner.shards[0]
			delete(owner.shards, 0)
			if !x.paused {
				left := owner.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
				running.close()
				if x.crash {
					owner.disk = left
				}
			}

			rollBack()
			for range 1 + x.laterTerms {
				c.restart(rolled, down)
			}
			for range x.later {
				c.say(2, 1)
				if x.trimmed {
					engine.ReplicaOf(c.leader(0).engine).CloseHead()
					c.pass(20)
				}
			}
			if x.paused {
				owner.shards[0] = running
			} else {
				owner.start()
			}
			c.await("the owner to stop", func() bool {
				c.restartSuspects()
				return owner.shards[0].group.Err() != nil
			})
			if err := owner.shards[0].group.Err(); !errors.Is(err, replica.ErrForked) {
				t.Fatalf("the owner of the lost messages has stopped with %v", err)
			}
			owner.stop()
			c.say(2, 1)
			if slices.ContainsFunc(c.leader(0).group.Status().Members, func(m replica.MemberStatus) bool {
				return m.Address == owner.address && m.Reachable
			}) {
				t.Error("it still counts as a voter")
			}
			c.check()
		})
	}
}

// restartSuspects does what a node does after ErrRestart.
func (c *stepped) restartSuspects() {
	for _, s := range c.all() {
		if errors.Is(s.group.Err(), replica.ErrRestart) {
			s.close()
			s.host.open(s.id)
		}
	}
}

func (c *stepped) awaitEqualLogs() {
	c.Helper()
	defer strict.Check(c)
	c.await("all logs to be equal", func() bool {
		c.restartSuspects()
		l := c.leading(0)
		return l != nil && !slices.ContainsFunc(c.all(), func(s *hosted) bool {
			return s.group.Err() != nil || s.group.Status().Holding().Last != l.group.Status().Holding().Last
		})
	})
}

func TestRolledBackDiskElectsNobodyWhileTheEntriesAreWithinReach(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	c := newStepped(t, "a", "b", "c")
	defer c.close()
	owner, rolled, down := c.nodes[0], c.nodes[1], c.nodes[2]
	down.stop()
	rollBack := rolled.snapshotDisk()
	c.restart(owner, rolled)
	c.say(1, 5)
	rollBack()
	owner.shards[0].group.Leave() // it does not campaign, so the others would win
	c.pass(200)
	rolled.start()
	down.start()
	c.pass(200)
	owner.stop()
	owner.start()
	c.awaitEqualLogs()
	c.check()
}

func TestRolledBackDiskBesideAMajorityCatchesUp(t *testing.T) {
	t.Parallel()
	for _, uncommitted := range []int{0, 20} {
		c := newStepped(t, "a", "b", "c")
		rolled := c.nodes[0]
		c.say(1, 1)
		c.drop = func(*host) bool { return true }
		for i := range uncommitted { // where the next leader puts other entries
			e, id := rolled.shards[0].engine, parley.ConversationID{lostConversation}
			command := engine.PlainAppend(e, id, 1, parley.Number(i+1), text(id, i+1))
			c.must(e.Append(&engine.Batch{Commands: []engine.Command{command}, Done: func(*engine.Batch) {}}))
			c.pass(1)
		}
		rollBack := rolled.snapshotDisk()
		c.drop = nil
		c.leader(0)
		rolled.start()
		c.say(1, 5)
		c.awaitEqualLogs()
		rollBack()
		rolled.start()
		c.awaitEqualLogs()
		c.say(1, 1)
		c.check()
		c.close()
	}
}
