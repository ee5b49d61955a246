package placement

import (
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
)

// hears reports whether a member's replica runs and reaches its leader.
func (s *State) hears(address string) bool {
	return !slices.Contains(s.Silent, address) && !slices.Contains(s.Failed, address)
}

func (s *State) lists(address string) bool {
	return slices.Contains(s.Replicas, address) || slices.Contains(s.Joining, address)
}

// heard counts the voters that the leader hears, including itself.
func (s *State) heard() (n int) {
	for _, address := range s.Replicas {
		if s.hears(address) {
			n++
		}
	}
	return n
}

func (s *State) hasMajority() bool { return s.heard() > len(s.Replicas)/2 }

// watchNodes finds restarts, upgrades and outages. A node without replicas may be down for ever.
func (r *round) watchNodes(actual *Layout) {
	holds := make(map[string]bool)
	for _, s := range actual.Shards {
		for _, address := range s.Replicas {
			holds[address] = true
		}
	}
	var first *Machine
	started, regions := make(map[string]int64), make(map[string][]Node)
	for _, n := range actual.Nodes {
		if !n.Down || holds[n.Address] {
			regions[n.Region] = append(regions[n.Region], n)
		}
		m := r.Machines[n.Address]
		if n.Down {
			if holds[n.Address] {
				r.unrest = n.Address + " is unreachable"
			}
			continue
		}
		if first == nil {
			first = &m
		}
		r.mixed = r.mixed || m.Release != first.Release || m.Rules != first.Rules || m.Started == 0
		started[n.Address] = m.Started
		if before, known := r.started[n.Address]; !known || before != m.Started {
			r.uneven = time.Time{}
			clear(r.ceded)
		}
	}
	r.mixed = r.mixed && !mutant.On(mutant.RepairDuringUpgrade)
	if r.mixed {
		r.unrest = "the nodes run different releases"
	}
	r.started, r.outage = started, make(map[string]string)
	for region, nodes := range regions {
		if why := r.findOutage(nodes); why != "" {
			r.outage[region] = why + `, so nothing is rebuilt; if they are lost, run "parley cluster drain" for each`
		}
	}
}

// findOutage says why the nodes of a region that are down are too many to be single faults, or returns "".
func (r *round) findOutage(nodes []Node) string {
	var down []string
	for _, n := range nodes {
		if n.Down {
			down = append(down, n.Address)
		}
	}
	limit := r.MaxDown
	if limit == 0 {
		limit = max(1, len(nodes)/5)
	}
	if len(down) > limit && !mutant.On(mutant.RepairDuringOutage) {
		return fmt.Sprintf("%d nodes are unreachable (%s) and --max-down is %d", len(down), Abridge(down), limit)
	}
	for _, n := range nodes {
		if !n.Down || n.Zone == "" || r.MaxDown > 0 || mutant.On(mutant.RepairOfAZone) {
			continue
		}
		zone := slices.DeleteFunc(slices.Clone(nodes), func(o Node) bool { return o.Zone != n.Zone })
		if len(zone) > 1 && !slices.ContainsFunc(zone, func(o Node) bool { return !o.Down }) {
			return fmt.Sprintf("all %d nodes of the zone %s are unreachable", len(zone), n.Zone)
		}
	}
	return ""
}

// watchReplicas notes since when each replica is out: it has failed, or neither its leader nor the
// controller reaches its node. No time counts during an outage, because its nodes return one by one.
func (r *round) watchReplicas(actual *Layout) {
	out := make(map[replicaAt]time.Time)
	for i := range actual.Shards {
		planned := &actual.Shards[i]
		s, members := r.state(planned.From), planned.Replicas
		if s != nil {
			members = slices.Concat(s.Replicas, s.Joining)
		}
		for _, address := range members {
			if _, held := r.outage[actual.outageRegion(planned, address)]; held {
				continue
			}
			at := replicaAt{planned.From, address}
			since, was := r.out[at]
			_, answered := r.Machines[address]
			switch {
			case s != nil && slices.Contains(s.Failed, address):
				r.avoided[address] = r.now
			case answered, s == nil && !was: // an election does not restart the delay
				continue
			case s != nil && s.hears(address) && !mutant.On(mutant.RepairTrustsController):
				continue
			}
			out[at] = since
			if !was {
				out[at] = r.now
			}
		}
	}
	r.out = out
}

// rate is the mean of a shard's commands per second.
type rate struct {
	mean float64
	over time.Duration

	// At the last observation.
	of       shard.Range
	leader   string
	commands uint64
}

func (r *round) watchRates() {
	rates, passed := make(map[shard.ID]rate, len(r.Shards)), r.now.Sub(r.last)
	for _, s := range r.Shards {
		x, leader := r.rates[s.From], ""
		if len(s.Replicas) > 0 {
			leader = fmt.Sprint(s.Replicas[0], " ", r.Machines[s.Replicas[0]].Started)
		}
		if x.of != s.Range {
			x = rate{}
		} else if leader != "" && leader == x.leader && s.Commands >= x.commands && passed > 0 {
			x.over = max(min(x.over+passed, meanDelays*r.Delay), passed)
			x.mean += (float64(s.Commands-x.commands)/passed.Seconds() - x.mean) * passed.Seconds() / x.over.Seconds()
		}
		x.of, x.leader, x.commands = s.Range, leader, s.Commands
		rates[s.From] = x
	}
	r.rates = rates
}

// meanRates returns the rates that have been measured for half the delay or more.
func (p *Policy) meanRates(delay time.Duration) map[shard.ID]float64 {
	means := make(map[shard.ID]float64, len(p.rates))
	for id, x := range p.rates {
		if x.over >= delay/2 {
			means[id] = x.mean
		}
	}
	return means
}
