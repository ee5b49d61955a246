package clustertest

import (
	"os/exec"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/compat"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// TestRollingUpgrade replaces the nodes and then the gateway of each release, one at a time and under load.
// The short form upgrades only the newest release.
func TestRollingUpgrade(t *testing.T) {
	testenv.SkipSlow(t)
	releases := compat.Releases()[1:] // 0.1.0 has no clusters
	if !testenv.Long() {
		releases = releases[len(releases)-1:]
	}
	for _, release := range releases {
		t.Run(release, func(t *testing.T) { upgradeFrom(t, release) })
	}
}

func upgradeFrom(t *testing.T, release string) {
	c, halves := newCluster(t), evenShards(2)
	released, err := server.Output(exec.Command("../../../scripts/released-server.sh", release))
	c.must(err)
	current, err := server.Binary()
	c.must(err)

	c.Binary = released
	c.start(c.addNodes(3, "", "--shards", "2", "--events")...)
	c.await("two shards", func() bool { return len(c.settleShards()) == len(halves) })
	gateway := c.startGateway("")
	c.settleShards()
	events := c.backend(gateway.Address).follow("now")
	l := c.startLoad(4, halves, c.processes()...)

	// serve has two nodes lead one shard each. Every operation that spans shards then passes between them.
	serve := func(first, second *node) {
		c.settleShards()
		c.leadShard(halves[0].From, first.Peer)
		c.leadShard(halves[1].From, second.Peer)
		c.flowing(l, l.rooms)
		time.Sleep(testenv.Size(0, 0, 3*time.Second)) // more load, not synchronisation
	}
	upgrade := func(n *node) {
		c.terminate(n)
		n.Binary = current
		c.start(n)
	}
	old := c.nodes[len(c.nodes)-1]
	serve(c.nodes[0], old)
	for _, n := range c.nodes {
		upgrade(n)
		serve(n, old)
		serve(old, n)
		c.await("a majority of clocks", func() bool { // by now the node would report that it has none
			none, err := n.Metric("parley_clock_no_majority")
			return err == nil && none == 0
		})
	}
	upgrade(gateway)
	c.Binary = current
	serve(c.nodes[0], c.nodes[1])

	c.check(l)
	c.awaitEvents(events, l)
	c.report(l)
}
