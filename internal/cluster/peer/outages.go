package peer

import (
	"maps"
	"slices"
	"strings"
)

// WithOutages adds the outside services that the nodes cannot use to Health.Degraded, for an operator to read.
func (s *Status) WithOutages(h Health) Health {
	if h.Cause != "" {
		return h
	}
	nodes := map[string][]string{}
	for i := range s.Nodes {
		for _, service := range s.Nodes[i].Failing {
			nodes[service] = append(nodes[service], s.Nodes[i].Address)
		}
	}
	for _, service := range slices.Sorted(maps.Keys(nodes)) {
		h.Degraded = strings.TrimPrefix(h.Degraded+"; "+service+" is failing for "+strings.Join(nodes[service], ", "), "; ")
	}
	return h
}
