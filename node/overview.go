package node

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/base/release"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/routing/overview"
	"github.com/parleychat/parley/internal/shard"
)

const (
	// overviewTimeout is how long a node may take to report its state.
	overviewTimeout = 3 * time.Second

	// overviewMaxAge is how long an answer is reused. Each one costs a connection to every replica.
	overviewMaxAge = time.Second
)

// leaderOverview implements overview.Source.
type leaderOverview struct {
	leader *shardLeader

	mu    sync.Mutex // held while the nodes are asked; guards below
	last  overview.ClusterStatus
	asked time.Time
}

func (o *leaderOverview) Traffic() overview.Traffic {
	l, c := o.leader, o.leader.router.Stats()
	t := overview.Traffic{
		Sessions: make(map[string]int), Requests: c.Requests,
		Overloaded: c.OverloadedSubmissions + c.OverloadedQueue + c.OverloadedUsers + c.OverloadedWatches + c.OverloadedRate,
	}
	if l.hub == nil {
		t.Sessions[""] = l.gateway.Stats().Sessions
		return t
	}
	for name, processes := range gatewaysByName(new(l.hub.Stats())) {
		for _, p := range processes {
			t.Sessions[name] += p.Gateway.Sessions
		}
	}
	return t
}

func (o *leaderOverview) Cluster(ctx context.Context) (overview.ClusterStatus, error) {
	l := o.leader
	if l.term == nil {
		return overview.ClusterStatus{
			Standalone: true, Release: release.Version(), Nodes: []overview.NodeStatus{}, Shards: []overview.ShardStatus{},
		}, nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.asked) > overviewMaxAge {
		status := askCluster(ctx, l.node.host.Client(), l.peers.Map())
		if err := ctx.Err(); err != nil { // every node would seem unreachable
			return overview.ClusterStatus{}, err
		}
		o.last, o.asked = status, time.Now()
	}
	return o.last, nil
}

func askCluster(ctx context.Context, client *peer.Client, shards shard.Map) overview.ClusterStatus {
	ctx, cancel := context.WithTimeout(ctx, overviewTimeout)
	defer cancel()
	out := overview.ClusterStatus{Release: release.Version(), Shards: make([]overview.ShardStatus, len(shards))}
	var mu sync.Mutex // guards nodes
	nodes := make(map[string]overview.NodeStatus)
	note := func(s *peer.Status) {
		mu.Lock()
		defer mu.Unlock()
		for i := range s.Nodes {
			n := &s.Nodes[i]
			was := nodes[n.Address]
			nodes[n.Address] = overview.NodeStatus{
				Address: n.Address, Reachable: was.Reachable || n.Reachable,
				Release: cmp.Or(was.Release, n.Release), Region: cmp.Or(was.Region, n.Region), Zone: cmp.Or(was.Zone, n.Zone),
			}
		}
	}
	for _, n := range client.Nodes() { // also those that host no shard
		nodes[n.Address] = overview.NodeStatus{Address: n.Address, Reachable: true, Region: n.Region, Zone: n.Zone}
	}
	var asking sync.WaitGroup
	for i, r := range shards {
		asking.Go(func() {
			shown := &out.Shards[i]
			*shown = overview.ShardStatus{ID: int(r.From), Partitions: int(r.To - r.From), Replicas: []overview.ReplicaStatus{}}
			s, err := client.Shard(r.From).Status(ctx)
			if err != nil {
				shown.Problem, shown.Cause = err.Error(), string(peer.CauseNoAnswer)
				members, _ := client.Shard(r.From).Members()
				s = &peer.Status{}
				for _, address := range members {
					s.Nodes = append(s.Nodes, peer.Node{Address: address})
				}
			} else {
				shown.Leader, shown.Term = s.Leader, s.Term
				h := s.WithOutages(s.Health())
				shown.Problem, shown.Cause, shown.Degraded = h.Problem, string(h.Cause), h.Degraded
			}
			note(s)
			for j := range s.Nodes {
				n := &s.Nodes[j]
				shown.Replicas = append(shown.Replicas, overview.ReplicaStatus{
					Address: n.Address, Role: n.Role, Reachable: n.Reachable, Stuck: n.Stuck, Lag: s.Lag(n),
				})
			}
		})
	}
	asking.Wait()
	out.Nodes = make([]overview.NodeStatus, 0, len(nodes))
	for _, address := range slices.Sorted(maps.Keys(nodes)) {
		out.Nodes = append(out.Nodes, nodes[address])
	}
	return out
}
