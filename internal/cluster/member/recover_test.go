package member

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
)

// flakyRecovery fails its first Prepare, which is between the steps of a recovery.
type flakyRecovery struct {
	Recovery
	calls atomic.Int32
}

func (r *flakyRecovery) Prepare(*engine.Engine, *peer.Refound) (Beginning, error) {
	if r.calls.Add(1) == 1 {
		return Beginning{}, errors.New("interrupted")
	}
	return Beginning{}, nil
}

// awaitHeld fails if a node that has just started runs its replica, or deletes it.
func (c *cluster) awaitHeld(nodes ...*testNode) {
	c.t.Helper()
	for _, n := range nodes {
		testenv.Eventually(c.t, n.Address()+" holds its replica", func() bool {
			if log := n.log.String(); n.Store() != nil || strings.Contains(log, "discarding the replica") {
				c.t.Fatalf("%s has opened or discarded a fenced replica", n.Address())
			}
			return n.heldOf(shard.Meta) != nil
		})
	}
}

func TestRecoverFromOneSurvivor(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startCluster(t, 3)
		survivor, lost := c.nodes[0], c.nodes[1:]
		survivor.opts.Recovery = &flakyRecovery{}
		c.send(5, 100)
		c.settle(c.nodes...)
		before, oldID := survivor.Store().Engine().Incarnation(), survivor.self().ID
		c.stop(survivor)
		c.send(3, 100)
		c.stop(lost...)
		c.sent = c.sent[:5]

		order := func(o peer.Order) error {
			_, err := c.client.Order(c.ctx(), survivor.Address(), o)
			return err
		}
		refound := &peer.Refound{Fence: peer.Fence{Range: shard.Range{To: 2}, Term: 1 << 20}, Former: c.peers, Incarnation: before + 1}
		c.start(survivor)
		check(t, order(peer.Order{Fences: []peer.Fence{refound.Fence}}))
		if err := order(peer.Order{Refound: refound}); err == nil || !strings.Contains(err.Error(), "interrupted") {
			t.Fatalf("got %v, want the error of Prepare", err)
		}

		// The node is killed in the next step, and the old majority returns before the command is repeated.
		c.stop(survivor)
		check(t, os.RemoveAll(filepath.Join(survivor.opts.Data, replica.Dir)))
		for _, n := range c.nodes {
			c.start(n)
			c.awaitHeld(n)
		}
		c.stop(lost...)
		stale := *refound
		stale.Term--
		if err := order(peer.Order{Refound: &stale}); err == nil {
			t.Fatal("the order of an earlier recovery was carried out")
		}
		check(t, order(peer.Order{Refound: refound}))
		c.send(2, 100)

		c.start(lost...)
		c.settle(c.nodes...)
		for _, n := range c.nodes {
			e := n.Store().Engine()
			first, err := engine.FoundingIncarnation(e)
			check(t, err)
			if e.Incarnation() != refound.Incarnation || first != before || n.self().ID == oldID {
				t.Errorf("%s has the incarnation %x, the founding one %x and the ID %v", n.Address(), e.Incarnation(), first, n.self().ID)
			}
		}
	})
}

// moveTo changes the address of a stopped node.
func (n *testNode) moveTo(address string, peers []string) {
	n.opts.Previous, n.opts.Listen, n.opts.Advertise, n.opts.Peers = n.opts.Listen, address, address, peers
}

func TestNewAddress(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startCluster(t, 3)
		c.send(3, 100)
		c.settle(c.nodes...)
		var ids []replica.ID
		var announced atomic.Int32
		for _, n := range c.nodes {
			ids = append(ids, n.self().ID)
			n.opts.Moved = func(context.Context, string) error { announced.Add(1); return nil }
		}

		// A copy cannot take the place of a node that runs.
		n, address := c.nodes[2], network.Address()
		c.stop(n)
		twin := c.add(n.opts.Listen, c.peers)
		c.nodes = c.nodes[:3]
		check(t, os.CopyFS(twin.opts.Data, os.DirFS(n.opts.Data)))
		c.start(n)
		twin.moveTo(address, append(slices.Clone(c.peers[:2]), address))
		var err error
		twin.Host, err = Start(twin.opts)
		if !errors.Is(err, peer.ErrDuplicateID) {
			t.Fatalf("the copy of a running node: got %v, want ErrDuplicateID", err)
		}

		c.stop(n)
		n.moveTo(address, twin.opts.Peers)
		c.start(n)
		n.awaitLog(t, "the cluster has this node's new address")
		c.send(1, 100)
		c.settle(c.nodes...)

		// All move at once, so there is no leader until they have found each other.
		c.stop(c.nodes...)
		peers := []string{network.Address(), network.Address(), network.Address()}
		for i, n := range c.nodes {
			n.moveTo(peers[i], peers)
		}
		c.start(c.nodes...)
		testenv.Eventually(t, "all moves are complete", func() bool {
			return !slices.ContainsFunc(c.nodes, func(n *testNode) bool {
				var m moved
				return n.data.readJSON(movedFile, &m) != nil || !m.Complete
			})
		})

		// Their stores still list the first addresses.
		c.stop(c.nodes...)
		for _, n := range c.nodes {
			n.opts.Previous = ""
		}
		c.start(c.nodes...)
		c.client = newClient(peers, nil)
		t.Cleanup(c.client.Close)
		c.send(1, 100)
		c.settle(c.nodes...)
		for i, n := range c.nodes {
			if n.self().ID != ids[i] {
				t.Errorf("%s has the ID %v, want %v", n.Address(), n.self().ID, ids[i])
			}
		}
		if announced.Load() < 4 {
			t.Errorf("Moved was called %d times for 4 moves", announced.Load())
		}
	})
}
