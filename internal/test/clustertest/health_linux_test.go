package clustertest

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// hangDisks has the nodes' log writes hang until end is called.
func (c *cluster) hangDisks(t *testing.T, nodes ...*node) (end func()) {
	var tracers server.Group
	for _, n := range nodes {
		p := &server.Process{Name: "strace", Binary: "strace", Args: []string{
			"-f", "-o", "/dev/null", "-e", "trace=pwrite64", "-e", "inject=pwrite64:delay_enter=600000000", "-p", fmt.Sprint(n.PID()),
		}}
		t.Cleanup(p.Kill)
		c.must(p.Launch())
		result, err := p.AwaitLog("attached|not permitted")
		if c.must(err); result != "attached" {
			t.Skip("strace may not attach to a process; set kernel.yama.ptrace_scope to 0")
		}
		tracers = append(tracers, p)
	}
	return func() {
		for _, p := range tracers {
			c.must(p.Signal(syscall.SIGKILL)) // the kernel then lets the writes go on
		}
	}
}

// shownAs keeps an outage until the watch has checked it, ends it, and waits until all is well.
func (c *cluster) shownAs(l *load, cause, alert string, inject func() (end func())) {
	c.t.Helper()
	c.flowing(l, l.rooms)
	before := len(c.watch.sightings())
	end := inject()
	c.await("the health property to be triggered", func() bool { return len(c.watch.sightings()) > before })
	if s := c.watch.sightings()[before]; s.cause != cause || !slices.Contains(s.alerts, alert) {
		c.t.Errorf("the outage is shown as %+v, want the cause %s and the alert %s", s, cause, alert)
	}
	end()
	c.flowing(l, l.rooms)
	c.awaitHealthy()
}

func (c *cluster) followers() []*node {
	leader := c.settle()
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n == leader })
}

func (c *cluster) awaitReason(n *node, path, code string) {
	c.t.Helper()
	c.await(fmt.Sprintf("%s of %s to report %s", path, n.Name, code), func() bool {
		var body strings.Builder
		return server.Request(c.t.Context(), server.Web, "GET", n.URL()+path, "", "", &body) == nil && strings.Contains(body.String(), code)
	})
}

func startWatched(t *testing.T) (*cluster, *load) {
	testenv.LongOnly(t)
	c := newCluster(t)
	c.gentle = true
	c.start(c.addNodes(3, "")...)
	c.settle()
	return c, c.startLoad(1, evenShards(1), c.nodes...)
}

func TestHealthWithoutMajority(t *testing.T) {
	c, l := startWatched(t)
	c.shownAs(l, "no_majority", "ParleyNoLeader", func() func() {
		down := c.followers()
		c.kill(down...)
		return func() { c.start(down...) }
	})
	c.shownAs(l, "no_majority", "ParleyNoLeader", func() func() {
		others := c.followers()
		c.isolated.Store(&partition{node: others[0], pid: others[0].PID()})
		c.must(others[1].Pause())
		return func() {
			c.isolated.Store(nil)
			c.must(others[1].Resume())
		}
	})
}

func TestHealthWithHungDisks(t *testing.T) {
	c, l := startWatched(t)
	stuck := c.followers()[0]
	end := c.hangDisks(t, stuck)
	shown := regexp.MustCompile(`(?s)health +degraded: ` + stuck.Peer + `: stuck.*` + stuck.Peer + ` +follower +yes +yes +\d+ +stuck +unknown`)
	c.await("a degraded status with a stuck voter", func() bool {
		out, err := c.tool("cluster", "status")
		return err == nil && shown.MatchString(out)
	})
	for _, n := range c.nodes {
		c.awaitReason(n, "/healthz", "members_stuck")
	}
	end()
	c.awaitHealthy()

	c.shownAs(l, "voters_stuck", "ParleyShardUnavailable", func() func() { return c.hangDisks(t, c.followers()...) })
	c.shownAs(l, "disk_hangs", "ParleyShardUnavailable", func() func() { return c.hangDisks(t, c.nodes...) })
}

func TestHealthWithFullDisks(t *testing.T) {
	testenv.LongOnly(t)
	testenv.RequireUserNamespaces(t)
	c := newCluster(t)
	disk, err := server.MountDisk(t, 256<<20)
	c.must(err)
	c.gentle = true
	for _, n := range c.addNodes(3, "") {
		n.Args, n.Under = append(n.Args, "--data", filepath.Join(disk.Inside, n.Name)), disk.Enter
	}
	c.start(c.nodes...)
	c.settle()
	l := c.startLoad(1, evenShards(1), c.nodes...)
	c.shownAs(l, "disk_full", "ParleyShardUnavailable", func() func() {
		c.must(disk.Fill(1 << 20))
		for _, n := range c.nodes {
			c.awaitReason(n, "/readyz", "shard_unavailable")
		}
		return func() { c.must(disk.Free()) }
	})
}

// No running node has a replica of the shard that is down, so none has a metric of it.
func TestHealthWithoutReplicas(t *testing.T) {
	testenv.LongOnly(t)
	c, shards := newCluster(t), evenShards(2)
	c.gentle = true
	c.start(c.addNodes(2, "", "--shards", "2", "--replicas", "1")...)
	c.must(c.AwaitShards(t.Context(), len(shards)))
	for _, n := range c.nodes {
		n.healthy.Store(true)
	}
	l, kept := c.startLoad(2, shards, c.nodes...), c.nodeAt(c.plan().Shards[0].Replicas[0])
	victim := c.nodeAt(c.plan().Shards[1].Replicas[0])
	c.shownAs(l, "no_answer", "ParleyNoLeader", func() func() {
		c.must(victim.Pause())
		return func() {
			c.must(kept.Ready()) // it still serves the other shard
			c.must(victim.Resume())
		}
	})
}

// TestReadinessWhenCutOff prints how long a node that is cut off stays ready, which should be about 2 seconds.
func TestReadinessWhenCutOff(t *testing.T) {
	c, l := startWatched(t)
	for _, role := range []string{"leader", "follower"} {
		n := c.settle()
		if role == "follower" {
			n = c.followers()[0]
		}
		n.broken.Store(true)
		began := time.Now()
		c.isolated.Store(&partition{node: n, pid: n.PID()})
		var refusal error
		c.await("the "+role+" to fail /readyz", func() bool {
			for _, other := range c.nodes {
				if other != n {
					c.must(other.Ready())
				}
			}
			refusal = n.Ready()
			return refusal != nil
		})
		t.Logf("the %s fails /readyz after %v", role, time.Since(began).Round(10*time.Millisecond))
		if !strings.Contains(refusal.Error(), "cut off") { // another reason takes at least 4 seconds
			t.Errorf("the first refusal is %v", refusal)
		}
		c.awaitReason(n, "/healthz", "no_leader")
		c.isolated.Store(nil)
		n.broken.Store(false)
		c.flowing(l, l.rooms)
	}
}

// A gateway holds its clients' requests through a restart of all nodes, and does not take it for a fault of its own network.
func TestReadinessWhenNodesStop(t *testing.T) {
	testenv.LongOnly(t)
	c := newUnwatchedCluster(t)
	c.start(c.addNodes(3, "")...)
	c.settle()
	gateway := c.startGateway("")
	for _, n := range c.nodes {
		c.terminate(n)
	}
	var refusal error
	c.await("the gateway to fail /readyz", func() bool {
		refusal = gateway.Ready()
		return refusal != nil
	})
	if !strings.Contains(refusal.Error(), "no link to any leader") {
		t.Errorf("the first refusal is %v", refusal)
	}
}
