package placement

import (
	"fmt"
	"slices"
	"strings"
)

// layoutProblem says how the replicas violate the cluster's layout, or returns "". A pending plan is still moving them.
func (p *plan) layoutProblem(seen *Observation) string {
	if p.Unplanned != "" {
		return p.Unplanned
	}
	l, err := p.current(seen, p.Jobs)
	if err != nil || p.Pending {
		return ""
	}
	for i := range l.Shards {
		if why := l.misplaced(&l.Shards[i]); why != "" {
			return fmt.Sprintf("shard %d %s", l.Shards[i].From, why)
		}
	}
	return ""
}

func (l *Layout) misplaced(s *Shard) string {
	regions := l.regionsOf(s.Replicas)
	if !l.regions.Spread {
		if len(regions) < 2 {
			return ""
		}
		return fmt.Sprintf(`has replicas in the regions %s, but the layout is home; run "parley cluster rebalance --set-layout spread" `+
			`with nodes in three regions, or "parley cluster rebalance --set-layout home"`, strings.Join(regions, ", "))
	}
	for _, address := range s.Replicas {
		switch n := l.node(address); {
		case n.Region == "" && n.Down: // its region is unknown
			return ""
		case n.Region == "":
			return fmt.Sprintf("has a replica on %s, which has no --region", address)
		}
	}
	for _, region := range regions {
		if n := l.inRegion(s.Replicas, region, ""); 2*n >= len(s.Replicas) {
			return fmt.Sprintf(`has %d of its %d replicas in the region %s, and would not survive its loss; `+
				`with nodes in three regions, run "parley cluster rebalance --set-replicas 3"`, n, len(s.Replicas), region)
		}
	}
	if leader := l.regions.Leader; leader != "" && !slices.Contains(regions, leader) {
		return fmt.Sprintf(`has no replica in the leaders' region %s; add a node there, or run "parley cluster rebalance --set-leader-region"`,
			leader)
	}
	return ""
}

// regionsOf returns the distinct regions of some nodes, in order.
func (l *Layout) regionsOf(addresses []string) (regions []string) {
	for _, address := range addresses {
		if region := l.regionOf(address); region != "" {
			regions = append(regions, region)
		}
	}
	slices.Sort(regions)
	return slices.Compact(regions)
}

// homes returns the regions that hold all replicas of some shard.
func (l *Layout) homes() []string {
	var leaders []string
	for _, s := range l.Shards {
		if len(l.regionsOf(s.Replicas)) == 1 {
			leaders = append(leaders, s.Replicas[0])
		}
	}
	return l.regionsOf(leaders)
}

// homesWarning returns a warning if the shards have different home regions, or else "".
func (l *Layout) homesWarning() string {
	homes := l.homes()
	if len(homes) < 2 {
		return ""
	}
	return fmt.Sprintf("the shards have different home regions (%s). Users and conversations are hashed over all shards, so losing "+
		"one region, or a link between them, stops most chats in every region. See docs/operate/regions.md", strings.Join(homes, ", "))
}

// DescribeLayout returns a line about the cluster's layout, or "" if it has no regions.
func (r *Report) DescribeLayout() string {
	l := Layout{Nodes: r.Nodes}
	for _, s := range r.Shards {
		l.Shards = append(l.Shards, s.Shard)
	}
	switch homes := l.homes(); {
	case r.Regions.Leader != "":
		return "layout: spread over regions; leaders prefer " + r.Regions.Leader
	case r.Regions.Spread:
		return "layout: spread over regions"
	case len(homes) > 1:
		return "layout: home; warning: " + l.homesWarning()
	case len(homes) == 1:
		return "layout: home region " + homes[0]
	}
	return ""
}
