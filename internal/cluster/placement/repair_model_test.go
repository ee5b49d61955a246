package placement

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/shard"
)

// model is a cluster without raft or goroutines. A node that is invited votes an observation later.
type model struct {
	t        *testing.T
	now      time.Time
	policy   Policy
	settings Settings
	plan     *plan
	machines map[string]Machine
	shards   []State

	dead, hidden, stuck map[string]bool     // hidden: only the controller cannot reach it; stuck: it never catches up
	rates               func(i int) float64 // of the shard with an index

	moves, transfers, fewest, busiest int
	waiting                           string
}

const modelStep = DefaultDelay / 5

// newModel returns a balanced cluster. Node i is in the zone i%zones.
func newModel(t *testing.T, nodes, zones, shards int) *model {
	t.Parallel()
	m := &model{t: t, now: time.Unix(1, 0), settings: DefaultSettings(RepairOn), plan: &plan{}, machines: map[string]Machine{}, fewest: 3}
	m.dead, m.hidden, m.stuck, m.rates = map[string]bool{}, map[string]bool{}, map[string]bool{}, func(int) float64 { return 0 }
	for i := range nodes {
		m.add(i, fmt.Sprint("z", i%zones))
	}
	seen := &Observation{Machines: m.machines, Shards: []State{{Shard: Shard{shard.Range{To: 1024}, m.plan.addresses()[:3]}}}}
	var err error
	m.plan, err = changed(m.plan, seen, nil, &Change{Shards: shards, Replicas: 3, Rebalance: true})
	if err != nil {
		t.Fatal(err)
	}
	m.plan.Pending, m.plan.Fresh = false, nil
	for _, s := range m.plan.clone().Shards {
		m.shards = append(m.shards, State{Shard: s})
	}
	return m
}

func name(i int) string { return fmt.Sprintf("n%03d", i) }

func (m *model) add(i int, zone string) {
	m.plan.include(name(i))
	m.machines[name(i)] = Machine{Zone: zone, Started: 1}
}

func (m *model) change(i int, f func(*Machine)) {
	machine := m.machines[name(i)]
	f(&machine)
	m.machines[name(i)] = machine
}

func (m *model) observe() *Observation {
	o := &Observation{Machines: map[string]Machine{}}
	for address, machine := range m.machines {
		for _, s := range m.shards {
			if machine.DiskSize > 0 && s.lists(address) {
				machine.DiskFree -= s.Bytes
			}
		}
		if !m.dead[address] && !m.hidden[address] {
			o.Machines[address] = machine
		}
	}
	for i := range m.shards {
		s := &m.shards[i]
		if len(s.Joining) > 0 && !m.dead[s.Joining[0]] && !m.stuck[s.Joining[0]] {
			*s = s.after(Step{Action: Add, Node: s.Joining[0]})[0]
		}
		s.Failed = slices.DeleteFunc(s.Failed, func(address string) bool { return !s.lists(address) })
		s.Silent = slices.DeleteFunc(slices.Concat(s.Replicas, s.Joining), func(address string) bool { return !m.dead[address] })
		s.Down, s.Commands = slices.Concat(s.Silent, s.Failed), s.Commands+uint64(m.rates(i)*modelStep.Seconds())
		if up := without(s.Replicas, s.Down); s.hasMajority() && up[0] != s.Replicas[0] {
			*s = s.after(Step{Action: Transfer, Node: up[0]})[0]
		}
		o.Shards = append(o.Shards, *s)
		if !s.hasMajority() || m.hidden[s.Replicas[0]] {
			o.Shards[i] = State{Shard: Shard{Range: s.Range}}
		}
	}
	return o
}

// run lets a multiple of the default delay pass, and returns the number of moves that began.
func (m *model) run(delays float64) int {
	before := m.moves
	for end := m.now.Add(time.Duration(delays * float64(DefaultDelay))); m.now.Before(end); m.now = m.now.Add(modelStep) {
		d := m.policy.Decide(m.now, m.plan.situation(m.settings, m.observe()))
		m.waiting = strings.Join(d.Waiting, "\n")
		if !slices.Equal(d.Jobs, m.plan.Jobs) {
			m.plan.Layout, m.plan.Jobs = *d.Layout, d.Jobs
		}
		copies := 0
		for _, step := range d.Steps {
			s := &m.shards[m.plan.owner(step.Shard)]
			switch step.Action {
			case Add:
				copies++
				if !s.lists(step.Node) {
					s.Joining, m.moves = append(s.Joining, step.Node), m.moves+1
				}
				continue
			case Transfer:
				m.transfers++
			}
			*s = s.after(step)[0]
			m.fewest = min(m.fewest, len(s.Replicas))
		}
		m.busiest = max(m.busiest, copies)
	}
	if m.fewest < 3 {
		m.t.Fatalf("a shard has had %d voters", m.fewest)
	}
	return m.moves - before
}

// count returns how many shards a node holds and leads.
func (m *model) count(i int) (holds, leads int) {
	for _, s := range m.shards {
		if s.lists(name(i)) {
			holds++
		}
		if s.Replicas[0] == name(i) {
			leads++
		}
	}
	return holds, leads
}

// waits checks that no move begins, and that the status gives a reason.
func (m *model) waits(delays float64, reason string) {
	m.t.Helper()
	transfers := m.transfers
	if moves := m.run(delays); moves > 0 || m.transfers > transfers || !strings.Contains(m.waiting, reason) {
		m.t.Fatalf("%d moves and %d transfers, and it waits for %q instead of %q", moves, m.transfers-transfers, m.waiting, reason)
	}
}

// empties checks that a node loses all its replicas, and that each shard then has three.
func (m *model) empties(delays float64, i int) {
	m.t.Helper()
	m.run(delays)
	unsettled := func(s State) bool { return len(s.Replicas) != 3 || len(s.Joining) > 0 }
	if holds, _ := m.count(i); holds > 0 || slices.ContainsFunc(m.shards, unsettled) {
		m.t.Fatalf("%s holds %d shards; jobs: %v; waiting: %s", name(i), holds, m.plan.Jobs, m.waiting)
	}
}
