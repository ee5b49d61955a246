package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/shard"
)

var exportedOfRepair = []metric[placement.RepairStatus]{
	level("parley_repair_enabled", "1 if self-repair is on or paused. Only the leader of shard 0 has the parley_repair metrics.",
		func(s *placement.RepairStatus) int {
			return truth(s.Mode != placement.RepairOff)
		}),
	level("parley_repair_paused", "1 if self-repair is paused.",
		func(s *placement.RepairStatus) int { return truth(s.Mode == placement.RepairPaused) }),
	level("parley_repair_degraded_shards", "Shards that lack a leader or a working replica.",
		func(s *placement.RepairStatus) int { return len(s.Degraded) }),
	level("parley_repair_layout_violated", "1 if the replicas violate the cluster's layout over regions; also while self-repair is off.",
		func(s *placement.RepairStatus) int { return truth(s.LayoutProblem != "") }),
	level("parley_repair_moves", "Replicas that self-repair is moving.", func(s *placement.RepairStatus) int { return len(s.Jobs) }),
	counter("parley_repair_moves_total", "Replicas that self-repair has rebuilt or moved since this node became the leader.",
		func(s *placement.RepairStatus) uint64 { return s.Moves }),
	counter("parley_repair_transfers_total", "Leadership transfers that self-repair has requested since this node became the leader.",
		func(s *placement.RepairStatus) uint64 { return s.Transfers }),
	level("parley_repair_oversized_shards", "Shards above the size limit; also while self-repair is off.",
		func(s *placement.RepairStatus) int { return len(s.Oversized) }),
	level("parley_repair_largest_shard_bytes", "Bytes of messages that the largest shard has on its leader's disk.",
		func(s *placement.RepairStatus) int64 { return s.Largest }),
}

// layoutReasons is empty except on the leader of shard 0.
func (r *Replica) layoutReasons() []reason {
	if t := r.termOf(shard.Meta); t != nil {
		if s := t.Placement.RepairStatus(); s != nil && s.LayoutProblem != "" {
			return []reason{{"layout_violated", `the replicas violate the cluster's layout over regions; see "parley cluster status"`, false}}
		}
	}
	return nil
}

func (r *Replica) collectRepair(to chan<- prometheus.Metric) {
	if t := r.termOf(shard.Meta); t != nil {
		if s := t.Placement.RepairStatus(); s != nil {
			collectAll(to, exportedOfRepair, s)
		}
	}
}
