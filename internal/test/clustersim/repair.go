package clustersim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

const (
	repairDelay  = 60 // ticks
	observeEvery = 6
)

// repair runs placement.Policy at each leader of shard 0, and checks what it decides.
type repair struct {
	w           *world
	controllers [nodesMax]*controller

	// What shard 0 stores.
	settings placement.Settings
	planned  *placement.Layout
	jobs     []placement.Job
	fresh    []shard.ID
	busy     bool

	upgraded [nodesMax]bool
	mounts   [nodesMax]*mount // of the nodes' processes at the last observation
	starts   [nodesMax]int    // the step at which each was first seen
	voters   [partitions]int  // that each partition must keep
	acted    int              // the last step at which it had something to do or to wait for
}

// controller is one term of a leader of shard 0.
type controller struct {
	term   *replica.Term
	policy placement.Policy
	began  int
	heard  [nodesMax]int // when each node last answered, or an outage was last seen
}

func (w *world) nodeAt(address string) *node { return w.nodes[address[0]-'a'] }

func zoneOf(n *node) string { return fmt.Sprint("zone ", n.number%3) }

// replan stores the layout that an operator's plan has reached.
func (r *repair) replan() {
	r.planned = &placement.Layout{}
	for _, n := range r.w.nodes {
		r.planned.Nodes = append(r.planned.Nodes, placement.Node{Address: n.address, Zone: zoneOf(n)})
	}
	for _, s := range r.w.shards {
		r.planned.Shards = append(r.planned.Shards, placement.Shard{Range: s, Replicas: r.w.histories[s.From].voters()})
	}
}

func (h *history) voters() (addresses []string) {
	for _, m := range h.members.Members {
		if !m.Learner {
			addresses = append(addresses, m.Address)
		}
	}
	return addresses
}

// tick lets each leader of shard 0 observe and act, also one that is deposed without knowing it.
func (r *repair) tick() {
	w := r.w
	for i, n := range w.nodes {
		if n.mount != r.mounts[i] {
			r.mounts[i], r.starts[i] = n.mount, w.now
		}
		for _, p := range n.members {
			if p != nil && p.held && n.alive() && !p.history().lists(n) {
				p.delete()
			}
		}
	}
	for _, p := range w.members(shard.Meta, func(p *member) bool { return p.term != nil && !isClosed(p.term.Done()) }) {
		c := r.controllers[p.node.number]
		if c == nil || c.term != p.term {
			c = &controller{term: p.term, began: w.now}
			r.controllers[p.node.number] = c
			if len(r.jobs) > 0 {
				w.event(p, "repair: failovers of the controller during a move")
			}
		}
		r.act(p, c)
	}
}

func (w *world) answers(from, n *node) bool {
	return n.alive() && w.now >= n.pausedUntil && (from == n || w.connected(from, n))
}

// leaderFor returns the leader of the highest term that answers a node, or nil.
func (w *world) leaderFor(from *node, id shard.ID) (best *member) {
	for _, p := range w.members(id, func(p *member) bool { return w.answers(from, p.node) }) {
		if s := p.group.Status(); s.Leader == s.Self && (best == nil || s.Term > best.group.Status().Term) {
			best = p
		}
	}
	return best
}

// observe stands in for placement.Peers.
func (r *repair) observe(from *node) *placement.Observation {
	w, o := r.w, &placement.Observation{Machines: make(map[string]placement.Machine)}
	for i, n := range w.nodes {
		if w.answers(from, n) {
			o.Machines[n.address] = placement.Machine{Zone: zoneOf(n), Release: fmt.Sprint(r.upgraded[i]), Started: int64(r.starts[i])}
		}
	}
	o.Shards = placement.States(w.shards, func(id shard.ID) (placement.State, error) {
		p := w.leaderFor(from, id)
		if p == nil {
			return placement.State{}, replica.ErrNotLeader
		}
		status := p.group.Status()
		s := placement.State{Shard: placement.Shard{Range: status.Range, Replicas: []string{p.node.address}}}
		s.Joining, s.Silent = slices.Clone(status.Invited), slices.Clone(status.Invited)
		for _, m := range status.Members {
			n := w.nodeAt(m.Address)
			stopped := w.answers(from, n) && n.members[id] != nil && n.members[id].held
			if stopped {
				s.Failed = append(s.Failed, m.Address)
			} else if !m.Reachable {
				s.Silent = append(s.Silent, m.Address)
			}
			if m.Learner {
				s.Joining = append(s.Joining, m.Address)
			} else if m.ID != status.Self {
				s.Replicas = append(s.Replicas, m.Address)
				if stopped || !m.Reachable {
					s.Down = append(s.Down, m.Address)
				}
			}
		}
		return s, nil
	})
	return o
}

// confirmed stands in for the majority that a controller needs to store jobs and take steps.
func (r *repair) confirmed(p *member) bool {
	status := p.group.Status()
	return len(r.w.members(shard.Meta, func(q *member) bool {
		return r.w.answers(p.node, q.node) && q.group.Status().Term == p.term.Number && votes(status, q.id)
	})) > len(p.history().voters())/2
}

func (r *repair) act(p *member, c *controller) {
	w, seen := r.w, r.observe(p.node)
	d := c.policy.Decide(epoch.Add(time.Duration(w.now)*stepTime), &placement.Situation{
		Observation: seen, Settings: r.settings, Planned: r.planned, Jobs: r.jobs, Fresh: r.fresh, Busy: r.busy,
	})
	missing := 0
	for i, n := range w.nodes {
		if w.answers(p.node, n) {
			if !slices.ContainsFunc(n.members[:], func(p *member) bool { return p != nil && p.held }) { // whose delay is running
				c.heard[i] = w.now
			}
		} else if slices.ContainsFunc(seen.Shards, func(s placement.State) bool { return slices.Contains(s.Replicas, n.address) }) {
			missing++
		}
	}
	if missing > 1 && d.Layout != nil {
		w.counts["repair: observations of an outage"]++
		c.heard = [nodesMax]int(slices.Repeat([]int{w.now}, nodesMax))
	}
	if len(d.Jobs)+len(d.Steps)+len(d.Waiting) > 0 {
		r.acted = w.now
	}
	if !r.confirmed(p) {
		w.counts["repair: observations without a majority"]++
		return
	}
	r.checkJobs(p, c, seen, d.Jobs)
	if !slices.Equal(d.Jobs, r.jobs) {
		r.planned, r.jobs = d.Layout, d.Jobs
	}
	for _, s := range seen.Shards {
		if len(s.Replicas) > 0 && len(s.Down) == 0 && !r.busy {
			r.fresh = slices.DeleteFunc(r.fresh, func(id shard.ID) bool { return id == s.From })
		}
	}
	for _, step := range d.Steps {
		if leader := w.leaderFor(p.node, step.Shard); leader != nil && w.chance(90) {
			r.take(c, leader, step)
		}
	}
}

// checkJobs verifies that each new job is allowed.
func (r *repair) checkJobs(p *member, c *controller, seen *placement.Observation, jobs []placement.Job) {
	w, copies, begun := r.w, 0, false
	for _, j := range jobs {
		i := slices.IndexFunc(seen.Shards, func(s placement.State) bool { return s.From == j.Shard && len(s.Replicas) > 0 })
		if i >= 0 && !slices.Contains(seen.Shards[i].Replicas, j.To) {
			copies++
		}
		if slices.ContainsFunc(r.jobs, func(o placement.Job) bool { return o.Shard == j.Shard && o.To == j.To }) {
			if j.Withdrawn && !slices.Contains(r.jobs, j) {
				w.event(p, "repair: copies withdrawn", j)
			}
			continue
		}
		begun = true
		s, from, delay := seen.Shards[i], w.nodeAt(j.From), repairDelay*stepsPerTick
		if releases := r.releases(seen); releases > 1 {
			delay *= 6
		}
		switch {
		case r.busy || r.settings.Mode != placement.RepairOn:
			w.fail("%v overrules an operator with: %v", p, j)
		case w.now-c.began < repairDelay*stepsPerTick:
			w.fail("%v has not counted the delay afresh before: %v", p, j)
		case slices.Contains(s.Failed, j.From):
			w.event(p, "repair: failed replicas rebuilt", j)
		case w.answers(p.node, from):
			r.checkStable(c, seen)
			w.event(p, "repair: replicas balanced", j)
		case !slices.Contains(s.Silent, j.From):
			w.fail("%v takes a node that its leader hears for dead: %v", p, j)
		case w.now-c.heard[from.number] < delay:
			w.fail("%v has not waited for the delay, or for the end of an outage, before: %v", p, j)
		default:
			w.event(p, "repair: replicas of a dead node rebuilt", j)
		}
	}
	if begun && copies > r.settings.MaxMoves {
		w.fail("%v copies %d replicas at once: %v", p, copies, jobs)
	}
}

func (r *repair) releases(seen *placement.Observation) int {
	all := make(map[string]bool)
	for _, m := range seen.Machines {
		all[m.Release] = true
	}
	return len(all)
}

// checkStable verifies that the cluster may be balanced.
func (r *repair) checkStable(c *controller, seen *placement.Observation) {
	for i, n := range r.w.nodes {
		if _, up := seen.Machines[n.address]; up && (r.w.now-max(r.starts[i], c.began) < repairDelay*stepsPerTick || r.releases(seen) > 1) {
			r.w.fail("the cluster is balanced during an upgrade, or right after %v has started", n)
		}
	}
}

func (r *repair) take(c *controller, leader *member, step placement.Step) {
	w, h, n := r.w, leader.history(), r.w.nodeAt(step.Node)
	done := func(err error) {
		if err != nil && !errors.Is(err, replica.ErrPending) && !errors.Is(err, replica.ErrNotLeader) && !errors.Is(err, parley.NotAllowed) {
			w.fail("%v: %w", step, err)
		}
	}
	leader.busy = true
	switch step.Action {
	case placement.Add:
		leader.group.Invite(n.address, done)
	case placement.Remove:
		if voters := h.voters(); slices.Contains(voters, n.address) && len(voters) <= r.voters[step.Shard] {
			w.fail("%v, although it has only the voters %v", step, voters)
		}
		h.released[n.number] = true
		leader.group.Release(n.address, done)
	default:
		r.checkStable(c, r.observe(w.nodes[slices.Index(r.controllers[:], c)]))
		w.event(leader, "repair: leaders balanced", n)
		leader.group.Transfer(n.address, done)
	}
}
