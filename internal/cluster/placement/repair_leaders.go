package placement

import (
	"slices"
	"time"

	"github.com/parleychat/parley/internal/shard"
)

// returnAfter is how long a replica in the preferred region must be able to lead before it is asked to,
// so that a region that keeps failing does not take the leaders with it each time.
const returnAfter = 30 * time.Second

// successor is a replica in the preferred region, in one run of its node, whose shard is led from elsewhere.
type successor struct {
	replicaAt
	started int64
}

// returnLeaders moves leaders to the preferred region. Unlike balancing, it goes on while other nodes are down.
// before says since when each successor has been able to lead.
func (r *round) returnLeaders(before map[successor]time.Time) {
	l := r.layout
	if l.regions.Leader == "" || r.mixed {
		return
	}
	r.successors = make(map[successor]time.Time)
	leads, transfers, wait := l.loads(l.leading, 1), 0, min(returnAfter, r.Delay)
	for i := range slices.Backward(l.Shards) {
		s, to := &l.Shards[i], successor{}
		state := r.settled(s.From)
		if state == nil || l.preference(s.Replicas[0]) > 0 {
			continue
		}
		for _, address := range s.Replicas {
			m, answered := r.Machines[address]
			if !answered || l.preference(address) == 0 || !state.mayLead(address) {
				continue
			}
			x := successor{replicaAt{s.From, address}, m.Started}
			since, known := before[x]
			if !known {
				since = r.now
			}
			r.successors[x] = since
			if r.now.Sub(since) >= wait && (to.address == "" || leads[address] < leads[to.address]) {
				to = x
			}
		}
		switch {
		case to.address == "":
			r.wait(s.From, "the leader moves to the region %s once a replica there has worked for %v", l.regions.Leader, wait)
		case transfers == transfersMax, s.From == shard.Meta && transfers > 0: // moving shard 0's leader stops this controller
		default:
			r.step(s.From, Transfer, to.address)
			l.moveLeader(s, to.address, leads)
			delete(r.successors, to) // a failed transfer waits again
			r.ceded[s.From] = r.now
			transfers++
		}
	}
}
