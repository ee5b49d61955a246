package placement

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// A node's load is the sum of the weights of its replicas, or of those that lead; see usage.

// rebalanceMargin is the repairMargin of an operator's rebalance, once bytes or commands count. It
// is smaller, so that self-repair leaves the result alone.
const rebalanceMargin = repairMargin / 2

func (l *Layout) region(s *Shard) string { return l.node(s.Replicas[0]).Region }

// loads returns the load of each node, from the first n replicas of each shard.
func (l *Layout) loads(weight func(*Shard) int64, n int) map[string]int64 {
	load := make(map[string]int64, len(l.Nodes))
	for i := range l.Shards {
		s := &l.Shards[i]
		for _, address := range s.Replicas[:min(n, len(s.Replicas))] {
			load[address] += weight(s)
		}
	}
	return load
}

// evens reports whether moving a weight between two loads is worth it. margin is a percentage.
func evens(from, to, weight, margin int64) bool { return to+weight+from*margin/100 < from }

func (l *Layout) margin() int64 {
	if l.usage.measured {
		return rebalanceMargin
	}
	return 0
}

// inZone counts the replicas in a zone, except the one at an address.
func (l *Layout) inZone(s *Shard, zone, except string) (n int) {
	for _, address := range s.Replicas {
		if zone != "" && address != except && l.zone(l.node(address)) == zone {
			n++
		}
	}
	return n
}

// candidate returns the best node for a replica that replaces the one at an address, or nil. It
// prefers a region and a zone with few of the shard's replicas, then ample disk space, and then a low load.
func (l *Layout) candidate(s *Shard, want target, replaced string, load map[string]int64) (best *Node) {
	var zones []string // of the replicas that stay
	for _, address := range s.Replicas {
		if zone := l.zone(l.node(address)); zone != "" && address != replaced {
			zones = append(zones, zone)
		}
	}
	var cheapest, fewest, bestTight int
	var lowest int64
	for i := range l.Nodes {
		n, neighbours, tight := &l.Nodes[i], 0, 0
		if !l.admits(s, want, n, replaced) || n.Drained || n.Down || !l.hasRoom(n.Address, s, freeMin) {
			continue
		}
		for _, zone := range zones {
			if zone == l.zone(n) {
				neighbours++
			}
		}
		if !l.hasRoom(n.Address, s, freeRoomy) {
			tight = 1
		}
		cost := l.regionCost(s, n, replaced)
		better := best == nil || cmp.Or(cost-cheapest, neighbours-fewest, tight-bestTight, cmp.Compare(load[n.Address], lowest)) < 0
		if better && !slices.Contains(s.Replicas, n.Address) {
			best, cheapest, fewest, bestTight, lowest = n, cost, neighbours, tight, load[n.Address]
		}
	}
	return best
}

// fill gives a shard n replicas, in a region unless the layout is spread, and keeps as many as it can.
func (l *Layout) fill(s *Shard, region string, n int) error {
	want, had := target{region, n}, s.Replicas
	s.Replicas = nil
	for _, address := range had {
		if node := l.node(address); len(s.Replicas) < n && !node.Drained && l.admits(s, want, node, "") {
			s.Replicas = append(s.Replicas, address)
		}
	}
	for len(s.Replicas) < n {
		to := l.candidate(s, want, "", l.loads(l.keeping, NodesMax))
		if to == nil {
			where := ""
			if l.regions.Spread {
				where = fmt.Sprintf(" with at most %d in each region", regionMax(n))
			} else if region != "" {
				where = " in the region " + region
			}
			return refuse(`shard %d needs %d nodes%s, but only %d are reachable, not drained and have disk space; `+
				`run "parley cluster add --spare" first`, s.From, n, where, len(s.Replicas))
		}
		s.Replicas = append(s.Replicas, to.Address)
		l.occupy(to.Address, l.bytes(s))
	}
	return nil
}

// improvement is a move of a replica that makes a layout better.
type improvement struct {
	from, to, why string
	gain          int64 // for comparing moves
}

// improve finds a move that spreads a shard over more regions or zones, or else frees a full disk or evens out
// the load. The last is not a reason to move the replica at keep.
func (l *Layout) improve(s *Shard, load map[string]int64, margin int64, keep string) (improvement, bool) {
	busiest := slices.Clone(s.Replicas)
	slices.Reverse(busiest) // among equals, leave the leader where it is
	slices.SortStableFunc(busiest, func(a, b string) int { return cmp.Compare(load[b], load[a]) })
	for _, from := range busiest {
		to := l.candidate(s, l.targetOf(s), from, load)
		if to == nil || !l.hasRoom(to.Address, s, freeRoomy) {
			continue
		}
		cost := l.regionCost(s, to, from) - l.regionCost(s, l.node(from), from)
		switch neighbours := l.inZone(s, l.zone(to), from) - l.inZone(s, l.zone(l.node(from)), from); {
		case cost < 0:
			return improvement{from, to.Address, "the shard needs a replica in the region " + to.Region, math.MaxInt64}, true
		case cost > 0, neighbours > 0:
		case l.relieves(from, s):
			return improvement{from, to.Address, from + " is short of disk space", math.MaxInt64}, true
		case neighbours < 0:
			return improvement{from, to.Address, "that spreads the shard over more zones", math.MaxInt64 - 1}, true
		case from != keep && evens(load[from], load[to.Address], l.keeping(s), margin):
			return improvement{from, to.Address, "that evens out the nodes", load[from] - load[to.Address]}, true
		}
	}
	return improvement{}, false
}

func (l *Layout) moveReplica(s *Shard, from, to string, load map[string]int64) {
	s.Replicas[slices.Index(s.Replicas, from)] = to
	load[from] -= l.keeping(s)
	load[to] += l.keeping(s)
	l.occupy(from, -l.bytes(s))
	l.occupy(to, l.bytes(s))
}

func (l *Layout) moveLeader(s *Shard, to string, load map[string]int64) {
	from := s.Replicas[0]
	s.Replicas[slices.Index(s.Replicas, to)], s.Replicas[0] = from, to
	load[from] -= l.leading(s)
	load[to] += l.leading(s)
}

// balanceReplicas improves the layout while it can. It ends because no move fills a disk, and each
// frees a full one, lowers the cost of the regions or the number of pairs in one zone, or lowers the sum of the squared loads.
func (l *Layout) balanceReplicas() {
	load := l.loads(l.keeping, NodesMax)
	for moved := true; moved; {
		moved = false
		for i := range l.Shards { // one move each, so that the shards end up on different nodes
			if m, ok := l.improve(&l.Shards[i], load, l.margin(), ""); ok {
				l.moveReplica(&l.Shards[i], m.from, m.to, load)
				moved = true
			}
		}
	}
}

// balanceLeaders changes the leaders of some shards while that brings them to the preferred region, or evens out the load.
func (l *Layout) balanceLeaders(shards ...*Shard) {
	load := l.loads(l.leading, 1)
	for moved := true; moved; {
		moved = false
		for _, s := range shards {
			for _, to := range s.Replicas {
				from := s.Replicas[0]
				gain := l.preference(to) - l.preference(from)
				better := gain > 0 || (gain == 0 && evens(load[from], load[to], l.leading(s), l.margin()))
				if !l.node(to).Down && (l.node(from).Down || better) {
					l.moveLeader(s, to, load)
					moved = true
				}
			}
		}
	}
}

// groupLeaders exchanges the replicas of equally large shards so that neighbours have the same
// leader, beginning with that of shard 0. The halves of a split have their parent's leader, so a
// new cluster then needs a few transfers instead of one for most shards.
func (l *Layout) groupLeaders(first string) {
	bySize := make(map[int][][]string)
	for _, s := range l.Shards {
		bySize[size(s.Range)] = append(bySize[size(s.Range)], s.Replicas)
	}
	key := func(replicas []string) string {
		if replicas[0] == first {
			return ""
		}
		return replicas[0]
	}
	for _, lists := range bySize {
		slices.SortStableFunc(lists, func(a, b []string) int { return cmp.Compare(key(a), key(b)) })
	}
	for i := range l.Shards {
		n := size(l.Shards[i].Range)
		l.Shards[i].Replicas, bySize[n] = bySize[n][0], bySize[n][1:]
	}
}
