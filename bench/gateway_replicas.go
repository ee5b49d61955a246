package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// startReplicas starts the cluster of a run. With TLS, its nodes also use it among themselves.
func (r *gatewayRun) startReplicas(ctx context.Context, program string) (err error) {
	o, l := ServerOptions{Executable: program, Parent: r.Data, Arguments: r.Serve, TLS: r.TLS, roundTrip: r.RoundTrip}, r.layout
	if r.TLS {
		r.secrets, err = os.MkdirTemp(r.Data, "parley-bench-")
		if err != nil {
			return err
		}
		l.credentials = filepath.Join(r.secrets, "credentials")
		if err := createCredentials(ctx, program, l.credentials); err != nil {
			return err
		}
	}
	if l.nodes > 0 {
		r.nodes, err = l.start(ctx, o, r.Replicas)
		return err
	}
	if r.TLS {
		o.Arguments = append(slices.Clone(r.Serve), "--cluster-credentials", l.credentials)
	}
	r.nodes, err = startCluster(ctx, o, r.Replicas)
	return err
}

func createCredentials(ctx context.Context, program, dir string) error {
	if out, err := exec.CommandContext(ctx, program, "cluster", "credentials", dir).CombinedOutput(); err != nil {
		return fmt.Errorf("create credentials: %w: %s", err, out)
	}
	return nil
}

// certificates returns those of all nodes as PEM, so that a client can move between them.
func (n nodes) certificates() (all []byte) {
	for _, s := range n {
		all = append(all, s.certificate...)
	}
	return all
}

// replicaUsage is what one node has used so far.
type replicaUsage struct {
	cpu   time.Duration
	peak  uint64 // resident bytes
	leads bool
}

// read returns the sum of each metric over all nodes, and each node's usage.
func (n nodes) read(ctx context.Context) (sum map[string]float64, each []replicaUsage) {
	sum, each = map[string]float64{}, make([]replicaUsage, len(n))
	for i, s := range n { // before the metrics, for which a busy node takes its time
		each[i].cpu, _ = processCPU(s.pid()) // a node that has exited fails the run at its end
		each[i].peak = s.resident()
	}
	for i, s := range n {
		m := s.metrics(ctx)
		each[i].leads = m["parley_replica_leader"] > 0
		for name, value := range m {
			sum[name] += value
		}
	}
	return sum, each
}

// addReplicaCosts adds the costs of the leader's node and the mean of the others, each with its share of the clients.
// It adds nothing unless one and the same node led at both readings.
func addReplicaCosts(m map[string]float64, messages float64, before, after []replicaUsage) {
	leaders := 0
	for i, now := range after {
		if len(before) != len(after) || now.leads != before[i].leads {
			return
		} else if now.leads {
			leaders++
		}
	}
	if leaders != 1 || messages == 0 {
		return
	}
	for i, now := range after {
		role, of := "follower", float64(len(after)-1)
		if now.leads {
			role, of = "leader", 1
		}
		m[role+"_node_cpu_us_per_msg"] += float64((now.cpu - before[i].cpu).Microseconds()) / messages / of
		m[role+"_node_rss_mb"] += float64(now.peak) / (1 << 20) / of
	}
}

// addLeaderRatio adds the leader's CPU for a message, divided by a baseline's in the same round.
func addLeaderRatio(m map[string]float64, ours, theirs []*Report) {
	leaders := make([]*Report, len(ours))
	for i, r := range ours {
		leaders[i] = &Report{Metrics: map[string]float64{"cpu_us_per_msg": r.Metrics["leader_node_cpu_us_per_msg"]}}
	}
	addRatio(m, "leader_cpu_ratio", "cpu_us_per_msg", leaders, theirs, divide)
}

// settle waits until every node has applied what is committed, flushed it, and has no compaction due.
func (n nodes) settle(ctx context.Context) error {
	if err := n.awaitApplied(ctx); err != nil {
		return err
	}
	errs := make([]error, len(n))
	var running sync.WaitGroup
	for i, s := range n {
		running.Go(func() {
			if out, err := exec.CommandContext(ctx, s.program, "tier", "run", "--data", s.Data()).CombinedOutput(); err != nil {
				errs[i] = fmt.Errorf("wait for compactions: %w: %s", err, out)
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

// awaitApplied waits for the followers, one of which may be behind the acknowledgements.
func (n nodes) awaitApplied(ctx context.Context) error {
	if len(n) == 1 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	leader, err := n.leader(ctx)
	if err != nil {
		return err
	}
	committed := leader.metrics(ctx)["parley_replica_commit_index"]
	for _, s := range n {
		for s.metrics(ctx)["parley_replica_applied_index"] < committed {
			if err := sleep(ctx, 20*time.Millisecond); err != nil {
				return fmt.Errorf("a node has not applied entry %.0f: %w: %s", committed, err, s.errors)
			}
		}
	}
	return nil
}
