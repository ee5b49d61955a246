package placement

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
)

// Job is a move that self-repair has begun. A shard has at most one. It is stored, because a shard
// does not say which of its members is one too many.
type Job struct {
	Shard shard.ID `json:"shard"`
	From  string   `json:"from"`
	To    string   `json:"to"`
	Why   string   `json:"why"`
	// Withdrawn says that To is removed instead of From. It is final, so that an observation that
	// is a moment old cannot lead to the removal of both.
	Withdrawn bool `json:"withdrawn,omitempty"`
}

// String describes the job to an operator.
func (j Job) String() string {
	if j.Withdrawn {
		return fmt.Sprintf("shard %d: withdrawing the new replica on %s, because %s", j.Shard, j.To, j.Why)
	}
	return fmt.Sprintf("shard %d: moving the replica on %s to %s, because %s", j.Shard, j.From, j.To, j.Why)
}

// apply returns the replicas that a shard has after the job.
func (j *Job) apply(s *State, replicas []string) []string {
	stays, goes := j.To, j.From
	if j.Withdrawn {
		stays, goes = j.From, j.To
		if !s.lists(stays) && slices.Contains(s.Replicas, goes) {
			return replicas
		}
	}
	replicas = without(replicas, []string{goes})
	if !slices.Contains(replicas, stays) && (s.lists(stays) || !j.Withdrawn) {
		replicas = append(replicas, stays)
	}
	return replicas
}

// progress is how far a job had come when it last advanced.
type progress struct {
	at     time.Time
	copied int64
	votes  bool
}

// A job is withdrawn when it has not advanced for stallDelays times the delay, and at least stallMin.
const (
	stallDelays = 3
	stallMin    = 30 * time.Second
)

func (r *round) hasJob(id shard.ID) bool {
	return slices.ContainsFunc(r.next.Jobs, func(j Job) bool { return j.Shard == id })
}

// full reports whether no further copy may begin, at a node unless that is "".
// Nothing is copied for a shard without a leader, or to a voter.
func (r *round) full(at string) bool {
	all, incoming := 0, 0
	for _, j := range r.next.Jobs {
		if s := r.state(j.Shard); s == nil || slices.Contains(s.Replicas, j.To) {
			continue
		}
		all++
		if j.To == at {
			incoming++
		}
	}
	limit := cmp.Or(r.MaxMoves, max(defaultParallel, len(r.Machines)/4))
	return (all >= limit || incoming >= incomingMax) && !mutant.On(mutant.RepairUnlimited)
}

// begin adds a job, unless too many are under way.
func (r *round) begin(planned *Shard, j Job) bool {
	if r.full(j.To) {
		return false
	}
	r.layout.moveReplica(planned, j.From, j.To, r.load)
	r.next.Jobs = append(r.next.Jobs, j)
	r.step(j.Shard, Add, j.To)
	return true
}

func (r *round) step(id shard.ID, action, node string) {
	r.next.Steps = append(r.next.Steps, Step{Shard: id, Action: action, Node: node})
}

// advanceJobs takes the next step of each job, and drops those that have ended.
func (r *round) advanceJobs() {
	for _, j := range r.Jobs {
		if s := r.state(j.Shard); s == nil || !s.hasMajority() {
			delete(r.progress, replicaAt{j.Shard, j.To})
		} else if !r.advance(&j, s) {
			continue
		}
		r.next.Jobs = append(r.next.Jobs, j)
	}
	maps.DeleteFunc(r.progress, func(at replicaAt, _ progress) bool { return !r.hasJob(at.shard) })
}

// advance reports false if the job has ended. The old replica is removed only when the new one votes.
func (r *round) advance(j *Job, s *State) bool {
	votes := slices.Contains(s.Replicas, j.To)
	switch {
	case votes && !s.lists(j.From), j.Withdrawn && !s.lists(j.To):
		return false
	case j.Withdrawn:
		r.step(j.Shard, Remove, j.To)
		return true
	}
	at := replicaAt{j.Shard, j.To}
	p, known := r.progress[at]
	if !known || p.copied != s.Copied || p.votes != votes {
		p = progress{r.now, s.Copied, votes}
	}
	left, out := r.due(j.Shard, j.To)
	switch {
	case votes && s.hears(j.To) && (!slices.Contains(s.Down, j.To) || !s.hears(j.From)),
		mutant.On(mutant.RepairRemovesFirst) && s.lists(j.From):
		p.at = r.now
		r.finish(j, s)
	case out && left <= 0:
		r.withdraw(j, "it is unreachable or has failed")
	case r.now.Sub(p.at) > max(stallDelays*r.Delay, stallMin):
		r.withdraw(j, "it makes no progress")
	case votes:
		r.wait(j.Shard, "the replica on %s stays until that on %s works", j.From, j.To)
	case r.Mode == RepairOff:
		j.Withdrawn, j.Why = true, "self-repair is off"
		r.step(j.Shard, Remove, j.To)
	default:
		r.step(j.Shard, Add, j.To) // also while it joins: a new leader must be told the rate
	}
	r.progress[at] = p
	return true
}

func (r *round) withdraw(j *Job, why string) {
	j.Withdrawn, j.Why, r.avoided[j.To] = true, why, r.now
	r.step(j.Shard, Remove, j.To)
}

// finish removes the old replica. One that works stays while another member does not, and permanently
// once that one is due to be replaced.
func (r *round) finish(j *Job, s *State) {
	if others := slices.Concat(s.Failed, s.Silent, s.Joining); len(others) > 0 && !slices.Contains(others, j.From) {
		other := others[0]
		if left, out := r.due(j.Shard, other); !out || left > 0 {
			r.wait(j.Shard, "the replica on %s stays while that on %s does not work", j.From, other)
			return
		}
		j.From, j.Why = other, "the replica on "+other+" was lost during another move"
	}
	if r.needsParent(s, j.From) {
		r.wait(j.Shard, "the replica on %s stays until that node runs the shards that were split off, or has left them", j.From)
		return
	}
	r.step(j.Shard, Remove, j.From)
}
