package readiness

import (
	"fmt"
	"strings"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/wal"
)

// Reason is why a node is not fully healthy. It is public, so it names no cluster address.
type Reason struct {
	Code, Message string
	Unready       bool // clients should use another node
}

// Reasons returns why a replica does not serve yet, and its faults. placed is member.Host.Placed.
//
// A node that could not take over is not ready, so that a rolling restart waits for it. Where replicas
// are placed, that holds only until it has first been ready: splits and moves add replicas, and one
// shard's fault must not take a gateway from the others.
func (w *Watcher) Reasons(m *member.Member, placed bool) (state, faults []Reason) {
	s := m.Status()
	state = replicaReasons(s, w.observed(m))
	if m.LogGone() {
		state = []Reason{{"wal_missing", "files of the replica's log were deleted or replaced: it takes no more writes", true}}
	}
	if s.Node(s.Self).State == peer.StateRunning {
		faults = shardReasons(s.OwnHealth())
	}
	w.options.Stores.Of(m.Shard()).Use(func(store *chat.Service) {
		h, log := store.Engine().Health(), LogStats(m)
		h.Writing, h.SlowestSync = log.Writing, log.Slowest
		for _, d := range w.options.Disk(h) {
			if s.Leader != s.Self { // the consequences are those of a leader's disk
				d.Message, _, _ = strings.Cut(d.Message, ":")
			}
			faults = append(faults, d)
		}
	})
	if !placed {
		return state, faults
	}
	_, led := w.options.Host.Client().Shard(m.Shard()).Leader()
	self := s.Node(s.Self).State
	for i := range state {
		state[i].Unready = !w.wasReady.Load() && self != peer.StateStopped && (led || self == peer.StateStarting || self == peer.StateWaiting)
	}
	for _, reasons := range [][]Reason{state, faults} {
		for i := range reasons {
			reasons[i].Message = fmt.Sprintf("shard %d: %s", m.Shard(), reasons[i].Message)
		}
	}
	return state, faults
}

func replicaReasons(s *peer.Status, seen *observations) []Reason {
	switch self := s.Node(s.Self); {
	case self.State == peer.StateStarting:
		return []Reason{{"starting", "the node is opening its store", true}}
	case self.State == peer.StateStopped:
		return []Reason{{"store_failed", "the replica has stopped; see the log", true}}
	case self.State == peer.StateWaiting:
		return []Reason{{"joining", "the node is waiting for its peers; a new cluster needs all of them", true}}
	case self.State == peer.StateSnapshot && self.Snapshot != nil:
		message := fmt.Sprintf("the node is fetching a snapshot: %d of %d bytes", self.Snapshot.Done, self.Snapshot.Total)
		return []Reason{{"catching_up", message, true}}
	case self.State != peer.StateRunning:
		return []Reason{{"joining", "the node is joining the cluster", true}}
	case self.Suspect:
		return []Reason{{"catching_up", "the node's log may have lost entries; it votes again once it has caught up", true}}
	case self.Role == peer.RoleLearner || self.Role == peer.RoleNone || !seen.caughtUp.Load():
		return []Reason{{"catching_up", "the node has not caught up with a leader yet", true}}
	}
	return nil
}

// shardReasons never makes a node unready: every other node has the same shard to offer.
func shardReasons(h peer.Health) (faults []Reason) {
	if h.Reachable < h.Voters {
		message := fmt.Sprintf("the replicas of %d of %d voting nodes are reachable; sends need a majority", h.Reachable, h.Voters)
		faults = append(faults, Reason{"members_down", message, false})
	}
	if h.Working < h.Reachable {
		message := fmt.Sprintf("%d of %d voting nodes are connected, but take no new log entries", h.Reachable-h.Working, h.Voters)
		faults = append(faults, Reason{"members_stuck", message, false})
	}
	if h.Cause != "" {
		faults = append(faults, Reason{"shard_unavailable", h.Summary, false})
	}
	return faults
}

// LogStats are those of the raft log, which is a replica's write-ahead log.
func LogStats(m *member.Member) wal.Stats {
	if g := m.Group(); g != nil {
		return g.LogStats()
	}
	return wal.Stats{}
}
