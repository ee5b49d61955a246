package placement

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
)

// Situation is all that self-repair decides by, besides the time and what it has seen before.
type Situation struct {
	*Observation
	Settings
	Planned *Layout    // as it was last stored
	Jobs    []Job      // under way
	Fresh   []shard.ID // see stillFresh
	Pinned  []shard.ID // placed by an operator
	Busy    bool       // an operator's plan is pending
}

// Decision is what self-repair does next. Jobs and Layout must be stored before a step is taken.
type Decision struct {
	Jobs    []Job
	Layout  *Layout // where the jobs lead; nil if that is unknown
	Steps   []Step
	Waiting []string // why it does no more
}

// Policy decides on self-repair. It reads no clock and does no I/O. The zero value has seen nothing,
// so each leader of shard 0 counts all delays afresh.
type Policy struct {
	last     time.Time
	started  map[string]int64        // see Machine
	out      map[replicaAt]time.Time // since when a replica has failed, or its node is dead
	progress map[replicaAt]progress  // of the jobs, by their new replica
	avoided  map[string]time.Time    // when a replica last failed or stalled on a node
	rates    map[shard.ID]rate

	uneven       time.Time              // since when the cluster is stable, and a move would balance it
	moved, ceded map[shard.ID]time.Time // when balancing last moved a replica, and the leadership

	successors map[successor]time.Time // see returnLeaders; each round makes a new map
}

type replicaAt struct {
	shard   shard.ID
	address string
}

const (
	// blindMax is the longest time between two observations across which delays go on counting.
	blindMax = time.Minute

	// These are multiples of the delay.
	upgradeDelays = 6  // a replica is out before it is rebuilt, while the releases differ
	restDelays    = 6  // a shard stays where balancing has put it, and a node is avoided
	meanDelays    = 12 // the rate of commands is averaged over

	// incomingMax limits the copies that one node receives at once.
	incomingMax = 4
)

func (p *Policy) clone() *Policy {
	c := *p
	c.started, c.out, c.progress, c.avoided = maps.Clone(p.started), maps.Clone(p.out), maps.Clone(p.progress), maps.Clone(p.avoided)
	c.rates, c.moved, c.ceded = maps.Clone(p.rates), maps.Clone(p.moved), maps.Clone(p.ceded)
	return &c
}

// round is one call of Decide.
type round struct {
	*Policy
	*Situation
	now    time.Time
	mixed  bool              // the nodes run different releases
	outage map[string]string // by region: why nothing is rebuilt there
	unrest string            // why nothing is balanced

	layout *Layout
	load   map[string]int64
	next   Decision
	waits  map[string][]shard.ID // by reason
}

// Decide takes an observation that is newer than the last, and returns what to do.
func (p *Policy) Decide(now time.Time, s *Situation) Decision {
	if p.last.IsZero() || now.Sub(p.last) > blindMax {
		*p = Policy{
			progress: map[replicaAt]progress{},
			avoided:  map[string]time.Time{},
			moved:    map[shard.ID]time.Time{},
			ceded:    map[shard.ID]time.Time{},
		}
	}
	r := &round{Policy: p, Situation: s, now: now, waits: make(map[string][]shard.ID)}
	r.decide()
	p.last = now
	for _, reason := range slices.Sorted(maps.Keys(r.waits)) {
		r.next.Waiting = append(r.next.Waiting, nameShards(r.waits[reason])+": "+reason)
	}
	return r.next
}

func (r *round) decide() {
	successors := r.successors
	r.successors = nil
	actual, err := r.Planned.current(r.Observation, nil)
	if meta := r.state(shard.Meta); err == nil && (meta == nil || !meta.hasMajority()) && !mutant.On(mutant.RepairWithoutMajority) {
		err = fmt.Errorf("shard %d has no majority", shard.Meta)
	}
	if err != nil {
		r.out, r.uneven = nil, time.Time{}
		clear(r.progress)
		r.next = Decision{Jobs: r.Jobs, Waiting: []string{err.Error()}}
		return
	}
	r.watchNodes(actual)
	r.watchReplicas(actual)
	r.watchRates()
	if r.Busy && !mutant.On(mutant.RepairFightsPlan) {
		r.next.Jobs, r.uneven = r.Jobs, (time.Time{})
		if r.Mode != RepairOff {
			r.next.Waiting = []string{`an operator's plan comes first; if it waits for a dead node, run "parley cluster drain"`}
		}
		return
	}
	r.advanceJobs()
	r.layout, _ = r.Planned.current(r.Observation, r.next.Jobs) // it has not failed above
	r.next.Layout = r.layout
	if r.Mode == RepairOff || (r.Mode == RepairPaused && !mutant.On(mutant.RepairIgnoresPause)) {
		r.uneven = time.Time{}
		return
	}
	r.layout.measure(r.Observation, r.meanRates(r.Delay))
	r.load = r.layout.loads(r.layout.keeping, NodesMax)
	for _, j := range r.next.Jobs {
		if s := r.state(j.Shard); s != nil && !j.Withdrawn {
			bytes := r.layout.bytes(&s.Shard)
			r.layout.occupy(j.From, -bytes)
			if !slices.Contains(s.Replicas, j.To) {
				r.layout.occupy(j.To, max(bytes-s.Copied, 0))
			}
		}
	}
	healthy := r.rebuild()
	r.returnLeaders(successors)
	r.balance(healthy)
	r.layout.usage = nil
	r.Describe(r.layout.Nodes)
}

func (r *round) wait(id shard.ID, format string, args ...any) {
	reason := fmt.Sprintf(format, args...)
	r.waits[reason] = append(r.waits[reason], id)
}

// nameShards returns a short text for any number of shards.
func nameShards(ids []shard.ID) string {
	if len(ids) == 1 {
		return fmt.Sprint("shard ", ids[0])
	}
	return "shards " + Abridge(ids)
}

// Abridge lists the first few items, and counts the others.
func Abridge[T any](items []T) string {
	const shown = 4
	var names []string
	for _, item := range items[:min(len(items), shown)] {
		names = append(names, fmt.Sprint(item))
	}
	if len(items) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(items)-shown)
	}
	return strings.Join(names, ", ")
}

// rebuild begins to replace the replicas that have been out for the delay. It reports whether no
// shard is waiting for that, or lacks a leader.
func (r *round) rebuild() (healthy bool) {
	healthy = true
	for _, region := range slices.Sorted(maps.Keys(r.outage)) {
		r.next.Waiting = append(r.next.Waiting, r.outage[region])
	}
	for i := range r.layout.Shards {
		planned := &r.layout.Shards[i]
		s := r.state(planned.From)
		if s == nil || !s.hasMajority() {
			r.wait(planned.From, "no leader with a majority, so no replica can be added")
			healthy = false
			continue
		}
		for _, address := range slices.Clone(planned.Replicas) {
			if _, out := r.due(s.From, address); (s.hears(address) && !out) || r.hasJob(s.From) {
				continue
			}
			healthy = false
			if _, held := r.outage[r.layout.outageRegion(planned, address)]; !held {
				r.replace(s, planned, address)
			}
		}
	}
	return healthy
}

// replace begins a job for a replica that its leader does not hear, or says why not.
func (r *round) replace(s *State, planned *Shard, address string) {
	const noTarget = `%s, and no other node can take the replica; restart the node, or run "parley cluster add --spare"`
	why := address + " is unreachable"
	if slices.Contains(s.Failed, address) {
		why = "the replica on " + address + " has failed"
	}
	left, out := r.due(s.From, address)
	switch {
	case !out:
		r.wait(s.From, "%s runs, but the leader does not hear it; it is catching up, or the network has a fault", address)
	case left > 0 && !r.layout.hasSpare(planned, address):
		r.wait(s.From, noTarget, why)
	case left > 0 && r.mixed:
		r.wait(s.From, "%s; the nodes run different releases, so rebuilding begins in %v", why, left.Round(time.Second))
	case left > 0:
		r.wait(s.From, "%s; rebuilding begins in %v", why, left.Round(time.Second))
	case len(without(s.Joining, []string{address})) > 0:
		r.wait(s.From, "%s, but %s is joining", why, s.Joining[0])
	case r.needsParent(s, address):
		r.wait(s.From, "%s; the shards that were split off come first", why)
	default:
		r.excludeNodes(true)
		to := r.layout.candidate(planned, r.layout.targetOf(planned), address, r.load)
		if to == nil {
			r.excludeNodes(false)
			to = r.layout.candidate(planned, r.layout.targetOf(planned), address, r.load)
		}
		if to == nil {
			r.wait(s.From, noTarget, why)
		} else if !r.begin(planned, Job{Shard: s.From, From: address, To: to.Address, Why: why}) {
			r.wait(s.From, "%s; other copies come first", why)
		}
	}
}

// hasSpare reports whether the layout lets any other node take a replica, whatever that node's health.
func (l *Layout) hasSpare(s *Shard, replaced string) bool {
	want := l.targetOf(s)
	for i := range l.Nodes {
		if n := &l.Nodes[i]; !n.Drained && !slices.Contains(s.Replicas, n.Address) && l.admits(s, want, n, replaced) {
			return true
		}
	}
	return false
}

// due returns how long a replica must still be out before it is replaced, and false if it is not out.
func (r *round) due(id shard.ID, address string) (left time.Duration, out bool) {
	since, out := r.out[replicaAt{id, address}]
	delay := r.Delay
	if r.mixed {
		delay *= upgradeDelays
	}
	if mutant.On(mutant.RepairWithoutDelay) {
		delay = 0
	}
	return delay - r.now.Sub(since), out
}

// excludeNodes marks the nodes that get no replica as down.
func (r *round) excludeNodes(avoided bool) {
	var rules uint32
	for _, m := range r.Machines {
		rules = max(rules, m.Rules)
	}
	for i := range r.layout.Nodes {
		n := &r.layout.Nodes[i]
		m, answered := r.Machines[n.Address]
		n.Down = !answered || m.Rules < rules || (avoided && r.recent(r.avoided[n.Address]))
	}
}

func (r *round) recent(t time.Time) bool { return !t.IsZero() && r.now.Sub(t) < restDelays*r.Delay }

// needsParent reports whether a node may still need its replica of a shard for one that was split off.
func (r *round) needsParent(s *State, address string) bool {
	return !mutant.On(mutant.RepairParentFirst) && slices.ContainsFunc(r.Fresh, func(id shard.ID) bool {
		child := r.state(id)
		return (id == s.To && child == nil) || (id >= s.To && child != nil && slices.Contains(child.Down, address))
	})
}
