package member

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
)

// awaitReplicas waits until exactly the given nodes run a shard and vote in it, and it has a leader.
func (c *cluster) awaitReplicas(r shard.Range, nodes ...*testNode) {
	c.t.Helper()
	testenv.Eventually(c.t, "the replicas of "+r.String()+" run", func() bool {
		s, err := c.client.Shard(r.From).Status(c.ctx())
		return err == nil && s.Range == r && s.Leader != "" && len(s.Nodes) == len(nodes) && !slices.ContainsFunc(nodes, func(n *testNode) bool {
			seen, own := s.Node(n.Address()), n.Host.Status(r.From)
			return seen == nil || own.Range != r || own.Leader == "" || !seen.Reachable ||
				(seen.Role != peer.RoleLeader && seen.Role != peer.RoleFollower)
		})
	})
}

func (n *testNode) files(t *testing.T) (names []string) {
	check(t, filepath.WalkDir(n.opts.Data, func(path string, d os.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			names = append(names, path[len(n.opts.Data)+1:])
		}
		return nil // files vanish meanwhile
	}))
	return names
}

var lower, upper = shard.Range{To: 1}, shard.Range{From: 1, To: 2}

// startSplit starts nodes of which the first three keep two shards.
func startSplit(t *testing.T, size int) *cluster {
	c := newCluster(t, size, nil)
	for _, n := range c.nodes {
		n.opts.Replicas, n.opts.Zone, n.opts.Region = 3, "zone of "+n.opts.Listen, "here"
	}
	c.start(c.nodes...)
	c.send(3, 100)
	c.settle(c.nodes[:3]...)
	check(t, c.client.Shard(0).Split(c.ctx(), 1))
	c.awaitReplicas(lower, c.nodes[:3]...)
	c.awaitReplicas(upper, c.nodes[:3]...)
	return c
}

func TestMoveEverythingToASpare(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startSplit(t, 4)
		from, to := c.nodes[0], c.nodes[3]
		check(t, c.client.Shard(0).Split(c.ctx(), 1))
		self := c.client.Ask(c.ctx(), c.peers[3:])[0].Status.Node(to.Address())
		if self.State != peer.StateSpare || self.Zone != to.opts.Zone || len(self.Shards) != 0 {
			t.Errorf("the spare's status: %+v", self)
		}
		lone := newClient(c.peers[3:], nil) // it knows only the spare
		defer lone.Close()
		conn, err := lone.DialLeader(c.ctx(), 1)
		check(t, err)
		check(t, conn.Close())
		if s, err := lone.Shard(1).Status(c.ctx()); err != nil || s.Range != upper {
			t.Errorf("the status through the spare: %+v, %v", s, err)
		}
		if l, ok := lone.Shard(1).Leader(); !slices.Equal(lone.Map(), shard.Map{lower, upper}) || (ok && l.Region != "here") {
			t.Errorf("map %v, leader %+v", lone.Map(), l)
		}

		for _, r := range []shard.Range{lower, upper} {
			check(t, c.client.Shard(r.From).Invite(c.ctx(), to.Address(), 1<<20))
			c.awaitReplicas(r, c.nodes...)
			check(t, c.client.Shard(r.From).Remove(c.ctx(), from.Address()))
			c.awaitReplicas(r, c.nodes[1:]...)
		}
		testenv.Eventually(t, "the replicas are deleted", func() bool { return len(from.Members()) == 0 })
		if left := from.files(t); !slices.Equal(left, []string{storeLockFile, markerFile, lockFile}) {
			t.Errorf("files left: %v", left)
		}
		select {
		case err := <-from.Failed():
			t.Fatal(err)
		default:
		}
		e := to.Member(c.owner()).Store().Engine()
		for m, err := range e.Read(t.Context(), c.owner(), conversation, parley.SeqRange{From: 1, To: 4}) {
			check(t, err)
			if len(c.sent) == 0 || !bytes.Equal(engine.PlainBody(m), c.sent[0]) {
				t.Fatal("the moved replica has another message")
			}
			c.sent = c.sent[1:]
		}
		if len(c.sent) > 0 {
			t.Errorf("the moved replica lacks %d messages", len(c.sent))
		}

		c.stop(from)
		c.start(from)
		check(t, c.client.Shard(0).Invite(c.ctx(), from.Address(), 0))
		c.awaitReplicas(lower, c.nodes...)
	})
}

func (c *cluster) owner() shard.ID { return shard.Partition(parley.DefaultTenant, conversation, 2) }

func TestWipedNodeRejoinsAllShards(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startSplit(t, 3)
		n := c.nodes[1]
		c.stop(n)
		check(t, os.RemoveAll(n.opts.Data))
		c.start(n)
		c.awaitReplicas(lower, c.nodes...)
		c.awaitReplicas(upper, c.nodes...)

		// Crashes in the middle of deleting both replicas.
		c.stop(n)
		check(t, errors.Join(os.WriteFile(filepath.Join(n.opts.Data, deletingFile), nil, 0o600),
			os.RemoveAll(filepath.Join(n.opts.Data, "segments")),
			os.Rename(filepath.Join(n.opts.Data, catalogueDir), filepath.Join(n.opts.Data, "splitting.old")), // and a discarded child
			os.Rename(Dir(n.opts.Data, 1), Dir(n.opts.Data, 1)+deletedSuffix)))
		d, err := lockData(n.opts.Data)
		check(t, err)
		check(t, d.close())
		if left := n.files(t); !slices.Equal(left, []string{storeLockFile, markerFile, lockFile}) {
			t.Errorf("files left: %v", left)
		}
	})
}

func TestNodeMissesASplit(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		for _, snapshot := range []bool{false, true} {
			c := startCluster(t, 3)
			n := c.except(c.leader())[0]
			id := n.self().ID
			c.stop(n)
			check(t, c.client.Shard(0).Split(c.ctx(), 1))
			if snapshot {
				check(t, os.RemoveAll(filepath.Join(n.opts.Data, catalogueDir)))
			}
			c.start(n)
			c.awaitReplicas(lower, c.nodes...)
			c.awaitReplicas(upper, c.nodes...)
			if own := n.Host.Status(1).Node(n.Address()); own.ID != id {
				t.Errorf("snapshot %v: the child's member is %v, and the parent's %v", snapshot, own.ID, id)
			}
		}
	})
}

// Only one node has the child: the other that made it is wiped, and the third skips the split.
func TestMissedSplitAndWipedNode(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startCluster(t, 3)
		last := c.leader()
		others := c.except(last)
		id := others[0].self().ID
		c.stop(others[0])
		check(t, c.client.Shard(0).Split(c.ctx(), 1))
		testenv.Eventually(t, "both other nodes have the child", func() bool {
			return !slices.ContainsFunc(c.except(others[0]), func(n *testNode) bool { return n.Member(1).Group() == nil })
		})
		c.stop(others[1])
		check(t, errors.Join(os.RemoveAll(filepath.Join(others[0].opts.Data, catalogueDir)), os.RemoveAll(others[1].opts.Data)))
		testenv.Eventually(t, "the last node has no leader", func() bool {
			return last.Host.Status(0).Leader == "" && last.Host.Status(1).Leader == ""
		})
		c.start(others...)
		c.awaitReplicas(lower, c.nodes...)
		c.awaitReplicas(upper, c.nodes...)
		if own := others[0].Host.Status(1).Node(others[0].Address()); own.ID != id {
			t.Errorf("the child's member is %v, and the parent's %v", own.ID, id)
		}
	})
}

func TestFailedReplicaStopsAlone(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startSplit(t, 3)
		n := c.nodes[2]
		c.stop(n)
		open := n.opts.Open
		n.opts.Open = func(id shard.ID, dir string) (Store, error) {
			if id == shard.Meta {
				return nil, errors.New("unusable")
			}
			return open(id, dir)
		}
		c.start(n)
		n.awaitDetail(t, peer.StateStopped, "unusable")
		c.awaitReplicas(upper, c.nodes...)
		check(t, c.client.Shard(0).Remove(c.ctx(), n.Address()))
		n.awaitDetail(t, peer.StateSpare, "")
		select {
		case err := <-n.Failed():
			t.Fatal(err)
		default:
		}
	})
}

// Joining would give the child a second member on this node once the parent applies the split.
func TestParentCoversItsChild(t *testing.T) {
	h := &Host{members: map[shard.ID]*Member{}}
	h.add(&Member{id: 4})
	h.members[4].bound.Store(8)
	for id, want := range map[shard.ID]bool{0: false, 4: true, 6: true, 8: false} {
		if h.covers(id) != want {
			t.Errorf("a replica of 4-7 covers shard %d: %v", id, !want)
		}
	}
}
