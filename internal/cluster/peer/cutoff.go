package peer

import (
	"errors"
	"os"
	"time"

	"github.com/parleychat/parley/internal/shard"
)

// Loss says how a client has lost nodes. A higher value is a stronger sign that the fault is in the client's own network.
type Loss int

const (
	// NoLoss means that the client reaches the leader or a majority of some shard, as it does during an election.
	NoLoss Loss = iota
	// Stopped means that the nodes have announced their shutdown, or that it is too early to say more.
	Stopped
	// Closed means that connections have ended without notice: a firewall rejects them, or the nodes have crashed.
	Closed
	// Silent means that nodes have stopped answering.
	Silent
)

func lossOf(err error, announced bool) Loss {
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return Silent
	case announced:
		return Stopped
	}
	return Closed
}

// cutOffGrace gives a lost connection the chance to be replaced, as after a pause of this process or a change of route.
const cutOffGrace = 500 * time.Millisecond

// sameFault is how far apart the losses of one fault can be. An earlier loss says nothing about the present one.
const sameFault = 2 * silenceMax

// Loss reports why this client reaches neither the leader nor a majority of any shard. local names the shards
// that this process leads: it may not know yet that it has lost them.
func (c *Client) Loss(local func(shard.ID) bool) Loss {
	t := &c.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.inMinority(local) {
		return NoLoss
	}
	var newest time.Time
	for _, w := range t.watches {
		if w.lost.After(newest) {
			newest = w.lost
		}
	}
	loss := Stopped
	for _, w := range t.watches {
		if !w.lost.IsZero() && time.Since(w.lost) >= cutOffGrace && newest.Sub(w.lost) <= sameFault {
			loss = max(loss, w.loss)
		}
	}
	return loss
}

func (t *tracker) inMinority(local func(shard.ID) bool) bool {
	for id, g := range t.groups {
		for _, v := range g.views {
			if v.Leads && v.Term == g.term.number && (local == nil || !local(id)) {
				return false
			}
		}
		// The members include learners, so half of four may be a majority of the voters.
		if n, all := len(g.views), len(g.newest.Members); n > 0 && (2*n > all || (2*n == all && n > 1)) {
			return false
		}
	}
	return true
}

// Leaderless counts the shards that no reachable node claims to lead. It is 1 before any node has answered.
func (c *Client) Leaderless() (count int) {
	m := c.Map()
	if m == nil {
		return 1
	}
	for _, r := range m {
		if l, _, _ := c.tracker.leader(r.From, false); l.address == "" { // a refusal also leaves no leader
			count++
		}
	}
	return count
}
