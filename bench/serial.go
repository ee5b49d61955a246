package bench

import (
	"fmt"
	"strings"
)

// serialStages run on one goroutine each, so more cores do not make them faster.
var serialStages = []struct{ stage, name string }{{"apply", "applier"}, {"poller", "poller"}, {"commit", "log writer"}}

// addCaps adds the rate at which each serial stage would fill one core. It is computed from the stage's CPU per message.
func addCaps(m map[string]float64) {
	for _, s := range serialStages {
		if cost := m[stagePrefix+s.stage]; cost > 0 {
			m[capPrefix+s.stage] = 1e6 / cost
		}
	}
}

const capPrefix = "computed_cap_per_s_"

// capsOf describes the serial stages of a run. It is empty without a profile.
func capsOf(m map[string]float64) string {
	var parts []string
	for _, s := range serialStages {
		if rate, known := m[capPrefix+s.stage]; known {
			parts = append(parts, fmt.Sprintf("%s %.2f µs, cap %s/s", s.name, m[stagePrefix+s.stage], thousands(rate)))
		}
	}
	return strings.Join(parts, "; ")
}

func (r *Report) writeCaps(b *strings.Builder) {
	if caps := capsOf(r.Metrics); caps != "" {
		fmt.Fprintf(b, "%-13s %s (caps are computed, not measured)\n", "serial stages", caps)
	}
}
