package placement

import (
	"cmp"
	"slices"
)

// A node's load is the number of partitions that it holds, because conversations and users are
// spread over the partitions by hash.

func (l *Layout) region(s *Shard) string { return l.node(s.Replicas[0]).Region }

// loads returns the load of each node, from the first n replicas of each shard.
func (l *Layout) loads(n int) map[string]int {
	load := make(map[string]int, len(l.Nodes))
	for _, s := range l.Shards {
		for _, address := range s.Replicas[:min(n, len(s.Replicas))] {
			load[address] += size(s.Range)
		}
	}
	return load
}

// inZone counts the replicas in a zone, except the one at an address.
func (l *Layout) inZone(s *Shard, zone, except string) (n int) {
	for _, address := range s.Replicas {
		if zone != "" && address != except && l.node(address).Zone == zone {
			n++
		}
	}
	return n
}

// candidate returns the best node for a replica that replaces the one at an address, or nil. It
// prefers a zone with few of the shard's replicas, and then a low load.
func (l *Layout) candidate(s *Shard, region, replaced string, load map[string]int) (best *Node) {
	var zones []string // of the replicas that stay
	for _, address := range s.Replicas {
		if zone := l.node(address).Zone; zone != "" && address != replaced {
			zones = append(zones, zone)
		}
	}
	var fewest, lowest int
	for i := range l.Nodes {
		n, neighbours := &l.Nodes[i], 0
		if n.Region != region || n.Drained || n.Down {
			continue
		}
		for _, zone := range zones {
			if zone == n.Zone {
				neighbours++
			}
		}
		if (best == nil || cmp.Or(neighbours-fewest, load[n.Address]-lowest) < 0) && !slices.Contains(s.Replicas, n.Address) {
			best, fewest, lowest = n, neighbours, load[n.Address]
		}
	}
	return best
}

// fill gives a shard n replicas in a region, and keeps as many as it can.
func (l *Layout) fill(s *Shard, region string, n int) error {
	s.Replicas = slices.DeleteFunc(s.Replicas, func(address string) bool { return l.node(address).Drained || l.node(address).Region != region })
	s.Replicas = s.Replicas[:min(n, len(s.Replicas))]
	for len(s.Replicas) < n {
		to := l.candidate(s, region, "", l.loads(NodesMax))
		if to == nil {
			where := ""
			if region != "" {
				where = " in the region " + region
			}
			return refuse(`shard %d needs %d nodes%s, but only %d are reachable and not drained; run "parley cluster add --spare" first`, s.From, n, where, len(s.Replicas))
		}
		s.Replicas = append(s.Replicas, to.Address)
	}
	return nil
}

// balanceReplicas moves replicas while that spreads a shard over more zones, or evens out the load.
// It ends because each move lowers the number of pairs in one zone, or keeps it and lowers the sum
// of the squared loads.
func (l *Layout) balanceReplicas() {
	load := l.loads(NodesMax)
	for moved := true; moved; {
		moved = false
		for i := range l.Shards {
			s := &l.Shards[i]
			busiest := slices.Clone(s.Replicas)
			slices.Reverse(busiest) // among equals, leave the leader where it is
			slices.SortStableFunc(busiest, func(a, b string) int { return load[b] - load[a] })
			for _, from := range busiest {
				to := l.candidate(s, l.region(s), from, load)
				if to == nil || cmp.Or(l.inZone(s, to.Zone, from)-l.inZone(s, l.node(from).Zone, from), load[to.Address]+size(s.Range)-load[from]) >= 0 {
					continue
				}
				s.Replicas[slices.Index(s.Replicas, from)] = to.Address
				load[from] -= size(s.Range)
				load[to.Address] += size(s.Range)
				moved = true
				break // the other shards get their turn, so that they end up on different nodes
			}
		}
	}
}

// balanceLeaders changes the leaders of some shards while that evens out the load of leading.
func (l *Layout) balanceLeaders(shards ...*Shard) {
	load := l.loads(1)
	for moved := true; moved; {
		moved = false
		for _, s := range shards {
			for i, to := range s.Replicas {
				if from := s.Replicas[0]; !l.node(to).Down && (l.node(from).Down || load[to]+size(s.Range) < load[from]) {
					s.Replicas[0], s.Replicas[i] = to, from
					load[from] -= size(s.Range)
					load[to] += size(s.Range)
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
