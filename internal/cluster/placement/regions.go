package placement

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The layouts of a cluster over regions.
const (
	Home   = "home"   // all replicas of a shard are in one region
	Spread = "spread" // every shard keeps a majority when any one region is lost
)

const spreadMin = 3 // the fewest replicas and regions of the spread layout

// Regions says how replicas are placed over regions. The zero value is the home layout.
type Regions struct {
	Spread bool   `json:"spread,omitempty"`
	Leader string `json:"leader,omitempty"` // the preferred region for leaders; only with Spread
}

// regionMax returns how many of a spread shard's replicas one region may hold.
func regionMax(replicas int) int { return max(1, (replicas-1)/2) }

// regionOf returns the region of a node, or "" if it has none or is unknown.
func (l *Layout) regionOf(address string) string {
	if n := l.node(address); n != nil {
		return n.Region
	}
	return ""
}

// inRegion counts the replicas in a region, except the one at an address.
func (l *Layout) inRegion(replicas []string, region, except string) (n int) {
	for _, address := range replicas {
		if address != except && l.regionOf(address) == region {
			n++
		}
	}
	return n
}

// zone returns a node's zone. Two regions may use the same name for different zones.
func (l *Layout) zone(n *Node) string {
	if l.regions.Spread && n.Zone != "" {
		return n.Region + "/" + n.Zone
	}
	return n.Zone
}

// target is what a shard should have. The spread layout ignores home.
type target struct {
	home     string
	replicas int
}

func (l *Layout) targetOf(s *Shard) target { return target{l.region(s), len(s.Replicas)} }

// admits reports whether a node's region may take a replica of a shard in place of the one at an address.
func (l *Layout) admits(s *Shard, want target, n *Node, replaced string) bool {
	if !l.regions.Spread {
		return n.Region == want.home
	}
	return n.Region != "" && l.inRegion(s.Replicas, n.Region, replaced) < regionMax(want.replicas)
}

// regionCost is lowest for a node in the region with the fewest other replicas, and among those in the leaders' region.
func (l *Layout) regionCost(s *Shard, n *Node, replaced string) int {
	if !l.regions.Spread {
		return 0
	}
	return 2*l.inRegion(s.Replicas, n.Region, replaced) - l.preference(n.Address)
}

// preference is 1 for a node in the preferred region for leaders, and otherwise 0.
func (l *Layout) preference(address string) int {
	if l.regions.Leader != "" && l.regionOf(address) == l.regions.Leader {
		return 1
	}
	return 0
}

// outageRegion returns the region whose outage keeps a replica from being rebuilt.
func (l *Layout) outageRegion(s *Shard, address string) string {
	if l.regions.Spread {
		return l.regionOf(address)
	}
	return l.region(s)
}

// nodesByRegion counts the nodes that may hold replicas.
type nodesByRegion map[string]int

func countNodes(nodes []Node) nodesByRegion {
	counts := nodesByRegion{}
	for _, n := range nodes {
		if !n.Drained {
			counts[n.Region]++
		}
	}
	return counts
}

// String lists the regions for an error message.
func (c nodesByRegion) String() string {
	var parts []string
	for _, region := range slices.Sorted(maps.Keys(c)) {
		parts = append(parts, fmt.Sprintf("%d in %s", c[region], cmp.Or(region, "no region")))
	}
	return "nodes: " + strings.Join(parts, ", ")
}

func (c nodesByRegion) canSpread(replicas int) bool {
	places := 0
	for region, nodes := range c {
		if region != "" {
			places += min(nodes, regionMax(replicas))
		}
	}
	return replicas >= spreadMin && places >= replicas
}

// setRegions applies Change.Layout and Change.LeaderRegion. The rebalance that follows spreads the replicas.
func (c *Change) setRegions(l *Layout) error {
	if c.Layout == "" && c.LeaderRegion == nil {
		return nil
	}
	leader, nodes := *cmp.Or(c.LeaderRegion, &l.regions.Leader), countNodes(l.Nodes)
	switch {
	case !c.Rebalance:
		return refuse("a change of the layout requires a rebalance")
	case c.Layout != "" && c.Layout != Home && c.Layout != Spread:
		return refuse("--set-layout (%.20q) must be %s or %s", c.Layout, Spread, Home)
	case leader != "" && nodes[leader] == 0:
		return refuse("no node is in the leaders' region %.64q (%v); choose another with --set-leader-region", leader, nodes)
	case c.Layout == "" && !l.regions.Spread:
		return refuse("in the home layout, leaders are where their shards are; add --set-layout spread, or --set-layout home to move all shards")
	case c.Layout != Home:
		l.regions = Regions{Spread: true, Leader: leader}
		return nil
	}
	l.regions = Regions{}
	home := cmp.Or(leader, l.region(&l.Shards[0]))
	for i := range l.Shards {
		if err := l.fill(&l.Shards[i], home, cmp.Or(c.Replicas, len(l.Shards[i].Replicas))); err != nil {
			return err
		}
	}
	return nil
}
