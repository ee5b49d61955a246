package clustertest

import (
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
)

// fault is one kind of fault. inject gets the leader, unless victim chooses another node, and
// returns the function that ends the fault.
type fault struct {
	name   string
	count  int // in a search
	victim func(c *cluster) *node
	inject func(c *cluster, n *node) (end func())
}

var (
	killLeader = fault{"leader killed", 50, nil, func(c *cluster, n *node) func() { return c.restart(n, func() {}) }}

	stopLeader = fault{"leader stopped with SIGTERM", 10, nil, func(c *cluster, n *node) func() {
		c.terminate(n)
		return func() { c.start(n) }
	}}

	pauseLeader = fault{"leader paused", 20, nil, func(c *cluster, n *node) func() {
		c.must(n.Pause())
		return func() { c.must(n.Resume()) }
	}}

	isolateLeader = fault{"leader partitioned", 20, nil, func(c *cluster, n *node) func() {
		c.isolated.Store(&partition{node: n, pid: n.PID()})
		return func() {
			if status, err := c.Client.Status(c.t.Context()); err != nil || status.Leader == n.Peer {
				c.t.Errorf("the partition did not depose %s: %+v, %v", n.Name, status, err)
			}
			c.isolated.Store(nil)
		}
	}}

	killAll = fault{"all nodes killed", 10, nil, func(c *cluster, _ *node) func() {
		c.kill(c.nodes...)
		c.start(c.nodes...)
		return func() {}
	}}

	wipeDisk = fault{"disk wiped", 5, anyNode, func(c *cluster, n *node) func() {
		return c.restart(n, func() { c.must(os.RemoveAll(n.Data)) })
	}}

	fillDisk = fault{"leader's disk full", 5, func(c *cluster) *node {
		c.lead(c.nodes[2])
		return c.nodes[2]
	}, func(c *cluster, n *node) func() {
		c.await("a node with a full disk to hand over", func() bool {
			c.must(c.disk.Fill(0)) // again, because the node deletes files
			status, err := c.Client.Status(c.t.Context())
			return err == nil && status.Leader == status.Self && status.Leader != n.Peer
		})
		return func() { c.must(c.disk.Free()) }
	}}

	// Damage can stay unnoticed for a while, so it is always on the same node.
	flipBit = fault{"bit flipped", 10, firstNode, func(c *cluster, n *node) func() { return c.restart(n, func() { c.damage(n, false) }) }}

	truncateFile = fault{"file truncated", 10, firstNode, func(c *cluster, n *node) func() {
		return c.restart(n, func() { c.damage(n, true) })
	}}
)

func anyNode(c *cluster) *node   { return c.nodes[rand.IntN(len(c.nodes))] }
func firstNode(c *cluster) *node { return c.nodes[0] }

// restart kills a node, and returns a function that changes its disk and starts it.
func (c *cluster) restart(n *node, change func()) func() {
	c.kill(n)
	return func() {
		change()
		c.start(n)
	}
}

// run injects a fault until the other nodes serve again, ends it, and waits for full recovery.
// It records the longest pause in acknowledgements for the users of the other nodes.
func (c *cluster) run(l *load, f fault) {
	n := c.settle()
	if f.victim != nil {
		n = f.victim(c)
	}
	c.progress(l)
	l.pause(nil)
	c.t.Logf("%s %s: %s", time.Now().Format("15:04:05.000"), f.name, n.Name)
	n.broken.Store(true)
	end := f.inject(c, n)
	c.progress(l)
	end()
	n.broken.Store(false)
	c.settle()
	c.progress(l)
	c.pauses[f.name] = append(c.pauses[f.name], l.pause(n).Round(time.Millisecond))
}

func (c *cluster) finish(l *load) {
	c.check(l)
	c.report(l)
	for _, name := range slices.Sorted(maps.Keys(c.pauses)) {
		pauses := slices.Sorted(slices.Values(c.pauses[name]))
		c.t.Logf("%s, %d times: pause in acknowledgements: median %v, longest %v",
			name, len(pauses), pauses[len(pauses)/2], pauses[len(pauses)-1])
	}
}

// TestFaults injects each fault once, in the long form in random order, and in a search many times.
// With -v it prints the pauses in acknowledgements, which depend on the machine.
func TestFaults(t *testing.T) {
	testenv.SkipSlow(t)
	c := startCluster(t)
	l := c.startLoad(testenv.Size(3, 3, 12), evenShards(1), c.nodes...)
	var plan []fault
	for _, f := range []fault{killLeader, pauseLeader, isolateLeader, killAll, wipeDisk, fillDisk, flipBit, truncateFile, stopLeader} {
		if f.name == fillDisk.name && c.disk == nil {
			t.Run("full disk", func(t *testing.T) { t.Skip("cannot mount a file system in a user namespace") })
			continue
		}
		plan = append(plan, slices.Repeat([]fault{f}, testenv.Depth(1, 1, f.count))...)
	}
	if testenv.Long() {
		rand.Shuffle(len(plan), func(i, j int) { plan[i], plan[j] = plan[j], plan[i] })
	}
	for _, n := range c.nodes {
		plan = append(plan, fault{"rolling restart", 1, func(*cluster) *node { return n }, stopLeader.inject})
	}
	for _, f := range plan {
		c.run(l, f)
	}
	c.finish(l)
}

// TestAvailability kills or gracefully restarts one node every minute, for the time in
// PARLEY_AVAILABILITY. Every second victim is the leader.
func TestAvailability(t *testing.T) {
	setting := os.Getenv("PARLEY_AVAILABILITY")
	if setting == "" {
		t.Skip("a benchmark; run make cluster-availability")
	}
	duration, err := time.ParseDuration(setting)
	if err != nil || duration < time.Minute {
		t.Fatalf("PARLEY_AVAILABILITY is %q, but must be a duration of at least 1m", setting)
	}
	c := startCluster(t)
	l := c.startLoad(30, evenShards(1), c.nodes...)
	faults := []fault{
		killLeader,
		{"any node killed", 1, anyNode, killLeader.inject},
		stopLeader,
		{"any node stopped with SIGTERM", 1, anyNode, stopLeader.inject},
	}
	minutes := time.Tick(time.Minute)
	for i := range int(duration / time.Minute) {
		c.run(l, faults[i%len(faults)])
		<-minutes
	}
	c.finish(l)
}
