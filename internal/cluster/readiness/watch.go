package readiness

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/term"
	"github.com/parleychat/parley/internal/shard"
)

// Options are what a Watcher needs of its node.
type Options struct {
	Host   *member.Host
	Stores *term.Stores

	// Disk returns the faults of a replica's disk. In their messages, a colon precedes the consequences.
	Disk func(engine.Health) []Reason
	// Ready reports whether the node as a whole is ready. It may call Watcher.Reasons.
	Ready func() bool
	// Settings is called with those of the node's first shard once that has caught up, and after each change.
	Settings func(chat.Settings)
}

// Watcher follows the replicas of a node.
type Watcher struct {
	options  Options
	seen     sync.Map    // the *observations for each shard.ID that the node hosts
	wasReady atomic.Bool // all its replicas have been caught up at once
}

// NewWatcher returns a watcher. No replica counts as caught up before Run has seen it.
func NewWatcher(o Options) *Watcher { return &Watcher{options: o} }

const (
	watchEvery = 50 * time.Millisecond
	// watchReadyEvery replaces watchEvery while all replicas have caught up.
	watchReadyEvery = 500 * time.Millisecond
)

// Run watches until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	timer := time.NewTimer(watchEvery)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		if w.observe() {
			timer.Reset(watchReadyEvery)
		} else {
			timer.Reset(watchEvery)
		}
	}
}

// observe reports whether the node is ready, and all its replicas have caught up.
func (w *Watcher) observe() bool {
	members, caughtUp := w.options.Host.Members(), true
	for id := range w.seen.Range {
		if w.options.Host.Member(id.(shard.ID)) == nil {
			w.seen.Delete(id)
		}
	}
	for i, m := range members {
		o := w.observed(m)
		o.update(m)
		if !o.caughtUp.Load() {
			caughtUp = false
		} else if i == 0 {
			w.options.Stores.Of(m.Shard()).Use(func(s *chat.Service) {
				if logged := chat.SettingsOf(s); o.settings == nil || logged != *o.settings {
					o.settings = &logged
					w.options.Settings(logged)
				}
			})
		}
	}
	if caughtUp && !w.wasReady.Load() && w.options.Ready() {
		w.wasReady.Store(true)
	}
	return caughtUp && w.wasReady.Load()
}

// LeaderChanges returns the number of terms with a leader that the node has seen in a shard.
func (w *Watcher) LeaderChanges(m *member.Member) uint64 { return w.observed(m).leaderChanges.Load() }

func (w *Watcher) observed(m *member.Member) *observations {
	o, _ := w.seen.LoadOrStore(m.Shard(), new(observations))
	return o.(*observations)
}

// observations are what a node learns by watching one of its shards over time.
type observations struct {
	leaderChanges atomic.Uint64
	caughtUp      atomic.Bool // since the store was last opened

	// Owned by Run.
	term      uint64 // the last that had a leader
	target    uint64 // the entry that the leader had applied at the previous look
	settings  *chat.Settings
	published *replica.Status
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
