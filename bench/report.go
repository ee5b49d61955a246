package bench

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"runtime/debug"
	"slices"
	"strings"
)

// schema is the version of the report's form.
const schema = 1

// Report is the outcome of a run. As JSON it is one object, whose metrics are
// flat, with the unit in the name.
type Report struct {
	Schema     int                           `json:"schema"`
	Command    string                        `json:"command"`
	Commit     string                        `json:"commit"`
	Machine    Machine                       `json:"machine"`
	ForeignCPU float64                       `json:"foreign_cpu_pct"` // of the machine, while measured
	Params     map[string]any                `json:"params"`
	Metrics    map[string]float64            `json:"metrics"`
	Baselines  map[string]map[string]float64 `json:"baselines"`
	// Series is how a load on an engine went, interval by interval.
	Series []Interval `json:"series,omitempty"`
	// Intervals is the same of a load on a gateway.
	Intervals []GatewayInterval `json:"intervals,omitempty"`
	// Course is how a scenario went.
	Course *Course `json:"course,omitempty"`
	Vitals []Vital `json:"vitals,omitempty"` // of the server, over the measured window
	// Way is where the time of a message went in the server, in the order of its way.
	Way []Stage `json:"way,omitempty"`
	// Stacks is where the time of a server went that played a scenario.
	Stacks *Stack `json:"stacks,omitempty"`
	// Rows are the sizes that a run went through, in their order, or the processes that played
	// a scenario, if there were several.
	Rows []Row `json:"rows,omitempty"`
	// Workloads and Answer are the results of Target.
	Workloads []Workload `json:"workloads,omitempty"`
	Answer    string     `json:"answer,omitempty"`
	// Violations names the first of them; Metrics["violations"] counts all.
	Violations []string `json:"violations,omitempty"`
}

// Machine is where a report was made.
type Machine struct {
	Cores      int    `json:"cores"`
	CPU        string `json:"cpu,omitempty"`
	MemoryMiB  uint64 `json:"memory_mib,omitempty"`
	Kernel     string `json:"kernel,omitempty"`
	FileSystem string `json:"file_system,omitempty"` // of the server's data
}

// Failed reports whether a promise was broken.
func (r *Report) Failed() bool { return r.Metrics["violations"] > 0 }

// WriteJSON writes the report as one object.
func (r *Report) WriteJSON(w io.Writer) error {
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	_, err = w.Write(append(b, '\n'))
	return err
}

// rows are the lines of the text, each with the metrics that it shows; a line
// none of whose metrics is known is left out.
var rows = []struct {
	name    string
	metrics []string
	format  string
}{
	{"connects", []string{"connects_per_s", "cpu_us_per_connect"}, "%.0f/s, %.0f µs server CPU each"},
	{"room", []string{"join_s"}, "all viewers had connected, joined and read a page after %.1f s"},
	{"reconnects", []string{"returns_per_s", "cpu_us_per_return", "turned_away"}, "%.0f/s, %.0f µs server CPU each; %.0f handshakes deferred"},
	{"memory", []string{"rss_kib_per_connection", "kernel_kib_per_connection"}, "%.2f KiB/connection in the server, %.2f KiB in the kernel"},
	{"gateways", []string{"gateway_kib_per_connection"}, "%.2f KiB of that in gateway processes, the rest in the store process"},
	{"load average", []string{"load_average_before", "load_average_after"}, "%.2f before, %.2f after"},
	{"idle", []string{"idle_cores"}, "%.3f cores"},
	{"messages", []string{"msgs_per_s", "frames_per_write"}, "%.0f/s, %.2f frames/write"},
	{"messages", []string{"msgs_per_s", "deliveries_per_s"}, "%.0f acknowledged/s, %.0f delivered/s"},
	{"send→ack", []string{"ack_ms_p50", "ack_ms_p90", "ack_ms_p99", "ack_ms_p999", "ack_ms_max"}, "p50 %.3g, p90 %.3g, p99 %.3g, p99.9 %.3g, max %.3g ms"},
	{"send→deliver", []string{"deliver_ms_p50", "deliver_ms_p90", "deliver_ms_p99", "deliver_ms_p999", "deliver_ms_max"}, "p50 %.3g, p90 %.3g, p99 %.3g, p99.9 %.3g, max %.3g ms"},
	{"singles", []string{"single_ms_p50", "single_ms_p99", "single_refused"}, "send→deliver p50 %.3g, p99 %.3g ms; %.0f requests refused"},
	{"", []string{"single_missed"}, "%.0f of their pushes were lost"},
	{"reactions", []string{"reactions_per_s"}, "%.0f/s completed"},
	{"", []string{"reaction_ms_p50", "reaction_ms_p99"}, "p50 %.1f, p99 %.1f ms"},
	{"", []string{"reaction_to_ack_p50"}, "%.2f times a message's send→ack, at p50"},
	{"edits", []string{"edits_per_s", "edit_ms_p50", "edit_ms_p99"}, "%.0f/s, p50 %.1f, p99 %.1f ms"},
	{"joins", []string{"group_joins_per_s", "group_join_ms_p50", "group_join_ms_p99"}, "%.0f/s, p50 %.1f, p99 %.1f ms"},
	{"history", []string{"history_per_s", "history_ms_p50", "history_ms_p99"}, "%.0f pages/s, p50 %.1f, p99 %.1f ms"},
	{"", []string{"changes_refused", "changes_unfinished"}, "these users had %.0f requests rejected, and gave up on %.0f after the load"},
	{"", []string{"changes_behind_s"}, "their requests were %.1f s behind the schedule at the end"},
	{"log", []string{"log_write_ms"}, "%.1f ms for a write"},
	{"ban", []string{"ban_ms", "repaired"}, "answered after %.0f ms; viewers lost %.0f pushes"},
	{"pastes", []string{"paste_ms", "repaired"}, "all stored after %.0f ms; viewers lost %.0f pushes"},
	{"overload", []string{"capacity_share", "refused_per_s", "accepted_ms_p50", "accepted_ms_p99"}, "%.2f of the capacity completed, %.0f sends/s refused; accepted send→deliver p50 %.3g, p99 %.3g ms"},
	{"crowd", []string{"back", "back_pct", "dials"}, "%.0f devices (%.1f %%) were back within the time limit, after %.0f dials"},
	{"", []string{"back_s_p50"}, "half after %.1f s"},
	{"", []string{"back_s_p99"}, "99 %% after %.1f s"},
	{"", []string{"back_s_p100"}, "all after %.1f s"},
	{"recovery", []string{"normal_after_s"}, "normal %.1f s after the highest step"},
	{"recovery", []string{"not_normal_after_s"}, "still not normal %.1f s after the highest step"},
	{"quiet users", []string{"quiet_ms_p50", "quiet_ms_p99", "quiet_ms_max"}, "send→deliver p50 %.1f, p99 %.1f, max %.1f ms"},
	{"", []string{"quiet_refused", "quiet_lost_connections"}, "%.0f requests refused, %.0f connections lost"},
	{"/readyz", []string{"probes_failed", "probes", "probes_ms_max"}, "%.0f of %.0f probes failed; the slowest took %.0f ms"},
	{"", []string{"admin_probes_failed", "admin_probes"}, "%.0f of %.0f failed on the admin port"},
	{"CPU", []string{"server_cpu_s", "server_cores", "harness_cores"}, "server %.1f s (%.2f cores), load generator %.2f cores"},
	{"errors", []string{"refused", "dials", "violations"}, "%.0f rejected requests, %.0f dials, %.0f violations"},
	{"first→last", []string{"spread_ms_p50", "spread_ms_p99", "spread_ms_max"}, "p50 %.3g, p99 %.3g, max %.3g ms between a message's first and last recipient"},
	{"availability", []string{"availability_pct", "available_seconds_pct"}, "%.4f %% of sends acknowledged within 1 s; %.4f %% of seconds met the 99.99 %% target"},
	{"", []string{"seconds_below_goal", "availability_worst_pct"}, "%.0f seconds missed the target, the worst at %.2f %%"},
	{"send delay", []string{"late_ms_p50", "late_ms_p99", "late_ms_max"}, "p50 %.3g, p99 %.3g, max %.3g ms (load generator; included in the latencies above)"},
	{"server", []string{"cpu_us_per_msg", "server_cores", "rss_mb"}, "%.2f µs CPU/message, %.2f cores, peak RSS %.0f MiB"},
	{"leader", []string{"leader_node_cpu_us_per_msg", "leader_node_rss_mb"}, "%.2f µs of that, peak RSS %.0f MiB"},
	{"follower", []string{"follower_node_cpu_us_per_msg", "follower_node_rss_mb"}, "%.2f µs of that, peak RSS %.0f MiB (mean of the followers)"},
	{"gateways", []string{"gateway_cpu_us_per_msg"}, "%.2f µs of that in gateway processes, the rest in the store process"},
	{"sockets", []string{"socket_reads_per_send", "socket_writes_per_send", "socket_writes_per_s"}, "%.2f reads and %.2f writes in the server per message sent; %.0f writes/s"},
	{"apply", []string{"applier_us_per_send"}, "busy for %.2f µs per message sent"},
	{"threads", []string{"busiest_thread_pct"}, "the busiest has %.0f %% of the server's CPU"},
	{"clients", []string{"harness_cpu_us_per_msg", "harness_cores", "lost_connections"}, "%.2f µs CPU/message, %.2f cores; %.0f connections lost"},
	{"fault", []string{"back_ms", "lost_connections", "turned_away", "again"}, "all reconnected after %.0f ms; %.0f connections lost, %.0f handshakes deferred, %.0f messages resent"},
	{"recovery", []string{"recovery_s", "replay_mb"}, "ready %.2f s after the kill, with at most %.0f MiB of log to replay"},
	{"slow readers", []string{"outbox_kib_per_deaf", "rss_kib_per_deaf"}, "up to %.0f KiB queued and %.0f KiB of RSS growth per slow consumer"},
	{"disk", []string{"disk_bytes_per_msg", "flushes"}, "%.0f bytes written/message, %.0f memtables flushed"},
	{"harness", []string{"harness_cpu_us_per_msg", "harness_cores", "harness_allocs_per_msg"}, "%.2f µs CPU/message, %.2f cores, %.2f allocations/message"},
	{"batches", []string{"msgs_per_read", "requests_per_write"}, "%.1f messages/read, %.1f requests/write in the harness"},
	{"watermarks", []string{"marks_per_msg", "marks_told_per_msg"}, "%.2f sent/message, %.2f received/message"},
	{"rate", []string{"msgs_per_s", "load_msgs_per_s", "drain_s"}, "%.0f messages/s, drain included; %.0f under load, %.1f s to drain"},
	{"daily curve", []string{"peak_msgs_per_s", "busy_msgs_per_s", "busy_ack_ms_p99", "daily_rss_mb"}, "peak %.0f messages/s; busy period %.0f/s with ack p99 %.3g ms; peak RSS %.0f MiB"},
	{"debt", []string{"debt_max_mb", "debt_left_mb"}, "up to %.0f MiB of segments waited for compaction, %.0f MiB at the end"},
	{"", []string{"debt_paid_s"}, "none was left %.0f s after the busy period"},
	{"never sent", []string{"unsent"}, "%.0f scheduled messages, not included in the latencies"},
	{"CPU", []string{"cpu_us_per_msg", "harness_cpu_us_per_msg", "cores"}, "%.3f µs/message, including %.3f for the load generator; %.2f cores"},
	{"bytes", []string{"write_amplification", "disk_bytes_per_msg"}, "write amplification %.2f (per 200-byte message), %.0f bytes/message"},
	{"memory", []string{"rss_mb", "gc_pause_ms_p99", "allocs_per_msg"}, "peak RSS %.0f MiB, GC pause p99 %.3f ms, %.4f allocations/message"},
	{"watermarks", []string{"marks_per_msg", "marks_read_for_per_msg"}, "%.2f acknowledged/message, %.4f/message needed a read of old messages"},
	{"flushes", []string{"flushes", "flush_window_s", "records_per_group"}, "%.0f memtables, one every %.2f s; %.0f records per synced write"},
	{"rows", []string{"row_writes_per_msg", "cpu_us_per_row_write"}, "%.2f written/message, %.2f µs CPU each"},
	{"stored", []string{"stored_bytes_per_msg", "merged_bytes_per_msg", "merges"}, "%.0f bytes/message in segments, %.0f written by compactions (%.0f compactions)"},
	{"cold", []string{"loads", "loads_per_s", "evicted", "row_memory_mb"}, "%.0f rows loaded (%.0f/s), %.0f evicted, %.0f MiB of rows in memory"},
	{"cold sends", []string{"cold_msgs_per_s", "cold_ack_ms_p50", "cold_ack_ms_p99", "cold_refused"}, "%.0f messages/s, ack p50 %.3g, p99 %.3g ms; %.0f rejected"},
	{"opened", []string{"open_s", "records_per_s", "open_cpu_s", "rss_mb"}, "in %.2f s (%.0f records/s, %.2f s of CPU), peak RSS %.0f MiB"},
	{"unflushed", []string{"messages", "marks"}, "%.0f sends and %.0f watermarks at the kill"},
	{"last 50", []string{"read_us_head_p50", "read_us_head_p99"}, "from memtables: p50 %.1f, p99 %.1f µs"},
	{"last 50", []string{"read_us_merged_p50", "read_us_merged_p99"}, "from segments, cold: p50 %.1f, p99 %.1f µs"},
	{"DRAM", []string{"machine_memory_ns"}, "%.0f ns latency on a CPU cache miss"},
	{"last 50", []string{"read_us_unmerged_p50", "read_us_unmerged_p99", "load_msgs_per_s"}, "under write load: p50 %.1f, p99 %.1f µs (%.0f messages/s written)"},
	{"forward 1000", []string{"read_us_forward_p50", "read_us_forward_p99"}, "from segments, cold: p50 %.1f, p99 %.1f µs"},
	{"catch-up", []string{"sync_msgs_per_s", "sync_ms"}, "%.0f messages/s, %.0f ms in total"},
	{"trend", []string{"last_to_first"}, "final rate is %.2f of the initial rate"},
	{"uploads", []string{"files_put", "file_put_ms_p50", "file_put_ms_p99"}, "%.0f, p50 %.3g, p99 %.3g ms"},
	{"downloads", []string{"files_got", "file_get_ms_p50", "file_get_ms_p99"}, "%.0f, p50 %.3g, p99 %.3g ms"},
	{"presence", []string{"presence_asked", "presence_ms_p50", "presence_ms_p99"}, "%.0f queries, p50 %.3g, p99 %.3g ms"},
	{"setup", []string{"joins_per_s", "creates_per_s"}, "%.0f users/s, %.0f conversations/s"},
	{"errors", []string{"appends_again", "violations"}, "%.0f appends retried after backpressure, %.0f violations"},
	{"errors", []string{"refused", "repaired", "lost_connections", "violations"}, "%.0f rejected requests, %.0f missed pushes fetched, %.0f connections lost, %.0f violations"},
	{"sessions", []string{"connections", "returners", "caught_up"}, "%.0f, plus %.0f reconnected at the end; %.0f messages read from history"},
	{"", []string{"reread"}, "%.0f messages read back after the run"},
	{"faults", []string{"kills", "restarts", "stalls", "full_disks"}, "%.0f kills, %.0f restarts, %.0f stalls of 3 s, %.0f full disks of 5 s"},
	{"", []string{"down_s_max", "cut_off"}, "longest downtime %.2f s; %.0f connections dropped"},
	{"errors", []string{"refused", "pushes_lost", "violations"}, "%.0f rejected requests, %.0f pushes lost, %.0f violations"},
	{"", []string{"load_refused", "read_back_refused"}, "%.0f requests were rejected up to the end of the load, %.0f while reading back"},
}

// WriteText writes the report for a person.
func (r *Report) WriteText(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\ncommit %s\n%d cores (%s), %d MiB, %s, %s; other processes used %.1f %% of the CPU\n", r.Command, r.Commit,
		r.Machine.Cores, cmp.Or(r.Machine.CPU, "?"), r.Machine.MemoryMiB, cmp.Or(r.Machine.Kernel, "?"), cmp.Or(r.Machine.FileSystem, "file system unknown"), r.ForeignCPU)
	for i, name := range slices.Sorted(maps.Keys(r.Params)) {
		fmt.Fprintf(&b, "%s%s %v", map[bool]string{true: "", false: ", "}[i == 0], strings.ReplaceAll(name, "_", " "), r.Params[name])
	}
	b.WriteString("\n\n")
	for _, row := range rows {
		values, known := make([]any, len(row.metrics)), true
		for i, name := range row.metrics {
			v, ok := r.Metrics[name]
			values[i], known = v, known && ok
		}
		if known {
			fmt.Fprintf(&b, "%-13s "+row.format+"\n", append([]any{row.name}, values...)...)
		}
	}
	b.WriteString(growthWords(r.Metrics))
	r.writeCauses(&b)
	r.writeCompressed(&b)
	r.writeStages(&b)
	r.writeCaps(&b)
	r.writeWay(&b)
	r.writeRows(&b)
	r.writeFits(&b)
	r.writeBaselines(&b)
	r.writeWorkloads(&b)
	for _, v := range r.Violations {
		fmt.Fprintf(&b, "VIOLATION     %s\n", v)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// report puts together what was measured.
func (r *run) report(metrics map[string]float64) *Report {
	t := r.others
	for _, u := range r.came {
		u.mu.Lock()
		t.add(u.tally)
		u.mu.Unlock()
	}
	seconds := r.Scenario.Duration.Seconds()
	metrics["msgs_per_s"] = float64(t.acknowledged) / seconds
	metrics["deliveries_per_s"] = float64(t.delivered) / seconds
	ack, deliver := r.latencies.merged()
	addPercentiles(metrics, "ack", ack)
	addPercentiles(metrics, "deliver", deliver)
	if deliver.TotalCount() > 0 {
		metrics["deliver_ms_mean"] = deliver.Mean() / 1000
	}
	addPercentiles(metrics, "late", r.late)
	for what, name := range asideNames {
		addPercentiles(metrics, name, r.asides.of[what])
	}
	if r.Scenario.InFlight == 0 { // a closed loop wants nothing sent while the server is away
		r.ledger.addAvailability(metrics)
	}
	r.addTotals(metrics, &t)
	r.addGrowth(metrics)
	dir := ""
	if r.Server != nil {
		dir = r.Server.Data()
	}
	report := &Report{
		Schema: schema, Command: command(), Commit: commit(), Machine: thisMachine(dir),
		Params: r.Scenario.params(), Metrics: metrics, Baselines: map[string]map[string]float64{},
		Course: r.ledger.course(r.before, ack, deliver), Vitals: r.vitals, Way: wayBetween(&r.before, &r.after),
	}
	report.ForeignCPU = r.addUsage(metrics, r.before, r.after, float64(t.acknowledged))
	if r.before.pid == r.after.pid { // a restart resets the counters
		addServerCosts(metrics, r.before.metrics, r.after.metrics, float64(t.windowWrites), float64(t.acknowledged), seconds)
	}
	if r.trust != nil {
		report.Params["tls"] = true
	}
	r.addParts(report, float64(t.acknowledged))
	r.flaws.mu.Lock()
	defer r.flaws.mu.Unlock()
	metrics["violations"] = float64(r.flaws.count)
	for kind, n := range r.flaws.kinds {
		metrics["violations_"+kind] = float64(n)
	}
	report.Violations = slices.Clone(r.flaws.first)
	return report
}

// addTotals adds what was counted over the whole run.
func (r *run) addTotals(metrics map[string]float64, t *tally) {
	metrics["messages"] = float64(t.messages)
	metrics["refused"] = 0
	for code, n := range t.refused {
		metrics["refused"] += float64(n)
		metrics["refused_"+code.String()] = float64(n)
	}
	addCauses(metrics, t.causes)
	metrics["read_back_refused"] = float64(t.refusedReadBack)
	metrics["load_refused"] = metrics["refused"] - metrics["read_back_refused"]
	metrics["pushes_lost"] = float64(t.pushesLost)
	metrics["connections"] = float64(t.connections)
	metrics["caught_up"] = float64(t.caughtUp)
	metrics["reread"] = float64(r.reread)
	metrics["files_put"], metrics["files_got"], metrics["presence_asked"] = float64(t.filesPut), float64(t.filesGot), float64(t.wondered)
	if len(r.Scenario.Troubles) > 0 {
		for _, t := range troubles {
			metrics[t.count] = float64(r.met[t.name])
		}
		metrics["cut_off"], metrics["down_s_max"] = float64(r.lost.Load()), r.downMax.Seconds()
	}
	if r.Scenario.Receipts && t.messages > 0 {
		metrics["marks_per_msg"] = float64(t.marks) / float64(t.messages)
		metrics["marks_told_per_msg"] = float64(t.marksTold) / float64(t.messages)
	}
	if t.reads > 0 && t.writes > 0 {
		metrics["msgs_per_read"] = float64(t.read) / float64(t.reads)
		metrics["requests_per_write"] = float64(t.written) / float64(t.writes)
	}
}

// addUsage adds what the processes cost in the measured window, and returns the
// share of the machine that neither of them took.
func (r *run) addUsage(metrics map[string]float64, before, after usage, messages float64) float64 {
	wall := after.at.Sub(before.at)
	harness := after.harness - before.harness
	server := after.server - before.server
	if messages > 0 {
		metrics["harness_allocs_per_msg"] = float64(after.allocations-before.allocations) / messages
	}
	if messages > 0 && harness > 0 {
		metrics["harness_cpu_us_per_msg"] = float64(harness.Microseconds()) / messages
		metrics["harness_cores"] = harness.Seconds() / wall.Seconds()
	}
	taken := after.machine - before.machine - harness - server
	foreign := max(0, 100*taken.Seconds()/(wall.Seconds()*float64(thisMachine("").Cores)))
	if r.Server == nil {
		return foreign
	}
	if messages > 0 && server > 0 {
		metrics["cpu_us_per_msg"] = float64(server.Microseconds()) / messages
		metrics["server_cores"] = server.Seconds() / wall.Seconds()
		metrics["disk_bytes_per_msg"] = float64(after.written-before.written) / messages
	}
	if before.metrics != nil && after.metrics != nil && r.met["kill"]+r.met["restart"] == 0 {
		metrics["flushes"] = after.metrics[flushesMetric] - before.metrics[flushesMetric]
	}
	if resident := r.Server.resident(); resident > 0 {
		metrics["rss_mb"] = float64(resident) / (1 << 20)
	}
	return foreign
}

// command is this process's own, as it was called.
func command() string {
	arguments := slices.Clone(os.Args)
	arguments[0] = "parley"
	return strings.Join(arguments, " ")
}

// commit is what this binary was built from; an asterisk says that it was
// changed since.
func commit() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	revision, changed := "unknown", ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			changed = "*"
		}
	}
	return revision + changed
}
