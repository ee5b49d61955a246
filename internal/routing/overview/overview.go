package overview

import "context"

// Source is the process that serves the admin API of one shard.
type Source interface {
	// Cluster asks the nodes for their state. Those that do not answer are shown as unreachable.
	Cluster(ctx context.Context) (ClusterStatus, error)
	// Traffic returns the shard's counters.
	Traffic() Traffic
}

// Traffic is what one shard knows of its clients.
type Traffic struct {
	Sessions   map[string]int // for each gateway, by name; other shards may list the same gateway
	Requests   uint64         // from WebSocket sessions
	Overloaded uint64         // those of them that were refused at a limit
}

// ClusterStatus describes the nodes and shards.
type ClusterStatus struct {
	Standalone bool          `json:"standalone" doc:"The server is not part of a cluster, and the lists are empty."`
	Release    string        `json:"release" doc:"The release of the node that answered."`
	Nodes      []NodeStatus  `json:"nodes" nullable:"false"`
	Shards     []ShardStatus `json:"shards" nullable:"false"`
}

// NodeStatus describes a node.
type NodeStatus struct {
	Address   string `json:"address" doc:"Its cluster address."`
	Reachable bool   `json:"reachable"`
	Release   string `json:"release,omitempty"`
	Region    string `json:"region,omitempty"`
	Zone      string `json:"zone,omitempty"`
}

// ShardStatus describes a shard.
type ShardStatus struct {
	ID         int             `json:"id" doc:"Also its first partition."`
	Partitions int             `json:"partitions" doc:"The number of its partitions."`
	Leader     string          `json:"leader,omitempty" doc:"The address of its last known leader."`
	Term       uint64          `json:"term"`
	Problem    string          `json:"problem,omitempty" doc:"Why it is unavailable. Absent if it serves."`
	Cause      string          `json:"cause,omitempty" doc:"A code for the problem, as in parley cluster status."`
	Degraded   string          `json:"degraded,omitempty" doc:"What is wrong with some voters, while it serves."`
	Replicas   []ReplicaStatus `json:"replicas" nullable:"false"`
}

// ReplicaStatus describes one node's copy of a shard.
type ReplicaStatus struct {
	Address   string `json:"address"`
	Role      string `json:"role" doc:"As in parley cluster status, such as leader or follower."`
	Reachable bool   `json:"reachable"`
	Stuck     bool   `json:"stuck,omitempty" doc:"It is reachable, but takes no new log entries."`
	Lag       uint64 `json:"lag" doc:"Committed log entries that it has not applied."`
}
