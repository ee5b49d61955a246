package node

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/cluster/shard"
	"github.com/parleychat/parley/internal/cluster/values"
)

// entryOverhead is more than the headers and keys that a log entry needs beside the plan.
const entryOverhead = 1 << 10

// startPlacement is called once in each term of shard 0. The table lasts for the whole term,
// also through splits.
func (r *Replica) startPlacement(table values.Table, incarnation parley.Incarnation) *placement.Controller {
	c := &r.config
	replicas := c.replicas()
	if replicas == 0 && hasShards(c.Data) { // they were restored, unless the cluster has a plan
		replicas = min(defaultReplicas, len(c.Peers))
	}
	entryMax := 0
	r.storeOf(shard.Meta).use(func(s *chat.Service) { entryMax = engine.ReplicaOf(s.Engine()).EntryMax() })
	return placement.Start(placement.Options{
		Cluster: placement.Peers{Client: r.host.Client()}, Incarnation: incarnation, Table: table, ValueMax: max(entryMax-entryOverhead, 0), Logger: c.Logger,
		Peers: c.Peers, Shards: c.Shards, Replicas: replicas,
	})
}
