package node

import (
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/readiness"
	"github.com/parleychat/parley/internal/cluster/totals"
	"github.com/parleychat/parley/internal/shard"
)

// Stats returns the counts so far, of the node and of the first shard that it hosts. Those of the
// router, the REST API, attachments, presence and links are zero on a follower, and start from zero
// in each term. Engine.Log is the raft log. Link.Gateways omits the gateways of nodes, which report
// for themselves.
func (r *Replica) Stats() Stats {
	s := r.nodeStats()
	if members := r.host.Members(); len(members) > 0 {
		r.addShardStats(&s, members[0].Shard())
	}
	return s
}

func (r *Replica) nodeStats() Stats {
	s := Stats{
		Backups: backup.ReadNotes(vfs.Default, r.config.Data), Stores: r.stores.stats(), Spans: r.sampler.stats(), SocketStats: r.gateway.Stats(),
	}
	if r.log != nil {
		s.Backups.Log = r.log.Notes()
	}
	s.Schedule = ScheduleStats(r.backups.keeper.Stats(&s.Backups))
	s.Misconfigured = len(r.breaches())
	s.rulesVersion = r.rulesVersion()
	s.Clock, s.TimestampsAhead = r.clockStats(), r.timestampsAhead()
	if keys := r.keys.Load(); keys != nil {
		s.Auth = keys.verifier.Stats()
	}
	return s
}

func (r *Replica) addShardStats(s *Stats, id shard.ID) {
	r.replicas.Of(id).Use(func(store *chat.Service) { s.Engine = store.Engine().Stats() })
	s.Engine.Log = readiness.LogStats(r.host.Member(id))
	if l := r.leaderOf(id); l != nil {
		l.addStats(s)
		s.Link.Gateways = slices.DeleteFunc(s.Link.Gateways, isNodeGateway)
	}
}

// metrics has an unchecked collector, because the shards and their members change.
func (r *Replica) metrics() *prometheus.Registry { return newRegistry(totals.Collector(r.collect)) }

// ofNode reports whether a metric of Stats describes the node, and not one of its replicas.
func ofNode(name string) bool {
	return slices.ContainsFunc([]string{
		"parley_auth_", "parley_backup_", "parley_clock_", "parley_spans_", "parley_archive_failing", "parley_media_store_failing",
		"parley_config_breaches", "parley_tls_certificate_failing", "parley_rules_",
	}, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// collect gives the metrics of replicas the label "shard" if the cluster has several.
func (r *Replica) collect(to chan<- prometheus.Metric) {
	r.collectRegistry(to)
	r.collectRepair(to)
	r.findOutages().collect(to)
	r.gateway.ports.rest.collect(to)
	collectAll(to, exportedOfRevocationUploads, &r.revocations)
	r.gateway.collectLeaderless(to)
	node := r.nodeStats()
	for i := range exported {
		if m := &exported[i]; ofNode(m.name) {
			to <- m.value(m.desc(), &node)
		}
	}
	gateways := make(map[string][]*SocketStats)
	members := r.host.Members()
	sharded := len(r.host.Client().Map()) > 1 || slices.ContainsFunc(members, func(m *member.Member) bool { return m.Shard() != shard.Meta })
	replicas := make([]totals.Replica, len(members))
	for i, m := range members {
		replicas[i] = totals.Replica{ID: m.Shard(), Leads: r.leaderOf(m.Shard()) != nil, Collect: func(to chan<- prometheus.Metric) {
			var stats Stats
			if r.addShardStats(&stats, m.Shard()); m.Shard() == shard.Meta { // other gateways report to every leader
				gateways = gatewaysByName(&stats.Link)
			}
			if r.config.MetricsByNode { // the replicas' limits overlap
				stats.Engine.RowMemory = r.budget.Limits().Rows
			}
			r.collectShard(to, m, &stats)
		}}
	}
	if r.config.MetricsByNode {
		r.totals.Collect(to, replicas)
		replicas = nil
	}
	for _, m := range replicas {
		if sharded {
			totals.WithShard(m.ID, m.Collect).Collect(to)
		} else {
			m.Collect(to)
		}
	}
	collectAll(to, exportedOfNodes, &hostStats{r.host.Status(shard.Meta).Node(r.host.Address()), r.host.Diverged()})
	gateways[r.gatewayName()] = []*SocketStats{&node.SocketStats}
	for name, stats := range gateways {
		collectSockets(to, stats, name)
	}
}

func (r *Replica) collectShard(to chan<- prometheus.Metric, m *member.Member, stats *Stats) {
	for i := range exported {
		if m := &exported[i]; !ofNode(m.name) {
			to <- m.value(m.desc(), stats)
		}
	}
	r.replicas.Of(m.Shard()).Use(func(*chat.Service) {
		eventsCollector{func() *shardLeader { return r.leaderOf(m.Shard()) }}.Collect(to)
	})
	collectReplica(to, replicaStats{Status: m.Status(), leaderChanges: r.watcher.LeaderChanges(m)})
}

// hostStats are a node's view of itself.
type hostStats struct {
	*peer.Node
	diverged int
}

var exportedOfNodes = []metric[hostStats]{
	level("parley_replica_diverged", "Stores that this node keeps because they have acknowledged messages that the cluster has lost.",
		func(n *hostStats) int { return n.diverged }),
	level("parley_replica_shards", "Shards of which this node keeps a replica.", func(n *hostStats) int { return len(n.Shards) }),
	moment("parley_replica_certificate_expires_seconds", "Unix time at which the cluster certificate expires; 0 without TLS.",
		func(n *hostStats) int64 { return unixOf(n.CertificateExpires) }),
}

// replicaStats are a node's view of one shard.
type replicaStats struct {
	*peer.Status
	self          *peer.Node
	snapshot      peer.Progress
	health        peer.Health
	leaderChanges uint64
}

var exportedOfReplicas = []metric[replicaStats]{
	level("parley_replica_leader", "1 if this node is the leader.", func(s *replicaStats) int { return truth(s.Leader == s.Self) }),
	level("parley_replica_voter", "1 if this node votes; 0 while it joins or is a learner.", func(s *replicaStats) int {
		return truth(s.self.Role == peer.RoleLeader || s.self.Role == peer.RoleFollower)
	}),
	level("parley_replica_has_leader", "1 if this node knows a leader.", func(s *replicaStats) int { return truth(s.Leader != "") }),
	level("parley_replica_term", "Current raft term.", func(s *replicaStats) uint64 { return s.Term }),
	counter("parley_replica_leader_changes_total", "Terms with a leader that this node has seen, including the first.",
		func(s *replicaStats) uint64 { return s.leaderChanges }),
	level("parley_replica_voters", "Voting members of the cluster.", func(s *replicaStats) int { return s.health.Voters }),
	level("parley_replica_voters_reachable", "Voting members that this node has heard from in the last 1 to 1.4 seconds, including itself.",
		func(s *replicaStats) int { return s.health.Reachable }),
	level("parley_replica_commit_index", "Last raft log entry that this node knows to be committed.",
		func(s *replicaStats) uint64 { return s.Commit }),
	level("parley_replica_applied_index", "Last raft log entry that this node has passed to its store.",
		func(s *replicaStats) uint64 { return s.self.Applied }),
	level("parley_replica_suspect", "1 while this node's raft log may have lost entries, so that it does not vote.",
		func(s *replicaStats) int { return truth(s.self.Suspect) }),
	level("parley_replica_snapshot_bytes", "Size of the snapshot that this node is fetching; 0 if there is none.",
		func(s *replicaStats) int64 { return s.snapshot.Total }),
	level("parley_replica_snapshot_done_bytes", "Bytes of that snapshot that this node has.",
		func(s *replicaStats) int64 { return s.snapshot.Done }),
}

var unavailable = level("parley_replica_unavailable", "1 if this node leads a shard that takes no sends. The cause label says why.",
	func(cause *peer.Cause) int { return truth(*cause != "") })

// memberStats are one member as a node sees it.
type memberStats struct {
	*peer.Node
	lag uint64
}

var exportedOfMembers = []metric[memberStats]{
	level("parley_replica_member_reachable", "1 if this node has heard from the member in the last 1 to 1.4 seconds.",
		func(s *memberStats) int { return truth(s.Reachable) }),
	level("parley_replica_member_lag_entries", "Committed raft log entries that the member had not applied at its last report.",
		func(s *memberStats) uint64 { return s.lag }),
	level("parley_replica_member_stuck", "1 if the leader hears the voter, but it has taken or applied no waiting entry for 5 seconds.",
		func(s *memberStats) int { return truth(s.Stuck) }),
}

func collectReplica(to chan<- prometheus.Metric, s replicaStats) {
	s.self = s.Node(s.Self)
	if s.self.State == peer.StateSnapshot && s.self.Snapshot != nil {
		s.snapshot = *s.self.Snapshot
	}
	s.health = s.OwnHealth()
	collectAll(to, exportedOfReplicas, &s)
	cause := peer.Cause("")
	if s.Leader == s.Self { // a follower that is cut off says nothing about the shard
		cause = s.health.Cause
	}
	to <- unavailable.number(unavailable.desc("cause"), unavailable.of(&cause), string(cause))
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n != s.Node(n.Address) { // a wiped node and its replacement share an address for a moment
			continue
		}
		for k := range exportedOfMembers {
			m := &exportedOfMembers[k]
			to <- m.number(m.desc("member"), m.of(&memberStats{n, s.Lag(n)}), n.Address)
		}
	}
}
