package peer

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// view is what a node knows about the shards whose replicas it runs.
type view struct {
	Cluster    replica.ID  `json:"cluster,omitempty"`
	Zone       string      `json:"zone,omitempty"`
	Region     string      `json:"region,omitempty"`
	Partitions int         `json:"partitions,omitempty"` // 0 without a running replica
	Shards     []shardView `json:"shards,omitempty"`
	Nodes      []string    `json:"nodes,omitempty"`   // that watch this one
	Reaches    []string    `json:"reaches,omitempty"` // the nodes to which it relays
	Streams    bool        `json:"streams,omitempty"` // always true; without it, a client of 0.7.0 would not use forStreams
	Stopping   bool        `json:"stopping,omitempty"`

	// Delta says that Shards has only what has changed since the last view, and Gone what no longer runs.
	Delta bool       `json:"delta,omitempty"`
	Gone  []shard.ID `json:"gone,omitempty"`
}

type shardView struct {
	shard.Range
	Term    uint64   `json:"term,omitempty"`    // 0 if no leader is known
	Leads   bool     `json:"leads,omitempty"`   // this node is the leader
	Serving bool     `json:"serving,omitempty"` // and its leader role is ready
	Version uint64   `json:"version"`           // of the membership
	Placed  bool     `json:"placed,omitempty"`  // see replica.Members
	Members []string `json:"members"`
	Invited []string `json:"invited,omitempty"`
}

// equal relies on the version for the membership.
func (v *shardView) equal(w *shardView) bool {
	return v.Range == w.Range && v.Term == w.Term && v.Leads == w.Leads && v.Serving == w.Serving &&
		v.Version == w.Version && len(v.Members) == len(w.Members)
}

// views passes a server's view to the clients that watch it.
type views struct {
	mu       sync.Mutex
	node     view // without Shards
	shards   map[shard.ID]shardView
	watchers map[*watcher]struct{}
}

// watcher is one connection of a client.
type watcher struct {
	node    string // its address, if it is a node
	some    chan struct{}
	changed map[shard.ID]struct{} // since the last view; nil before the first, which is whole
}

func (t *Transport) view() shardView {
	status := t.group.Status()
	v := shardView{Range: t.owned(), Invited: status.Invited}
	if status.Leader != 0 {
		v.Term, v.Leads = status.Term, status.Leader == status.Self
	}
	if r := t.role.Load(); r != nil {
		v.Serving = v.Leads && r.term.Number == v.Term
	}
	for _, m := range status.Members {
		v.Members = append(v.Members, m.Address)
		if m.ID == status.Self {
			v.Version, v.Placed = m.Report.Members.Version, m.Report.Members.Placed
		}
	}
	return v
}

// Publish updates the shard's part of the node's view. It is for replica.Options.Changed.
func (t *Transport) Publish() {
	vs := &t.server.views
	vs.mu.Lock()
	defer vs.mu.Unlock()
	before, listed := vs.shards[t.shard]
	if current := t.server.transports()[t.shard]; current != nil {
		v := current.view()
		if listed && v.equal(&before) {
			return
		}
		vs.shards[t.shard], vs.node.Partitions = v, current.partitions
	} else if !listed {
		return
	} else {
		delete(vs.shards, t.shard)
		if len(vs.shards) == 0 {
			vs.node.Partitions = 0
		}
	}
	for w := range vs.watchers {
		if w.changed != nil {
			w.changed[t.shard] = struct{}{}
		}
		signal(w.some)
	}
}

// publishNode updates the part of the view that is not about shards.
func (s *Server) publishNode() {
	vs := &s.views
	vs.mu.Lock()
	defer vs.mu.Unlock()
	var nodes []string
	for w := range vs.watchers {
		if w.node != "" {
			nodes = append(nodes, w.node)
		}
	}
	slices.Sort(nodes)
	v, cluster, reaches := &vs.node, s.self.Load().Cluster, s.routes.Load().reaches()
	nodes = slices.Compact(nodes)
	if v.Cluster == cluster && slices.Equal(v.Nodes, nodes) && slices.Equal(v.Reaches, reaches) {
		return
	}
	v.Cluster, v.Nodes, v.Reaches = cluster, nodes, reaches
	for w := range vs.watchers {
		signal(w.some)
	}
}

// AnnounceStop notifies the clients that the node is shutting down, so that they do not take the end of their connections
// for a fault of their own network.
func (s *Server) AnnounceStop() {
	vs := &s.views
	vs.mu.Lock()
	defer vs.mu.Unlock()
	vs.node.Stopping = true
	for w := range vs.watchers {
		signal(w.some)
	}
}

// publishChanges calls publishNode when that is needed, until the server is closed.
func (s *Server) publishChanges() {
	for {
		select {
		case <-s.stale:
			s.publishNode()
		case <-s.ctx.Done():
			return
		}
	}
}

// serveWatch sends the view to a client. If that is a node, the view names it meanwhile, so that
// all clients find it.
func (s *Server) serveWatch(c *Conn, node string) error {
	vs, w := &s.views, &watcher{node: node, some: make(chan struct{}, 1)}
	vs.mu.Lock()
	vs.watchers[w] = struct{}{}
	vs.mu.Unlock()
	defer func() {
		vs.mu.Lock()
		delete(vs.watchers, w)
		vs.mu.Unlock()
		signal(s.stale)
	}()
	signal(s.stale)
	signal(w.some)
	return vs.send(s.ctx, c, w)
}

// viewInterval is the least time between two views, so that changes share one.
const viewInterval = 2 * time.Millisecond

// send writes the view whenever it changes, with pings in between.
func (vs *views) send(ctx context.Context, c *Conn, w *watcher) (err error) {
	pings := time.NewTicker(2 * pingInterval)
	defer pings.Stop()
	for err == nil {
		select {
		case <-w.some:
			err = c.Send(vs.next(w))
			c.out = nil // a whole view can be large, and there may be hundreds of watchers
			timing.Sleep(ctx, viewInterval)
		case <-pings.C:
			err = c.WriteFrame(nil)
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return err
}

func (vs *views) next(w *watcher) view {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	v, ids := vs.node, maps.Keys(vs.shards)
	v.Delta = w.changed != nil
	if v.Delta {
		ids = maps.Keys(w.changed)
	}
	for _, id := range slices.Sorted(ids) {
		if s, ok := vs.shards[id]; ok {
			v.Shards = append(v.Shards, s)
		} else {
			v.Gone = append(v.Gone, id)
		}
	}
	w.changed = make(map[shard.ID]struct{})
	return v
}
