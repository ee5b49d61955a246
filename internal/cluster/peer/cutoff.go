package peer

import (
	"time"

	"github.com/parleychat/parley/internal/cluster/shard"
)

// cutOffGrace gives a connection that has timed out the chance to be replaced, as after a pause of this process.
const cutOffGrace = 500 * time.Millisecond

// CutOff reports whether nodes have fallen silent, and this client reaches neither the leader nor a majority
// of any shard. An election does not cause that. local names the shards that this process leads: it may not
// know yet that it has lost them.
func (c *Client) CutOff(local func(shard.ID) bool) bool {
	t := &c.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	silent := false
	for _, w := range t.watches {
		silent = silent || (!w.silent.IsZero() && time.Since(w.silent) >= cutOffGrace)
	}
	return silent && t.inMinority(local)
}

// InMinority is CutOff whether the missing nodes are silent or refuse connections.
func (c *Client) InMinority(local func(shard.ID) bool) bool {
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	return c.tracker.inMinority(local)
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
