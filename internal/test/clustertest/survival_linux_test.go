package clustertest

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
)

// TestOneFault leaves each fault in place until every working node takes sends for every shard.
// With -v it prints how long that took, which depends on the machine and should be below 10 s.
func TestOneFault(t *testing.T) {
	testenv.LongOnly(t)
	c := newCluster(t)
	c.start(c.addNodes(3, "", "--shards", "4")...)
	c.settleShards()
	l := c.startLoad(4, evenShards(4), c.nodes...)
	n, other := c.nodes[0], c.nodes[1]
	cut := func(only *partition) func() {
		c.isolated.Store(&partition{node: n, pid: n.PID(), only: only})
		return func() { c.isolated.Store(nil) }
	}
	for _, f := range []struct {
		name   string
		serves bool // the node must go on taking sends
		inject func() (end func())
	}{
		{"broken link", true, func() func() { return cut(&partition{node: other, pid: other.PID()}) }},
		{"node killed", false, func() func() { return killLeader.inject(c, n) }},
		{"node paused", false, func() func() { return pauseLeader.inject(c, n) }},
		{"node cut off", false, func() func() { return cut(nil) }},
		{"disk lost", true, func() func() {
			c.restart(n, func() { c.must(os.RemoveAll(n.Data)) })()
			return func() {}
		}},
	} {
		for i, r := range evenShards(4) {
			c.leadShard(r.From, c.nodes[i%3].Peer)
		}
		c.flowing(l, l.rooms)
		n.broken.Store(!f.serves)
		began, end := time.Now(), f.inject()
		t.Logf("%s: all sends are taken after %v", f.name, c.allTaken(l).Sub(began).Round(10*time.Millisecond))
		end()
		n.broken.Store(false)
		c.settleShards()
	}
	c.finish(l)
}

// allTaken sends from each working node to each room, and returns when the last was acknowledged.
func (c *cluster) allTaken(l *load) time.Time {
	began := time.Now()
	users := slices.DeleteFunc(slices.Clone(l.users), func(u *user) bool { return u.node == nil || u.node.broken.Load() })
	for _, u := range users {
		for _, room := range l.rooms {
			c.must(u.send(room, nil))
		}
	}
	last, sentAt := began, time.Now()
	for _, u := range users {
		for _, room := range l.rooms {
			c.await(fmt.Sprintf("a send of %s in partition %d", u.name, partitionOf(room)), func() bool {
				return slices.ContainsFunc(l.acknowledged(began, sentAt), func(s sent) bool { return s.by == u && s.room == room })
			})
		}
	}
	for _, s := range l.acknowledged(began, sentAt) {
		if s.returned.After(last) {
			last = s.returned
		}
	}
	return last
}
