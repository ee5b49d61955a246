package clustertest

import (
	"os/exec"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/compat"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// previousRelease is the only one from which a cluster upgrades while it serves.
func previousRelease() string {
	releases := compat.Releases()
	return releases[len(releases)-1]
}

// TestRollingUpgrade replaces the nodes and then the gateway of the previous release, one at a time and under load.
// The first node is rolled back once.
func TestRollingUpgrade(t *testing.T) {
	testenv.SkipSlow(t)
	c, halves := newCluster(t), evenShards(2)
	released, err := server.Output(exec.Command("../../../scripts/released-server.sh", previousRelease()))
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
	replace := func(n *node, binary string) {
		c.terminate(n)
		n.Binary = binary
		c.start(n)
	}
	old := c.nodes[len(c.nodes)-1]
	serve(c.nodes[0], old)
	replace(c.nodes[0], current)
	serve(c.nodes[0], old)
	replace(c.nodes[0], released)
	serve(c.nodes[0], old)
	for _, n := range c.nodes {
		replace(n, current)
		serve(n, old)
		serve(old, n)
	}
	replace(gateway, current)
	c.Binary = current
	serve(c.nodes[0], c.nodes[1])

	c.check(l)
	c.awaitEvents(events, l)
	c.report(l)
}
