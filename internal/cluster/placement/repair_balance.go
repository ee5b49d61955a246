package placement

import (
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
)

const (
	// repairMargin is the percentage of the busier node's load that a move must leave between the two
	// nodes, beyond its own weight. The loads must change by about twice that for a move to be undone.
	repairMargin = 10

	// transfersMax limits the leaders that move after one observation. Each pauses its shard briefly.
	transfersMax = 8
)

// balance moves replicas and leaders once the cluster has been stable and uneven for the delay.
// A cluster of one shard has nothing to even out.
func (r *round) balance(healthy bool) {
	switch {
	case !r.Balance || len(r.layout.Shards) == 1:
		r.uneven = time.Time{}
		return
	case r.unrest != "":
		r.uneven = (time.Time{})
		if healthy && len(r.next.Jobs) == 0 {
			r.next.Waiting = append(r.next.Waiting, "nothing is balanced while "+r.unrest)
		}
		clear(r.ceded)
		return
	case !healthy:
		return
	}
	r.excludeNodes(true)
	leads := r.layout.loads(r.layout.leading, 1)
	s, move := r.bestMove()
	led, to := r.bestTransfer(leads)
	if s == nil && led == nil {
		if len(r.next.Jobs) == 0 {
			r.uneven = time.Time{}
		}
		return
	}
	if r.uneven.IsZero() {
		r.uneven = r.now
	}
	if left := r.Delay - r.now.Sub(r.uneven); left > 0 && !mutant.On(mutant.RepairBalancesAtOnce) {
		r.next.Waiting = append(r.next.Waiting,
			fmt.Sprintf("the nodes are unevenly used; balancing begins in %v if they stay up", left.Round(time.Second)))
		return
	}
	for n := 0; led != nil && n < transfersMax; n++ {
		r.step(led.From, Transfer, to)
		r.layout.moveLeader(led, to, leads)
		r.ceded[led.From] = r.now
		led, to = r.bestTransfer(leads)
	}
	if s != nil && r.ceded[s.From].Equal(r.now) {
		s, move = r.bestMove()
	}
	for s != nil && r.begin(s, Job{Shard: s.From, From: move.from, To: move.to, Why: move.why}) {
		r.moved[s.From] = r.now
		s, move = r.bestMove()
	}
}

func margin() int64 {
	if mutant.On(mutant.RepairWithoutMargin) {
		return 0
	}
	return repairMargin
}

// settled returns the state of a shard whose members are not changing, or nil.
func (r *round) settled(id shard.ID) *State {
	if s := r.state(id); s != nil && len(s.Joining) == 0 && !r.hasJob(id) && !r.ceded[id].Equal(r.now) {
		return s
	}
	return nil
}

// bestMove returns the move of a replica that gains most, or nil.
func (r *round) bestMove() (best *Shard, move improvement) {
	if r.full("") {
		return nil, move
	}
	for i := range r.layout.Shards {
		s := &r.layout.Shards[i]
		if r.recent(r.moved[s.From]) || slices.Contains(r.Pinned, s.From) || slices.Contains(r.Fresh, s.From) || r.settled(s.From) == nil {
			continue
		}
		keep := ""
		if s.From == shard.Meta { // its leader is the controller, and the next would wait for the delay again
			keep = s.Replicas[0]
		}
		if m, ok := r.layout.improve(s, r.load, margin(), keep); ok && (best == nil || m.gain > move.gain) {
			best, move = s, m
		}
	}
	return best, move
}

// bestTransfer returns the move of a leader that gains most, or nil.
func (r *round) bestTransfer(leads map[string]int64) (best *Shard, to string) {
	var most int64
	for i := range r.layout.Shards {
		s := &r.layout.Shards[i]
		state := r.settled(s.From)
		if s.From == shard.Meta || state == nil || r.recent(r.ceded[s.From]) {
			continue
		}
		for _, address := range s.Replicas[1:] {
			if r.layout.preference(address) != r.layout.preference(s.Replicas[0]) { // see returnLeaders
				continue
			}
			from := leads[s.Replicas[0]]
			if gain := from - leads[address]; gain > most && evens(from, leads[address], r.layout.leading(s), margin()) && state.mayLead(address) {
				best, to, most = s, address, gain
			}
		}
	}
	return best, to
}
