package bench

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// causePrefix begins the name of each metric that counts refused requests or failed connections of one cause.
const causePrefix = "cause_"

func addCauses(metrics map[string]float64, causes map[string]int) {
	for cause, n := range causes {
		metrics[causePrefix+cause] += float64(n)
	}
}

func (r *Report) writeCauses(b *strings.Builder) {
	for _, name := range slices.Sorted(maps.Keys(r.Metrics)) {
		if cause, ok := strings.CutPrefix(name, causePrefix); ok {
			fmt.Fprintf(b, "%-13s %.0f %s\n", "cause", r.Metrics[name], cause)
		}
	}
}
