// Package route is a gateway's backend. It sends each request to the shard that it concerns, and
// combines the answers of requests that concern several. docs/internals/gateway.md has the design.
package route

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/routing/registry"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// Leader serves the requests of one shard: a link.Uplink, or a leader.Router in this process.
// The methods are those of gateway.Backend.
type Leader interface {
	Authenticate(ctx context.Context, token string, device *wire.Device) (parley.Identity, *wire.Welcome, time.Time, error)
	Submit(session wire.SessionID, who parley.Identity, requests []*wire.Request)
	Ended(session wire.SessionID, who parley.Identity, device parley.DeviceID)
}

// Sockets are the gateway's sessions. A gateway.Server implements it.
type Sockets interface {
	link.Gateway
	PushesLostFor(sessions []wire.SessionID)
	SyncSoon(sessions []wire.SessionID)
}

// Options configure a cluster's Router.
type Options struct {
	// Cluster finds the shards. Its Map may be empty while it knows none.
	Cluster shard.Cluster
	// Local, if set, reports whether this process leads a shard. Work that any leader can do goes there.
	Local func(shard.ID) bool
	// Uplink configures each shard's uplink. Hold and SessionsMax are required. Stats go to shard 0 only.
	Uplink link.UplinkOptions
	// Registry, if set, lets sessions be attached on demand. The router starts and closes it.
	Registry *registry.Writer
}

// Router implements gateway.Backend.
type Router struct {
	standalone Leader // if set, nothing below is used

	options  Options
	sockets  Sockets
	sessions []atomic.Pointer[session] // by place
	context  context.Context
	cancel   context.CancelFunc
	running  sync.WaitGroup
	joined   chan struct{}
	turn     atomic.Uint32              // rotates among the leaders
	merges   fair.Places[parley.UserID] // merged requests in progress
	audits   audits
	unlinked chan struct{} // signals that a shard has lost its link

	registration registration

	// routing is shared while requests are passed to uplinks, and exclusive while the table
	// changes, so that no request overtakes a held one. Opened and Ended never take it.
	routing sync.RWMutex
	table   atomic.Pointer[table]
}

// session is a client's session.
type session struct {
	link     *link.Session
	id       wire.SessionID
	who      parley.Identity
	merges   atomic.Int32              // merged requests in progress
	watching atomic.Pointer[watchJoin] // the last watch request, while it is unanswered

	mu     sync.Mutex // guards below
	synced shard.Set  // partitions that its syncs have needed; nil before the first, and for all
	all    bool       // a sync has needed all partitions

	audited bool // it is in Router.audits, whose lock guards this

	entry   *registry.Entry // nil without Options.Registry
	removed atomic.Bool     // from the registry
	checked time.Duration   // when maintain last had it audited
}

// Standalone returns the router of a store that is one shard and is never split.
func Standalone(l Leader) *Router { return &Router{standalone: l} }

// New returns a cluster's router, which does nothing before Start.
func New(o Options) *Router {
	o.Uplink.Logger = cmp.Or(o.Uplink.Logger, slog.Default())
	r := &Router{options: o, sessions: make([]atomic.Pointer[session], o.Uplink.SessionsMax), joined: make(chan struct{})}
	r.unlinked, r.audits.wake = make(chan struct{}, 1), make(chan struct{}, 1)
	r.context, r.cancel = context.WithCancel(context.Background())
	return r
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Start begins to dial. It is called once, before the first session.
func (r *Router) Start(s Sockets) {
	r.sockets = s
	r.routing.Lock()
	defer r.routing.Unlock()
	first := r.newMember(shard.Meta, nil)
	t := newTable(shard.NewMap(1), []*member{first})
	t.guessed = true
	r.table.Store(t)
	close(first.ready)
	r.running.Go(r.follow)
	r.running.Go(r.audit)
	if w := r.options.Registry; w != nil {
		w.Start(r.entriesLost)
		r.running.Go(r.maintain)
	}
}

// Close ends all links. The gateway must have been closed.
func (r *Router) Close() (err error) {
	r.routing.Lock()
	r.cancel() // the table no longer changes
	r.routing.Unlock()
	for _, m := range r.table.Load().members {
		err = errors.Join(err, m.uplink.Close())
	}
	r.running.Wait()
	if w := r.options.Registry; w != nil {
		w.Close()
	}
	return err
}

// Opened is for gateway.Options.Opened.
func (r *Router) Opened(id wire.SessionID, who parley.Identity, device parley.DeviceID) {
	s := &session{link: r.table.Load().home(who).uplink.Open(id, who, device), id: id, who: who}
	if w := r.options.Registry; w != nil {
		s.entry, s.checked = w.Add(who.User), registry.Now()
	}
	if last := r.sessions[uint32(id)].Swap(s); last != nil { // its place is free before Ended is called
		r.end(last)
	}
	for _, m := range r.table.Load().members { // a later table finds the session in r.sessions
		m.subscribe(s)
	}
}

// Ended implements gateway.Backend.
func (r *Router) Ended(id wire.SessionID, who parley.Identity, device parley.DeviceID) {
	if r.standalone != nil {
		r.standalone.Ended(id, who, device)
	} else if id == 0 {
		r.table.Load().home(who).uplink.Ended(0, who, device)
	} else if s := r.session(id); s != nil {
		r.end(s)
		r.sessions[uint32(id)].CompareAndSwap(s, nil)
	}
}

func (r *Router) end(s *session) {
	s.link.End()
	if s.entry != nil && !s.removed.Swap(true) {
		r.options.Registry.Remove(s.entry)
	}
	for _, m := range r.table.Load().members {
		m.uplink.Detach(s.link)
	}
}

// session returns nil for a session that has ended.
func (r *Router) session(id wire.SessionID) *session {
	if place := uint32(id); int(place) < len(r.sessions) {
		if s := r.sessions[place].Load(); s != nil && s.id == id {
			return s
		}
	}
	return nil
}

// each yields the sessions.
func (r *Router) each(yield func(*session) bool) {
	for i := range r.sessions {
		if s := r.sessions[i].Load(); s != nil && !yield(s) {
			return
		}
	}
}

// Submit implements gateway.Backend.
func (r *Router) Submit(id wire.SessionID, who parley.Identity, requests []*wire.Request) {
	if r.standalone != nil {
		r.standalone.Submit(id, who, requests)
		return
	}
	s := r.session(id)
	if s == nil {
		return
	}
	r.routing.RLock()
	defer r.routing.RUnlock()
	t := r.table.Load()
	if len(t.members) == 1 {
		t.members[0].uplink.Forward(s.link, link.Origin{}, requests...)
		return
	}
	r.dispatch(t, t.all(), s, link.Origin{}, requests)
}

// dispatch routes requests in order. A watch request replaces what is watched within a range.
func (r *Router) dispatch(t *table, within shard.Range, s *session, from link.Origin, requests []*wire.Request) {
	var to *member // of the requests from start on
	start := 0
	forward := func(end int) {
		if to != nil {
			to.uplink.Forward(s.link, from, requests[start:end]...)
		}
	}
	for i, q := range requests {
		next := t.owner(s.who, q)
		if next != to {
			forward(i)
			to, start = next, i
		}
		switch {
		case next != nil:
		case q.Acknowledge != nil:
			r.acknowledge(t, s, from, q)
		case q.Watch != nil:
			r.watch(t, within, s, from, q)
		default:
			r.merge(s, q)
		}
	}
	forward(len(requests))
}

// Joined is closed once a shard has been reached, and no other is still being waited for.
func (r *Router) Joined() <-chan struct{} { return r.joined }

// Err returns nil while any shard has a link, and otherwise why shard 0 has none.
func (r *Router) Err() error {
	members := r.table.Load().members
	for _, m := range members[1:] {
		if m.uplink.Linked() {
			return nil
		}
	}
	return members[0].uplink.Err()
}

// Ready is Err, but also nil while a shard that had a link is waited for.
func (r *Router) Ready() (err error) {
	for _, m := range r.table.Load().members {
		why := m.uplink.Ready()
		if why == nil {
			return nil
		}
		err = cmp.Or(err, why)
	}
	return err
}

// Stats returns the sums over all uplinks.
func (r *Router) Stats() (sum link.UplinkStats) {
	for _, m := range r.table.Load().members {
		s := m.uplink.Stats()
		sum.Links += s.Links
		sum.Refused += s.Refused
		sum.Resent += s.Resent
		sum.HeldBytes += s.HeldBytes
	}
	return sum
}
