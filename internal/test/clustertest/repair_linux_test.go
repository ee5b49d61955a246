package clustertest

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/test/testenv"
)

// TestSelfRepair destroys two of five nodes under load, one after the other, and gives no command.
// The first is the controller.
func TestSelfRepair(t *testing.T) {
	c, l := startRepairing(t, 5)
	var destroyed []*node
	for i := range 2 {
		n := c.nodeAt(c.settleCopies(destroyed...)[0].Replicas[i])
		c.lose(n)
		c.must(os.RemoveAll(n.Data))
		destroyed = append(destroyed, n)
		c.awaitCopies(l, destroyed...)
	}
	c.mustTool("cluster", "repair", "pause")
	for _, n := range destroyed { // new machines get their addresses, for the users who connect there
		c.start(n)
		n.broken.Store(false)
	}
	c.finish(l)
}

// TestSelfRepairAndReturn lets a node return after its replicas were rebuilt.
func TestSelfRepairAndReturn(t *testing.T) {
	c, l := startRepairing(t, 4)
	away := c.nodes[3]
	c.lose(away)
	c.awaitCopies(l, away)
	c.start(away)
	_, err := away.AwaitLog("deleting the replica after its removal")
	c.must(err)
	c.await("the node to hold and lead shards again", func() bool {
		r := c.plan()
		return r != nil && len(r.Repair.Jobs) == 0 && holds(r, away) == 3 && leadsItsShare(r, away)
	})
	c.mustTool("cluster", "repair", "pause")
	away.broken.Store(false)
	c.finish(l)
}

// startRepairing starts a cluster of four shards with a short delay, and a load.
func startRepairing(t *testing.T, nodes int) (*cluster, *load) {
	testenv.LongOnly(t)
	const shards = 4
	c := newCluster(t)
	c.gentle = true
	c.start(c.addNodes(nodes, "", "--shards", fmt.Sprint(shards))...)
	c.settleShards()
	if out := c.mustTool("cluster", "repair", "--delay", "5s"); !strings.Contains(out, "self-repair is on") {
		t.Fatal("a new cluster says:", out)
	}
	l := c.startLoad(shards, evenShards(shards), c.nodes...)
	c.flowing(l, l.rooms)
	return c, l
}

func (c *cluster) lose(n *node) {
	n.broken.Store(true)
	c.kill(n)
}

func holds(r *placement.Report, n *node) int {
	return len(slices.DeleteFunc(slices.Clone(r.Shards), func(s placement.State) bool { return !slices.Contains(s.Replicas, n.Peer) }))
}

// leadsItsShare reports whether a node leads a shard, or holds none that it could take from a node that leads two.
// The leader of shard 0 never moves.
func leadsItsShare(r *placement.Report, n *node) bool {
	leads := make(map[string]int)
	for _, s := range r.Shards {
		if len(s.Replicas) == 0 {
			return false
		}
		leads[s.Replicas[0]]++
	}
	return leads[n.Peer] > 0 || !slices.ContainsFunc(r.Shards[1:], func(s placement.State) bool {
		return slices.Contains(s.Replicas, n.Peer) && leads[s.Replicas[0]] > 1
	})
}

// settleCopies waits until every shard has three working voters, none of them on some nodes.
func (c *cluster) settleCopies(without ...*node) []placement.State {
	var r *placement.Report
	for left := math.MaxInt; left > 0; {
		c.await("one more shard to have three copies", func() bool {
			r = c.plan()
			if r == nil {
				return false
			}
			lacking := len(slices.DeleteFunc(slices.Clone(r.Shards), func(s placement.State) bool {
				return len(s.Replicas) == 3 && len(s.Down)+len(s.Joining) == 0 &&
					!slices.ContainsFunc(without, func(n *node) bool { return slices.Contains(s.Replicas, n.Peer) })
			}))
			fewer := lacking < left
			left = min(left, lacking)
			return fewer
		})
	}
	return r.Shards
}

// awaitCopies also checks that the copies are equal, and that the cluster serves.
func (c *cluster) awaitCopies(l *load, lost ...*node) {
	began := time.Now()
	shards := c.settleCopies(lost...)
	c.t.Logf("without %s, every shard has three copies after %v", lost[len(lost)-1].Name, time.Since(began).Round(100*time.Millisecond))
	for _, s := range shards {
		c.compareDigests(s)
	}
	c.flowing(l, l.rooms)
}
