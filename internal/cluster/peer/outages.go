package peer

import (
	"maps"
	"slices"
	"strings"
)

// WithOutages adds the outside services that the nodes cannot use, and their Breaches, to Health.Degraded.
func (s *Status) WithOutages(h Health) Health {
	if h.Cause != "" {
		return h
	}
	nodes := map[string][]string{}
	add := func(fault string, n *Node) { nodes[fault] = append(nodes[fault], n.Address) }
	for i := range s.Nodes {
		for _, service := range s.Nodes[i].Failing {
			add(service+" is failing for ", &s.Nodes[i])
		}
		for _, breach := range s.Nodes[i].Breaches {
			add(breach+", as reported by ", &s.Nodes[i])
		}
	}
	for _, fault := range slices.Sorted(maps.Keys(nodes)) {
		h.Degraded = strings.TrimPrefix(h.Degraded+"; "+fault+strings.Join(nodes[fault], ", "), "; ")
	}
	return h
}
