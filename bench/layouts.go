package bench

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

// layout is the size of a cluster.
type layout struct {
	nodes, shards int

	// With TLS.
	credentials string
	clientTLS   *tls.Config
}

// layoutNodesMax limits the processes that one machine is asked to run.
const layoutNodesMax = 32

// layouts parses o.Layouts.
func (o *GatewayOptions) layouts() (all []layout, err error) {
	if len(o.Layouts) > 0 && (o.Replicas == 0 || o.Rate <= 0 || o.silent() || o.Deaf > 0 || len(o.Baselines) > 0) {
		return nil, fmt.Errorf("%w: --layouts requires --replicas, --rate and a shape that sends messages, "+
			"and cannot be combined with --baseline or --deaf", ErrOptions)
	}
	for _, text := range o.Layouts {
		var l layout
		_, err := fmt.Sscanf(text, "%dx%d", &l.nodes, &l.shards)
		if err != nil || text != fmt.Sprintf("%dx%d", l.nodes, l.shards) || l.nodes < o.Replicas ||
			l.nodes > layoutNodesMax || l.shards < 1 || l.shards > 256 {
			return nil, fmt.Errorf("%w: layout %q must be NODESxSHARDS, with %d to %d nodes and 1 to 256 shards",
				ErrOptions, text, o.Replicas, layoutNodesMax)
		}
		all = append(all, l)
	}
	return all, nil
}

// compareLayouts offers the same load to each layout in interleaved rounds. The report has a row
// of medians for each, and its ratios divide a layout's cost by the first one's in the same round.
func (o *GatewayOptions) compareLayouts(ctx context.Context) (*Report, error) {
	layouts, err := o.layouts()
	if err != nil {
		return nil, err
	}
	load := loadAverage()
	reports := make([][]*Report, len(layouts))
	for round := range o.Rounds {
		for i, l := range layouts {
			o.say("round %d of %d: %s", round+1, o.Rounds, o.Layouts[i])
			one := *o
			one.layout, one.Clients = l, max(o.Clients, l.nodes)
			r, err := one.run(ctx, BackendServer)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", o.Layouts[i], err)
			}
			reports[i] = append(reports[i], r)
		}
	}
	r := o.compare(o.Layouts, reports)
	r.Baselines, r.Intervals = map[string]map[string]float64{}, nil
	r.Metrics = map[string]float64{"violations": r.Metrics["violations"], "load_average_before": load, "load_average_after": loadAverage()}
	delete(r.Params, "clients")
	for i, l := range layouts {
		m := medians(reports[i])
		for name, of := range map[string]string{
			"cpu_ratio":          "cpu_us_per_msg",
			"busiest_cpu_ratio":  "busiest_cpu_us_per_msg",
			"busiest_disk_ratio": "busiest_disk_bytes_per_msg",
		} {
			addRatio(m, name, of, reports[i], reports[0], divide)
		}
		r.Rows = append(r.Rows, Row{fmt.Sprintf("nodes%d-shards%d", l.nodes, l.shards), m})
	}
	return r, nil
}

// loadAverage returns that of the last minute, or -1 if it is unknown.
func loadAverage() (load float64) {
	b, _ := os.ReadFile("/proc/loadavg") // without it, the scan fails
	if _, err := fmt.Sscan(string(b), &load); err != nil {
		return -1
	}
	return load
}

// start starts a cluster and waits until its shards are placed. The caller stops the returned
// nodes, also after an error.
func (l layout) start(ctx context.Context, o ServerOptions, replicas int) (nodes, error) {
	o.Arguments = append(slices.Clone(o.Arguments), "--shards", strconv.Itoa(l.shards), "--replicas", strconv.Itoa(replicas))
	var secure []string
	if l.credentials != "" {
		secure = []string{"--cluster-credentials", l.credentials}
	}
	o.Arguments = append(o.Arguments, secure...)
	started, peers, err := startNodes(ctx, o, l.nodes)
	if err != nil {
		return started, err
	}
	ctx, cancel := context.WithTimeout(ctx, startMax+time.Duration(l.shards)*time.Second)
	defer cancel()
	for {
		var status struct {
			Available     bool
			Voters        int `json:"reachable_voters"` // only with one shard
			Shards, Steps []struct{}
		}
		args := append([]string{"cluster", "status", "--json", "--peers", peers}, secure...)
		out, err := exec.CommandContext(ctx, o.Executable, args...).Output()
		if err == nil && json.Unmarshal(out, &status) == nil && status.Available && len(status.Steps) == 0 &&
			(len(status.Shards) == l.shards || (l.shards == 1 && status.Voters == replicas)) &&
			!slices.ContainsFunc(started, func(s *Server) bool { return !l.ready(ctx, s) }) {
			return started, nil
		}
		if err := sleep(ctx, time.Duration(200+2*l.shards)*time.Millisecond); err != nil {
			return started, fmt.Errorf("the shards are not placed: %w: %s: %s",
				err, strings.Join(strings.Fields(string(out)), " "), started[0].errors)
		}
	}
}

func (l layout) ready(ctx context.Context, s *Server) bool {
	if l.clientTLS == nil {
		return s.ready(ctx)
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+s.address+"/readyz?once", nil)
	if err != nil {
		return false
	}
	r, err := (&http.Transport{TLSClientConfig: l.clientTLS, DisableKeepAlives: true}).RoundTrip(q)
	return err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusOK
}

// nodeRole is what a node does for a cluster's only shard.
type nodeRole struct{ replica, leader bool }

// roles returns those of the nodes, or nil unless the layout has one shard.
func (l layout) roles(ctx context.Context, of nodes) (all []nodeRole) {
	if l.shards != 1 {
		return nil
	}
	for _, s := range of {
		m := s.metrics(ctx)
		all = append(all, nodeRole{m["parley_replica_shards"] > 0, m["parley_replica_leader"] > 0})
	}
	return all
}

// diskSamples is the number of parts of the measurement whose disk writes are compared.
const diskSamples = 12

// steadyWrites returns the bytes that each node writes during d, from the median of its parts.
// That omits the zeros of a new log file, which would be most of the bytes if they fell into d.
func (n nodes) steadyWrites(ctx context.Context, d time.Duration) []float64 {
	last, rates, bytes := make([]usage, len(n)), make([][]float64, len(n)), make([]float64, len(n))
	start := time.Now()
	for part := range diskSamples + 1 {
		if sleep(ctx, time.Until(start.Add(d*time.Duration(part)/diskSamples))) != nil {
			return bytes
		}
		for i, s := range n {
			now := usage{at: time.Now()}
			now.written, _ = writtenBytes(s.pid()) // a node that has exited fails the run at its end
			if part > 0 {
				rates[i] = append(rates[i], float64(now.written-last[i].written)/now.at.Sub(last[i].at).Seconds())
			}
			last[i] = now
		}
	}
	for i := range n {
		bytes[i] = median(rates[i]) * d.Seconds()
	}
	return bytes
}

// addNodes adds the costs of the nodes between two readings. If a node has no role, it also splits
// the CPU by role: every node has an equal share of the clients, and that one does nothing else.
func addNodes(m map[string]float64, before, after []usage, steady []float64, messages float64, roles []nodeRole) {
	byRole := map[nodeRole][]float64{}
	for i, now := range after {
		cpu, disk := float64((now.server-before[i].server).Microseconds())/max(messages, 1), steady[i]/max(messages, 1)
		m["all_disk_bytes_per_msg"] += float64(now.written-before[i].written) / max(messages, 1)
		m["busiest_cpu_us_per_msg"] = max(m["busiest_cpu_us_per_msg"], cpu)
		m["busiest_disk_bytes_per_msg"] = max(m["busiest_disk_bytes_per_msg"], disk)
		m["nodes_disk_bytes_per_msg"] += disk
		if roles != nil {
			byRole[roles[i]] = append(byRole[roles[i]], cpu)
		}
	}
	leaders, followers, spares := byRole[nodeRole{true, true}], byRole[nodeRole{replica: true}], byRole[nodeRole{}]
	if len(leaders) == 1 && len(followers) > 0 && len(spares) > 0 {
		gateway := median(spares)
		m["gateway_cpu_us_per_msg"] = gateway * float64(len(after))
		m["leader_cpu_us_per_msg"], m["follower_cpu_us_per_msg"] = leaders[0]-gateway, median(followers)-gateway
	}
}
