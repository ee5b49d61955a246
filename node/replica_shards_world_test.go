package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
)

// startShards starts a cluster whose 8 partitions are split evenly into shards of three replicas.
// It returns once every shard has a leader and every node is ready. change may be nil.
func startShards(t *testing.T, nodes, shards int, change func(i int, c *ReplicaConfig)) *trio {
	t.Helper()
	w := startNodes(t, nodes, func(i int, c *ReplicaConfig) {
		c.Replicas = min(nodes, 3)
		if change != nil {
			change(i, c)
		}
	})
	testenv.Eventually(t, "the first placement", func() bool {
		status, report := w.tool(http.MethodGet, placement.Path, "")
		return status == http.StatusOK && strings.Contains(report, `"pending":false`)
	})
	for i := 1; i < shards; i++ {
		w.split(parley.PartitionID(i * w.configs[0].Chat.Engine.Partitions / shards))
	}
	w.awaitShards(shards)
	return w
}

// client returns the cluster client of a running node.
func (w *trio) client() *peer.Client {
	return w.nodes[slices.IndexFunc(w.nodes, func(r *Replica) bool { return r != nil })].host.Client()
}

// insist repeats a change of the cluster while it is refused.
func (w *trio) insist(what string, change func(context.Context) error) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), late)
	defer cancel()
	err := change(ctx)
	for errors.Is(err, parley.NotAllowed) && timing.Sleep(ctx, retryEvery) {
		err = change(ctx)
	}
	if err != nil {
		w.t.Fatalf("%s: %v", what, err)
	}
}

// split starts a new shard at a partition.
func (w *trio) split(at parley.PartitionID) {
	w.t.Helper()
	w.insist(fmt.Sprint("split at ", at), func(ctx context.Context) error {
		m, err := w.client().AwaitMap(ctx)
		if err != nil {
			return err
		}
		return w.client().Shard(m.Owner(at).From).Split(ctx, at)
	})
}

// awaitShards waits until every running node knows the leaders of n shards, and has caught up.
func (w *trio) awaitShards(n int) {
	w.t.Helper()
	for i, r := range w.nodes {
		testenv.Eventually(w.t, fmt.Sprintf("node %d to serve %d shards", i, n), func() bool {
			if r == nil {
				return true
			}
			m, h := r.host.Client().Map(), r.health()
			return len(m) == n && h.Status != "unready" && !slices.ContainsFunc(m, func(s shard.Range) bool {
				_, led := r.host.Client().Shard(s.From).Leader()
				return !led
			}) && !slices.ContainsFunc(h.Reasons, func(why reason) bool {
				return !slices.Contains([]string{"members_down", "disk_slow", "webhook_unreachable"}, why.Code)
			})
		})
	}
}

// shardLeader waits until a node serves as a shard's leader, and returns it with its layers.
func (w *trio) shardLeader(id shard.ID) (node int, l *shardLeader) {
	w.t.Helper()
	testenv.Eventually(w.t, fmt.Sprint("a leader of shard ", id), func() bool {
		for node = range w.nodes {
			if r := w.nodes[node]; r != nil {
				l = r.leaderOf(id)
				if l != nil {
					return true
				}
			}
		}
		return false
	})
	return node, l
}

// transferShard makes a node the leader of a shard.
func (w *trio) transferShard(id shard.ID, to int) {
	w.t.Helper()
	testenv.Eventually(w.t, "the transfer", func() bool { // an election may undo it
		w.insist("transfer", func(ctx context.Context) error { return w.client().Shard(id).Transfer(ctx, w.configs[to].Peers[to]) })
		node, _ := w.shardLeader(id)
		return node == to
	})
}

// move replaces one node's replica of a shard by another's.
func (w *trio) move(id shard.ID, from, to int) {
	w.t.Helper()
	s, peers := w.client().Shard(id), w.configs[0].Peers
	w.insist("invite", func(ctx context.Context) error { return s.Invite(ctx, peers[to], 0) })
	testenv.Eventually(w.t, "the new voter", func() bool {
		role := w.nodes[to].host.Status(id).Node(peers[to]).Role
		return role == peer.RoleFollower || role == peer.RoleLeader
	})
	w.insist("remove", func(ctx context.Context) error { return s.Remove(ctx, peers[from]) })
}
