package peer

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/shard"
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
	Streams    bool        `json:"streams,omitempty"` // it accepts forStreams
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

// views passes a server's view to the clients that watch it.
type views struct {
	mu       sync.Mutex
	current  view
	changed  chan struct{}  // closed and replaced with each change
	watchers map[string]int // the connections of each node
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
		if v.Members = append(v.Members, m.Address); m.ID == status.Self {
			v.Version, v.Placed = m.Report.Members.Version, m.Report.Members.Placed
		}
	}
	return v
}

// serveWatch sends the view to a client. If that is a node, the view names it meanwhile, so that
// all clients find it.
func (s *Server) serveWatch(c *Conn, node string) error {
	count := func(n int) {
		s.views.mu.Lock()
		if s.views.watchers[node] += n; s.views.watchers[node] == 0 {
			delete(s.views.watchers, node)
		}
		s.views.mu.Unlock()
		s.stale.Store(true)
	}
	if node != "" {
		count(1)
		defer count(-1)
	}
	return s.views.send(s.ctx, c)
}

// publishChanges publishes what the groups have changed, until the server is closed.
func (s *Server) publishChanges() {
	for Sleep(s.ctx, replica.TickInterval) {
		changed := s.stale.Swap(false)
		if t := s.routes.Load(); t != nil && t.relinked.Swap(false) {
			changed = true
		}
		for _, t := range s.transports() {
			if status := t.group.Status(); status != t.published {
				t.published, changed = status, true
			}
		}
		if changed {
			s.publish()
		}
	}
}

// publish updates the view.
func (s *Server) publish() {
	s.views.mu.Lock()
	defer s.views.mu.Unlock()
	v := view{Cluster: s.self.Load().Cluster, Zone: s.opts.Zone, Region: s.opts.Region, Nodes: slices.Sorted(maps.Keys(s.views.watchers))}
	v.Reaches, v.Streams = s.routes.Load().reaches(), true
	transports := s.transports()
	for _, id := range slices.Sorted(maps.Keys(transports)) {
		v.Partitions, v.Shards = transports[id].partitions, append(v.Shards, transports[id].view())
	}
	if !reflect.DeepEqual(v, s.views.current) {
		close(s.views.changed)
		s.views.current, s.views.changed = v, make(chan struct{})
	}
}

// send writes the view now and whenever it changes, with pings in between.
func (vs *views) send(ctx context.Context, c *Conn) (err error) {
	pings := time.NewTicker(2 * pingInterval)
	defer pings.Stop()
	changed := make(chan struct{})
	close(changed)
	for err == nil {
		select {
		case <-changed:
			vs.mu.Lock()
			v := vs.current
			changed = vs.changed
			vs.mu.Unlock()
			err = c.Send(v)
		case <-pings.C:
			err = c.WriteFrame(nil)
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return err
}
