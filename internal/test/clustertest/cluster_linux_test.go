package clustertest

import (
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// patience is how long the test waits for something that must happen.
var patience = testenv.Timeout(90 * time.Second)

// web reuses connections, as clients do.
var web = &http.Client{Timeout: patience}

// partitions is the number that every cluster here has.
const partitions = 16

// cluster is server processes. All connections to their cluster ports pass through proxies.
type cluster struct {
	*server.Cluster
	t        *testing.T
	nodes    []*node
	gateways []*node
	regions  sync.Map     // of the running processes, by ID
	disk     *server.Disk // of the last node; nil without user namespaces
	watch    *watch
	isolated atomic.Pointer[partition]
	pauses   map[string][]time.Duration // by fault
	slowdown time.Duration              // factor of the load's intervals, so that many processes can share two cores
	gentle   bool                       // the load backs off, and is read back only once
	damaged  int                        // files so far
}

// node is a node, whose Peer is the address of its proxy, or a gateway.
type node struct {
	*server.Process
	region          string
	listen          string // the cluster port behind the proxy
	proxy           net.Listener
	started         bool        // and not killed by the test
	healthy, broken atomic.Bool // it passed the last health check; a fault is being injected into it
}

func newCluster(t *testing.T) *cluster {
	c := newUnwatchedCluster(t)
	c.watch = startWatch(t)
	return c
}

// newUnwatchedCluster does not check that outages show in the status and the alerts.
func newUnwatchedCluster(t *testing.T) *cluster {
	c := &cluster{t: t, slowdown: testenv.Size[time.Duration](4, 4, 3), gentle: !testenv.Long(), pauses: make(map[string][]time.Duration)}
	var err error
	c.Cluster, err = server.NewCluster(t.TempDir())
	c.must(err)
	t.Cleanup(func() {
		c.isolated.Store(nil)
		c.Close()
	})
	c.watch = &watch{t: t, runs: make(map[*server.Process]*run)}
	return c
}

// startCluster starts one shard on three nodes.
func startCluster(t *testing.T) *cluster {
	c := newCluster(t)
	c.disk, _ = server.MountDisk(t, testenv.Size(128, 128, 1024)<<20) // TestFaults reports a missing disk
	c.slowdown, c.gentle = 1, false
	c.start(c.addNodes(3, "")...)
	c.settle()
	return c
}

// addNodes returns nodes that are not started yet. Those of the first call found the cluster.
func (c *cluster) addNodes(count int, region string, flags ...string) (added []*node) {
	for _, p := range c.AddNodes(count, "--region", region, "--partitions", fmt.Sprint(partitions), "--disk-reserve", "8MiB",
		"--scrub-every", "5s", "--media-user-files", "100000") {
		n := &node{Process: p, region: region, listen: server.FreeAddress()}
		n.Args = slices.Concat(n.Args, []string{"--cluster-listen", n.listen, "--cluster-advertise", n.Peer}, flags)
		if len(c.nodes) == 2 && c.disk != nil {
			n.Args = append(n.Args, "--data", filepath.Join(c.disk.Inside, n.Name))
			n.Under, n.Data = c.disk.Enter, filepath.Join(c.disk.Outside, n.Name)
		}
		n.Cleanup(c.t)
		c.nodes, added = append(c.nodes, n), append(added, n)
	}
	return added
}

func (c *cluster) startGateway(region string, flags ...string) *node {
	n := &node{Process: c.AddGateway(append([]string{"--region", region}, flags...)...), region: region}
	n.Cleanup(c.t)
	c.gateways = append(c.gateways, n)
	c.start(n)
	return n
}

func (c *cluster) processes() []*node { return slices.Concat(c.nodes, c.gateways) }

func (c *cluster) ready(n *node) bool { return n.Ready() == nil }

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// await fails if a node exits by itself, or if a client has reported a violation.
func (c *cluster) await(what string, done func() bool) {
	c.t.Helper()
	// It asks less often the longer it waits, because asking takes CPU from the servers.
	for began := time.Now(); !done(); time.Sleep(min(25*time.Millisecond+time.Since(began)/20, time.Second)) {
		for _, n := range c.processes() {
			if n.started && !n.Running() {
				c.t.Fatalf("%s exited while waiting for %s", n.Name, what)
			}
		}
		if c.t.Failed() {
			c.t.FailNow()
		}
		if time.Since(began) > patience {
			status, err := c.tool("cluster", "status")
			c.t.Fatalf("timed out waiting for %s; status: %v\n%s", what, err, status)
		}
	}
}

func (c *cluster) start(nodes ...*node) {
	for _, n := range nodes {
		if n.Peer != "" {
			n.proxy = c.listen(n.Peer, func(conn net.Conn) { c.forwardTo(n, conn) })
		}
		c.launch(n.Process)
		n.started = true
		c.regions.Store(n.PID(), n.region)
	}
}

func (c *cluster) kill(nodes ...*node) {
	var all server.Group
	for _, n := range nodes {
		if n.proxy != nil {
			_ = n.proxy.Close() // like the node's own port, it must refuse connections
		}
		c.regions.Delete(n.PID())
		all, n.started = append(all, n.Process), false
		n.healthy.Store(false)
	}
	all.Kill()
}

func (c *cluster) terminate(n *node) {
	c.must(n.Stop())
	c.kill(n)
}

// settle waits until all nodes are ready voters, and returns the leader.
func (c *cluster) settle() *node {
	c.t.Helper()
	var leader *server.Process
	c.await("three ready voters", func() bool {
		var err error
		leader, err = c.Leader(c.t.Context())
		return err == nil
	})
	for _, n := range c.nodes {
		n.healthy.Store(true)
	}
	return c.nodeAt(leader.Peer)
}

// lead makes a node the leader.
func (c *cluster) lead(n *node) {
	c.await(n.Name+" to lead", func() bool {
		if c.settle() != n {
			_ = c.Client.Transfer(c.t.Context(), n.Peer) // the next call of settle shows the result
			return false
		}
		return true
	})
}

// compareDigests has a shard's leader write a checkpoint, and compares the digests of all replicas from there on.
func (c *cluster) compareDigests(s placement.State) {
	defer strict.Check(c.t)
	leader := c.LeaderClient(s.From)
	var index uint64
	c.await("a checkpoint", func() bool {
		return server.Request(c.t.Context(), leader, http.MethodPost, "http://leader/cluster/checkpoint", "", "", &index) == nil
	})
	c.await(fmt.Sprintf("all replicas of shard %d to report a digest at or after entry %d", s.From, index), func() bool {
		digests, count := make(map[uint64]uint64), make(map[uint64]int)
		for _, a := range c.Client.Shard(s.From).Ask(c.t.Context(), s.Replicas) {
			if a.Err != nil {
				return false
			}
			for _, d := range a.Status.Node(a.Address).Digests {
				if other, ok := digests[d.Index]; ok && other != uint64(d.Sum) {
					c.t.Fatalf("at entry %d, %s has the digest %v and another replica %x", d.Index, a.Address, d.Sum, other)
				}
				digests[d.Index] = uint64(d.Sum)
				count[d.Index]++
				if count[d.Index] == len(s.Replicas) && d.Index >= index {
					return true
				}
			}
		}
		return false
	})
}
