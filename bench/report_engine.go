package bench

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// stagePrefix begins the metrics that say what each stage costs.
const stagePrefix = "cpu_us_per_msg_"

// writeStages writes the stages of a run on a store, the dearest first.
func (r *Report) writeStages(b *strings.Builder) {
	var names []string
	for name := range r.Metrics {
		if strings.HasPrefix(name, stagePrefix) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return
	}
	slices.SortFunc(names, func(x, y string) int {
		switch {
		case r.Metrics[x] > r.Metrics[y]:
			return -1
		case r.Metrics[x] < r.Metrics[y]:
			return 1
		}
		return strings.Compare(x, y)
	})
	for i, name := range names {
		names[i] = fmt.Sprintf("%s %.3f", strings.TrimPrefix(name, stagePrefix), r.Metrics[name])
	}
	fmt.Fprintf(b, "%-13s %s µs/message\n", "stages", strings.Join(names, ", "))
}

// column is a column of the table of baselines.
type column struct{ head, metric, format string }

var comparisons = []column{
	{"messages/s", "msgs_per_s", "%.0f"},
	{"spread", "msgs_per_s_spread", "%.2f"},
	{"µs CPU", "cpu_us_per_msg", "%.2f"},
	{"write amp", "write_amplification", "%.2f"},
	{"ack p50", "ack_ms_p50", "%.3g"},
	{"ack p99", "ack_ms_p99", "%.3g"},
	{"reconn/s", "returns_per_s", "%.0f"},
	{"µs CPU", "cpu_us_per_return", "%.0f"},
	{"p99", "deliver_ms_p99", "%.3g"},
	{"frames", "frames_per_write", "%.2f"},
	{"ratio", "ratio", "%.2f"},
	{"min", "ratio_min", "%.2f"},
	{"max", "ratio_max", "%.2f"},
	{"under load", "load_ratio", "%.2f"},
	{"CPU ratio", "cpu_ratio", "%.2f"},
	{"min", "cpu_ratio_min", "%.2f"},
	{"max", "cpu_ratio_max", "%.2f"},
	{"leader ratio", "leader_cpu_ratio", "%.2f"},
	{"extra µs", "cpu_more_us", "%.2f"},
	{"CPU ratio", "return_cpu_ratio", "%.2f"},
	{"ack p50 ratio", "ack_p50_ratio", "%.2f"},
	{"p50 ratio", "p50_ratio", "%.2f"},
	{"p99 ratio", "p99_ratio", "%.2f"},
}

// writeBaselines writes what something was compared with, under itself. Columns of
// which nobody has a figure are left out.
func (r *Report) writeBaselines(b *strings.Builder) {
	if len(r.Baselines) == 0 {
		return
	}
	columns := slices.DeleteFunc(slices.Clone(comparisons), func(c column) bool {
		_, known := r.Metrics[c.metric]
		for _, m := range r.Baselines {
			_, has := m[c.metric]
			known = known || has
		}
		return !known
	})
	fmt.Fprintf(b, "\n%-18s", "")
	for _, c := range columns {
		fmt.Fprintf(b, " %10s", c.head)
	}
	b.WriteString("\n")
	line := func(name string, m map[string]float64) {
		fmt.Fprintf(b, "%-18s", name)
		for _, c := range columns {
			cell := ""
			if v, ok := m[c.metric]; ok {
				cell = fmt.Sprintf(c.format, v)
			}
			fmt.Fprintf(b, " %10s", cell)
		}
		b.WriteString("\n")
	}
	self := "engine"
	if backend, ok := r.Params["backend"]; ok {
		self = fmt.Sprint(backend)
	}
	line(self, r.Metrics)
	for _, name := range slices.Sorted(maps.Keys(r.Baselines)) {
		line(name, r.Baselines[name])
	}
}
