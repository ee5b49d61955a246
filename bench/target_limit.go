package bench

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A resource is something that a load can saturate.
type resource struct {
	name string
	busy float64 // from 0 to 1
}

const (
	// saturatedCPU is the share of all cores from which the CPU is the limit. It goes first: with
	// group commits, the log is writing most of the time under any load.
	saturatedCPU = 0.85
	// saturatedStage is the same for a stage that does one thing at a time. Stages also wait for each other.
	saturatedStage = 0.6
)

// limitOf names what limited a run, followed by the measurements that say so. An engine's run
// is taken under load, or with its drain if it is the steady state.
func limitOf(r *Report, steady bool) string {
	m, machine := r.Metrics, float64(r.Machine.Cores)
	stages := []resource{{"log writes", m["log_write_share"]}}
	if share, profiled := m["apply_share"]; profiled {
		stages = append(stages, resource{"the applier", share})
	}
	if share, profiled := m["poller_share"]; profiled {
		stages = append(stages, resource{"the poller", share})
	}
	cores, refused := m["load_cores"], m["appends_again"]+m["sends_again"]
	var parts []string
	if _, sockets := m["server_cores"]; sockets {
		cores, refused = m["server_cores"]+m["harness_cores"], m["refused"]
		stages = append(stages, resource{"the generator's thread", m["harness_cores"]})
		parts = []string{"server " + percent(m["server_cores"]/machine), "generator " + percent(m["harness_cores"]/machine)}
	} else {
		if steady && m["load_msgs_per_s"] > 0 {
			cores = m["cores"]
			for i := range stages { // they rest during the drain
				stages[i].busy *= m["msgs_per_s"] / m["load_msgs_per_s"]
			}
		}
		parts = costliest(m)
		if !steady && len(parts) > 0 { // the profile covers more than the load
			parts[0] = "per message, including the compactions after the load: " + parts[0]
		}
	}
	cpu := min(1, cores/machine+r.ForeignCPU/100)
	if r.ForeignCPU >= 5 {
		parts = slices.Insert(parts, 0, "other processes "+percent(r.ForeignCPU/100))
	}
	slices.SortStableFunc(stages, func(a, b resource) int { return cmp.Compare(b.busy, a.busy) })
	limit := "waiting for replies, with nothing saturated"
	switch {
	case cpu >= saturatedCPU:
		limit = "CPU"
	case stages[0].busy >= saturatedStage:
		limit = stages[0].name
	case refused > m["messages"]/100:
		limit = "backpressure"
	}
	text := fmt.Sprintf("%s. Busy: CPU %s", limit, percent(cpu))
	if len(parts) > 0 {
		text += " (" + strings.Join(parts, ", ") + ")"
	}
	for _, s := range stages {
		text += ", " + s.name + " " + percent(s.busy)
	}
	return fmt.Sprintf("%s; %s refusals", text, thousands(refused))
}

// costliest returns the engine's three stages with the most CPU per message, and the generator's.
func costliest(m map[string]float64) (parts []string) {
	var stages []string
	for name := range m {
		if strings.HasPrefix(name, stagePrefix) {
			stages = append(stages, name)
		}
	}
	if len(stages) == 0 {
		return nil
	}
	slices.SortFunc(stages, func(a, b string) int { return cmp.Or(cmp.Compare(m[b], m[a]), cmp.Compare(a, b)) })
	for _, name := range stages[:min(3, len(stages))] {
		parts = append(parts, fmt.Sprintf("%s %.2f µs", strings.TrimPrefix(name, stagePrefix), m[name]))
	}
	return append(parts, fmt.Sprintf("generator %.2f µs", m["harness_cpu_us_per_msg"]))
}

func percent(share float64) string { return fmt.Sprintf("%.0f %%", 100*share) }
