package member

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/test/testenv"
)

func glob(t *testing.T, n *testNode, pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(n.opts.Data, pattern))
	check(t, err)
	return paths
}

func flip(t *testing.T, path string, at func(size int) int) {
	b, err := os.ReadFile(path)
	check(t, err)
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	check(t, err)
	defer f.Close()
	i := at(len(b))
	_, err = f.WriteAt([]byte{b[i] ^ 1}, int64(i))
	check(t, err)
}

// outrunLog makes more checkpoints than the log is kept for.
func (c *cluster) outrunLog() {
	for range 6 {
		before := c.leader().self().Digests
		c.send(2, 10<<10)
		check(c.t, c.leader().Store().Engine().Checkpoint(c.ctx()))
		testenv.Eventually(c.t, "the checkpoint is reported", func() bool {
			now := c.leader().self().Digests
			return now[len(now)-1] != before[len(before)-1]
		})
	}
}

func TestCatchUpFromSnapshot(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startCluster(t, 3)
		leader := c.leader()
		n := c.except(leader)[0]
		id := n.self().ID
		c.stop(n)
		c.outrunLog()
		c.start(n)
		c.settle(c.nodes...)
		if self := n.self(); self.ID != id || self.Snapshot == nil || self.Snapshot.Done != self.Snapshot.Total {
			t.Errorf("after the snapshot: %+v, %+v", self, self.Snapshot)
		}
		testenv.Eventually(t, "the snapshot is deleted", func() bool { return len(glob(t, leader, outgoingDir+"/*")) == 0 })
	})
}

func TestInterruptedSnapshot(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		leader := c.nodes[0]
		leader.opts.SnapshotRate = 64 << 10
		c.start(leader)
		c.send(15, 40<<10)
		address := network.Address()
		n := c.add(address, []string{address, leader.Address()})
		check(t, c.client.Invite(c.ctx(), address))
		c.start(n)
		testenv.Eventually(t, "a part has arrived", func() bool {
			s, err := c.client.Status(c.ctx())
			if err != nil {
				return false
			}
			self := s.Node(address)
			return self != nil && self.State == peer.StateSnapshot && self.Snapshot != nil && self.Snapshot.Done > 16<<10
		})
		c.stop(leader, n)
		leader.opts.SnapshotRate = 0
		c.start(leader, n)
		c.settle(c.nodes...)
		if p := n.self().Snapshot; p.Total-p.Fetched < 16<<10 {
			t.Errorf("it did not resume: %+v", p)
		}
	})
}

func TestDamagedStore(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startCluster(t, 3)
		c.send(5, 40<<10)
		check(t, c.leader().Store().Engine().Checkpoint(c.ctx()))
		for _, n := range c.nodes { // a checkpoint does not wait for the followers
			testenv.Eventually(t, n.Address()+" has flushed", func() bool { return n.Store().Engine().Stats().Segments > 0 })
		}
		reused := false
		for name, damage := range map[string]func(n *testNode){
			"no catalogue": func(n *testNode) { check(t, os.RemoveAll(filepath.Join(n.opts.Data, catalogueDir))) },
			"manifest": func(n *testNode) {
				for _, path := range glob(t, n, "catalogue/MANIFEST*") {
					flip(t, path, func(int) int { return 10 })
				}
			},
			"no tables": func(n *testNode) {
				for _, path := range append(glob(t, n, "catalogue/*.sst"), glob(t, n, "catalogue/*.log")...) {
					check(t, os.Remove(path))
				}
			},
			"options": func(n *testNode) {
				for _, path := range glob(t, n, "catalogue/OPTIONS*") {
					check(t, os.WriteFile(path, []byte("[Options]\n  comparer=other\n"), 0o600))
				}
			},
			"truncated tables": func(n *testNode) {
				c.start(n) // Pebble writes a table when it opens
				c.settle(c.nodes...)
				c.stop(n)
				for _, path := range glob(t, n, "catalogue/*.sst") {
					check(t, os.Truncate(path, size(t, path)/2))
				}
			},
			"segment, and a wrong part of a snapshot": func(n *testNode) {
				path := glob(t, n, "segments/*.seg")[0]
				flip(t, path, func(size int) int { return size - 10 })
				part := strings.Replace(path, "segments", replica.Incoming+"/segments", 1) + partSuffix
				check(t, os.MkdirAll(filepath.Dir(part), 0o700))
				check(t, os.WriteFile(part, []byte("wrong"), 0o600))
			},
		} {
			t.Log(name)
			c.settle(c.nodes...)
			n := c.except(c.leader())[0]
			id := n.self().ID
			c.stop(n)
			damage(n)
			c.send(1, 100)
			c.start(n)
			c.settle(c.nodes...)
			self := n.self()
			if self.ID != id || self.Snapshot == nil {
				t.Fatalf("%s: ID %v after %v, snapshot %+v", name, self.ID, id, self.Snapshot)
			}
			// A store whose only segment is damaged may have no file in common with the leader's.
			reused = reused || self.Snapshot.Fetched < self.Snapshot.Total
		}
		if !reused {
			t.Error("no repair kept an intact file")
		}
	})
}

func TestSnapshotWithoutLeader(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startCluster(t, 2)
		c.send(3, 100)
		n := c.nodes[1]
		c.stop(n)
		check(t, os.RemoveAll(filepath.Join(n.opts.Data, catalogueDir)))
		testenv.Eventually(t, "the other node has no leader", func() bool { return c.nodes[0].Status().Leader == "" })
		c.start(n)
		c.send(1, 100)
		c.settle(c.nodes...)
	})
}

// The leader fails during a transfer, and the only other member that runs is even further behind.
func TestOlderSnapshotIsRefused(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := newCluster(t, 5, nil)
		for _, n := range c.nodes {
			n.opts.SnapshotRate = 16 << 10
		}
		c.start(c.nodes...)
		c.settle(c.nodes...)
		followers := c.except(c.leader())
		stale, behind := followers[0], followers[1]
		majority := append([]*testNode{c.leader()}, followers[2:]...)
		c.stop(stale)
		c.outrunLog()
		had := len(c.leader().messages())
		testenv.Eventually(t, "the member is in step", func() bool { return len(behind.messages()) == had })
		c.stop(behind)
		c.outrunLog()

		c.start(behind)
		behind.awaitDetail(t, peer.StateSnapshot, "fetching")
		c.stop(majority...)
		c.start(stale)
		testenv.Eventually(t, "the member has opened a store", func() bool { return behind.Store() != nil })
		testenv.Eventually(t, "it has all its messages", func() bool { return len(behind.messages()) >= had })
		behind.awaitLog(t, errOldSnapshot.Error())

		for _, n := range majority {
			n.opts.SnapshotRate = 0
		}
		c.start(majority...)
		c.send(1, 100)
		c.settle(c.nodes...)
	})
}

// The new node's request makes the leader find the damage. It hands over, and repairs itself.
func TestDamageIsRepairedAndNotCopied(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startCluster(t, 3)
		c.send(5, 40<<10)
		damaged := c.leader()
		check(t, damaged.Store().Engine().Checkpoint(c.ctx()))
		paths := glob(t, damaged, "segments/*.seg")
		largest := slices.MaxFunc(paths, func(a, b string) int { return cmp.Compare(size(t, a), size(t, b)) })
		flip(t, largest, func(size int) int { return size / 2 })
		address := network.Address()
		added := c.add(address, append([]string{address}, c.peers...))
		check(t, c.client.Invite(c.ctx(), address))
		c.start(added)
		damaged.awaitLog(t, "will be replaced by a snapshot")
		c.settle(c.nodes...)
		if log := added.log.String(); strings.Contains(log, "will be replaced") {
			t.Error("the new node got the damaged file")
		}
	})
}

func size(t *testing.T, path string) int64 {
	info, err := os.Stat(path)
	check(t, err)
	return info.Size()
}
