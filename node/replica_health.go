package node

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/shard"
	"github.com/parleychat/parley/wal"
)

// observations are what a node learns by watching one of its shards over time.
type observations struct {
	leaderChanges atomic.Uint64
	caughtUp      atomic.Bool // since the store was last opened

	// Owned by watch.
	term      uint64 // the last that had a leader
	target    uint64 // the entry that the leader had applied at the previous look
	settings  *chat.Settings
	published *replica.Status
}

const (
	watchEvery = 50 * time.Millisecond
	// watchReadyEvery replaces watchEvery while all replicas have caught up.
	watchReadyEvery = 500 * time.Millisecond
)

// watch updates r.seen until stop is closed.
func (r *Replica) watch(stop <-chan struct{}) {
	timer := time.NewTimer(watchEvery)
	defer timer.Stop()
	for {
		select {
		case <-stop:
			return
		case <-timer.C:
		}
		if r.observe() {
			timer.Reset(watchReadyEvery)
		} else {
			timer.Reset(watchEvery)
		}
	}
}

// observe reports whether the node is ready, and all its replicas have caught up.
func (r *Replica) observe() bool {
	members, caughtUp := r.host.Members(), true
	for id := range r.seen.Range {
		if r.host.Member(id.(shard.ID)) == nil {
			r.seen.Delete(id)
		}
	}
	for i, m := range members {
		o := r.observed(m)
		if o.update(m); !o.caughtUp.Load() {
			caughtUp = false
		} else if i == 0 {
			r.storeOf(m.Shard()).use(func(s *chat.Service) {
				if logged := chat.SettingsOf(s); o.settings == nil || logged != *o.settings {
					o.settings = &logged
					warnOfSettings(&r.config.Config, logged)
				}
			})
		}
	}
	if caughtUp && !r.wasReady.Load() && r.health().Status != "unready" {
		r.wasReady.Store(true)
	}
	return caughtUp && r.wasReady.Load()
}

func (r *Replica) observed(m *member.Member) *observations {
	o, _ := r.seen.LoadOrStore(m.Shard(), new(observations))
	return o.(*observations)
}

// update skips a replica that has caught up, and whose group has published nothing since.
func (o *observations) update(m *member.Member) {
	var published *replica.Status
	if g := m.Group(); g != nil {
		published = g.Status()
	}
	if published == nil || published != o.published || !o.caughtUp.Load() {
		o.published = published
		o.note(m.Status())
	}
}

func (o *observations) note(s *peer.Status) {
	self, leader := s.Node(s.Self), s.Node(s.Leader)
	if self.State != peer.StateRunning {
		o.target = 0
		o.caughtUp.Store(false)
	}
	if leader == nil {
		return
	}
	if s.Term != o.term {
		o.term = s.Term
		o.leaderChanges.Add(1)
	}
	if o.target > 0 && self.Applied >= o.target {
		o.caughtUp.Store(true)
	}
	o.target = leader.Applied
}

// health says why a node is not ready. It is public, so it names no cluster address.
func (r *Replica) health() health {
	if r.stopping.Load() {
		return because(reason{"stopping", "the node is shutting down", true})
	}
	var own, others []reason
	members, placed := r.host.Members(), r.host.Placed()
	for _, m := range members {
		state, faults := r.memberReasons(m, placed)
		own, others = append(own, state...), append(others, faults...)
	}
	if len(members) == 0 && (!r.secrets.inUse.Load() || r.host.Status(shard.Meta).Cluster == 0) {
		own = append(own, reason{"joining", "the node is joining the cluster", true})
	}
	others = append(others, r.clockStats().reasons(r.timestampsAhead())...)
	return because(slices.Concat(own, r.gateway.health().Reasons, r.stores.stats().reasons(), others)...)
}

// memberReasons returns those of one replica. A node that could not take over is not ready, so that
// a rolling restart waits for it. Where replicas are placed, that holds only until it has first been
// ready: splits and moves add replicas, and one shard's fault must not take a gateway from the others.
func (r *Replica) memberReasons(m *member.Member, placed bool) (state, faults []reason) {
	s := m.Status()
	state = replicaReasons(s, r.observed(m))
	if reachable, all := countVoters(s); reachable < all {
		faults = append(faults, reason{"members_down", fmt.Sprintf("%d of %d voting nodes are reachable; sends need a majority", reachable, all), false})
	}
	r.storeOf(m.Shard()).use(func(store *chat.Service) {
		h, log := store.Engine().Health(), logStats(m)
		h.Writing, h.SlowestSync = log.Writing, log.Slowest
		for _, d := range diskReasons(h, r.config.SlowSync) {
			if s.Leader != s.Self { // the consequences are those of a leader's disk
				d.Message, _, _ = strings.Cut(d.Message, ":")
			}
			faults = append(faults, d)
		}
	})
	if !placed {
		return state, faults
	}
	_, led := r.host.Client().Shard(m.Shard()).Leader()
	self := s.Node(s.Self).State
	for i := range state {
		state[i].unready = !r.wasReady.Load() && self != peer.StateStopped && (led || self == peer.StateStarting || self == peer.StateWaiting)
	}
	for _, reasons := range [][]reason{state, faults} {
		for i := range reasons {
			reasons[i].Message = fmt.Sprintf("shard %d: %s", m.Shard(), reasons[i].Message)
		}
	}
	return state, faults
}

func replicaReasons(s *peer.Status, seen *observations) []reason {
	switch self := s.Node(s.Self); {
	case self.State == peer.StateStarting:
		return []reason{{"starting", "the node is opening its store", true}}
	case self.State == peer.StateStopped:
		return []reason{{"store_failed", "the replica has stopped; see the log", true}}
	case self.State == peer.StateWaiting:
		return []reason{{"joining", "the node is waiting for its peers; a new cluster needs all of them", true}}
	case self.State == peer.StateSnapshot && self.Snapshot != nil:
		return []reason{{"catching_up", fmt.Sprintf("the node is fetching a snapshot: %d of %d bytes", self.Snapshot.Done, self.Snapshot.Total), true}}
	case self.State != peer.StateRunning:
		return []reason{{"joining", "the node is joining the cluster", true}}
	case self.Suspect:
		return []reason{{"catching_up", "the node's log may have lost entries; it votes again once it has caught up", true}}
	case self.Role == peer.RoleLearner || self.Role == peer.RoleNone || !seen.caughtUp.Load():
		return []reason{{"catching_up", "the node has not caught up with a leader yet", true}}
	}
	return nil
}

func countVoters(s *peer.Status) (reachable, all int) {
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.Role == peer.RoleLeader || n.Role == peer.RoleFollower {
			reachable, all = reachable+truth(n.Reachable), all+1
		}
	}
	return reachable, all
}

// logStats are those of the raft log, which is a replica's write-ahead log.
func logStats(m *member.Member) wal.Stats {
	if g := m.Group(); g != nil {
		return g.LogStats()
	}
	return wal.Stats{}
}
