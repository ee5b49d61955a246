package clustertest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/test/natstest"
	"github.com/parleychat/parley/internal/test/testenv"
)

// distant is a cluster whose regions connect directly, over links with a delay.
type distant struct {
	*cluster
	roundTrip time.Duration
	cut       atomic.Bool // all links between regions
}

// startIn starts a node in each of some regions.
func (c *distant) startIn(regions string, flags ...string) []*node {
	names := strings.Fields(regions)
	nodes := c.addNodes(len(names), "", flags...)
	c.t.Cleanup(func() { c.cut.Store(false) })
	for i, n := range nodes {
		n.Args = append(n.Args, "--region", names[i])
		n.region = names[i]
		c.launchBehindLink(n)
	}
	return nodes
}

func (c *distant) launchBehindLink(n *node) {
	far, closeLink, err := natstest.Delay(n.listen, c.roundTrip)
	c.must(err)
	c.t.Cleanup(closeLink)
	n.proxy = c.listen(n.Peer, func(conn net.Conn) {
		if !c.fromOtherRegion(conn, n.region) {
			forward(conn, n.listen, func() {})
			return
		}
		forward(conn, far, func() {
			for c.cut.Load() {
				time.Sleep(10 * time.Millisecond)
			}
		})
	})
	c.launch(n.Process)
	n.started = true
	c.regions.Store(n.PID(), n.region)
}

// awaitSpread waits until each shard has a working replica in each of three regions, and its leader in one unless that is "".
func (c *distant) awaitSpread(shards int, leader string) {
	c.t.Helper()
	c.await(fmt.Sprintf("%d shards in three regions, led from %q", shards, leader), func() bool {
		r := c.plan()
		return r != nil && !r.Pending && len(r.Shards) == shards && !slices.ContainsFunc(r.Shards, func(s placement.State) bool {
			regions := map[string]bool{}
			for _, address := range s.Replicas {
				regions[c.nodeAt(address).region] = true
			}
			return len(s.Replicas) != 3 || len(regions) != 3 || len(s.Down) > 0 || (leader != "" && c.nodeAt(s.Replicas[0]).region != leader)
		})
	})
}

func (c *distant) awaitStatus(text string) {
	c.t.Helper()
	c.await("the status to say "+text, func() bool {
		status, _ := c.tool("cluster", "status") // it also prints when it fails
		return strings.Contains(status, text)
	})
}

func TestLayoutOfThreeRegions(t *testing.T) {
	c := &distant{cluster: newCluster(t)}
	c.startIn("eu us ap", "--shards", "4")
	c.awaitSpread(4, "")
	c.awaitStatus("self-repair is on")
	c.awaitStatus("layout: spread over regions")
	c.awaitStatus("health: ok")
}

func TestLayoutIsRefused(t *testing.T) {
	c := &distant{cluster: newCluster(t)}
	founder := slices.MinFunc(c.startIn("eu eu us", "--shards", "2"), func(a, b *node) int { return strings.Compare(a.Peer, b.Peer) })
	founder.started = false
	c.await("the founder to exit", func() bool { return !founder.Running() })
	_, err := founder.AwaitLog("2 in eu, 1 in us")
	c.must(err)
	c.must(founder.Exits(1))

	c.kill(c.nodes...)
	for i, n := range c.nodes { // the directories need not be emptied
		n.region = fmt.Sprint("region", i)
		n.Args = append(n.Args, "--region", n.region)
		c.launchBehindLink(n)
	}
	c.awaitSpread(2, "")
}

// TestLayoutUnderLoad splits a spread cluster, loses the leaders' region, and has self-repair rebuild it.
func TestLayoutUnderLoad(t *testing.T) {
	testenv.LongOnly(t)
	c := &distant{cluster: newCluster(t), roundTrip: 80 * time.Millisecond}
	c.gentle = true
	nodes := c.startIn("eu us ap", "--shards", "2", "--leader-region", "us")
	c.awaitSpread(2, "us")
	c.settleShards()
	l := c.startLoad(4, evenShards(4), nodes[0], nodes[2])
	c.mustTool("cluster", "split", "--into", "4")
	c.awaitSpread(4, "us")
	c.mustTool("cluster", "repair", "--delay", "3s")

	c.kill(nodes[1])
	c.flowing(l, l.rooms)
	for _, spare := range c.startIn("eu us") {
		c.mustTool("cluster", "add", "--spare", spare.Peer)
	}
	c.awaitSpread(4, "us")
	c.mustTool("cluster", "repair", "--delay", "1h")
	c.mustTool("cluster", "rebalance", "--set-leader-region", "ap")
	c.awaitSpread(4, "ap")
	c.launchBehindLink(nodes[1])
	c.flowing(l, l.rooms)
	c.finish(l)
}

func TestLayoutWithTwoHomes(t *testing.T) {
	testenv.SkipSlow(t)
	c := &distant{cluster: newCluster(t)}
	nodes := c.startIn("eu us", "--shards", "2", "--replicas", "1")
	var home *node
	c.await("two shards", func() bool {
		if r := c.plan(); r != nil && !r.Pending && len(r.Shards) == 2 && len(r.Shards[0].Replicas) > 0 {
			home = c.nodeAt(r.Shards[0].Replicas[0])
		}
		return home != nil
	})
	other := nodes[1-slices.Index(nodes, home)]
	moved := c.mustTool("cluster", "move", fmt.Sprint(partitions/2), "--to-region", other.region, "--json")
	for _, n := range nodes {
		c.awaitReason(n, "/readyz", `"ok"`)
	}
	const warning = "different home regions"
	c.awaitStatus(warning)
	c.cut.Store(true)
	for _, n := range nodes {
		c.awaitReason(n, "/readyz", "no leader is reachable for 1 of 2 shards")
	}
	if !strings.Contains(moved, warning) {
		t.Errorf("a warning is missing:\n%s", moved)
	}
}

// TestLayoutLatency is "make bench-regions". With -v it prints the delivery times between each two regions.
func TestLayoutLatency(t *testing.T) {
	testenv.LongOnly(t)
	const duration, meanPause = 25 * time.Second, 50 * time.Millisecond
	c := &distant{cluster: newCluster(t), roundTrip: 80 * time.Millisecond}
	nodes := c.startIn("eu us ap", "--shards", "4", "--leader-region", "eu")
	c.awaitSpread(4, "eu")
	c.settleShards()
	l, shards := &load{}, evenShards(4)
	var names []string
	for i, n := range append(slices.Clone(nodes), nodes[0]) {
		u := c.connect(&user{name: nameIn(shards[i], n.region), address: n.Address, node: n})
		l.users, names = append(l.users, u), append(names, u.name)
	}
	var rooms []parley.ConversationID
	for _, r := range shards {
		rooms = append(rooms, c.signIn(nodes[0].Address, names[0]).createIn(r, names[1:]...))
	}
	for _, u := range l.users {
		c.await(u.name+" to see the rooms", func() bool { return len(u.Conversations()) >= len(rooms) })
	}
	var sending sync.WaitGroup
	began := time.Now()
	for _, u := range l.users {
		sending.Go(func() {
			for ; time.Since(began) < duration; time.Sleep(rand.N(2 * meanPause)) {
				if err := u.send(rooms[rand.IntN(len(rooms))], nil); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	sending.Wait()
	for _, u := range l.users {
		c.await("all acknowledgements", func() bool { return locked(u, func() bool { return len(u.pending) == 0 }) })
	}
	for _, pair := range [][2]int{{0, 3}, {0, 1}, {1, 0}, {1, 2}} {
		c.reportDeliveries(l.users[pair[0]], l.users[pair[1]])
	}
}

func (c *distant) reportDeliveries(from, to *user) {
	var times []time.Duration
	for _, s := range locked(from, func() []*send { return from.sends }) {
		c.await("a delivery", func() bool { return to.has(s.place) })
		times = append(times, locked(to, func() time.Time { return to.arrived[s.place] }).Sub(s.called).Round(time.Millisecond))
	}
	slices.Sort(times)
	c.t.Logf("%s to %s, %d messages: p50 %v, p99 %v", from.node.region, to.node.region, len(times),
		times[len(times)/2], times[len(times)*99/100])
	if times[0] < c.roundTrip {
		c.t.Errorf("a message was delivered in %v, before a second region could have stored it", times[0])
	}
}
