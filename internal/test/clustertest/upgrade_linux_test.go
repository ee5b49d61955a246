package clustertest

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/cluster/shard"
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

// heldGroup is a group with a message, which the backend tries to put on hold.
type heldGroup struct {
	backend caller
	message place
}

func (c *cluster) newHeldGroup(address string, r shard.Range) *heldGroup {
	ann, _ := c.signIn(address, "hold-ann"), c.signIn(address, "hold-bob")
	key := c.mustTool("key", "create", "counsel", "--scope", "holds,messages")
	return &heldGroup{caller{c, address, key}, ann.say(ann.createIn(r, "hold-bob"), "kept")}
}

// answer repeats a request about the group until it gets a final answer, and returns the error.
func (g *heldGroup) answer(address, method, path string) (err error) {
	g.backend.address = address
	g.backend.c.await(method+" "+path, func() bool {
		err = g.backend.call(g.backend.c.t.Context(), fmt.Sprintf("%s /admin/conversations/%v%s", method, g.message.room, path), "", nil)
		return err == nil || isFinal(err)
	})
	return err
}

func isCode(err error, code parley.Code) bool {
	return err != nil && strings.Contains(err.Error(), fmt.Sprintf(`"name":%q`, code))
}

func (g *heldGroup) wantRefused(address string) {
	if err := g.answer(address, "PUT", "/hold"); !isCode(err, parley.Unsupported) {
		g.backend.c.t.Errorf("a hold while a node does not know it: %v, want unsupported", err)
	}
}

func (g *heldGroup) wantEnforced(address string) {
	c := g.backend.c
	c.await("the hold", func() bool { return g.answer(address, "PUT", "/hold") == nil })
	if err := g.answer(address, "DELETE", fmt.Sprint("/messages/", g.message.seq)); !isCode(err, parley.Held) {
		c.t.Errorf("a deletion under the hold: %v, want held", err)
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
	var hold *heldGroup
	for _, n := range c.nodes {
		upgrade(n)
		if hold == nil { // only an upgraded leader and command know the scope
			c.settleShards()
			c.leadShard(halves[0].From, n.Peer)
			c.Binary = current
			hold = c.newHeldGroup(n.Address, halves[0])
			c.Binary = released
		}
		serve(n, old)
		if n != old {
			hold.wantRefused(n.Address)
		}
		serve(old, n)
		c.await("a majority of clocks", func() bool { // by now the node would report that it has none
			none, err := n.Metric("parley_clock_no_majority")
			return err == nil && none == 0
		})
	}
	upgrade(gateway)
	c.Binary = current
	serve(c.nodes[0], c.nodes[1])

	hold.wantEnforced(gateway.Address)
	c.check(l)
	c.awaitEvents(events, l)
	c.report(l)
}
