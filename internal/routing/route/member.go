package route

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/routing/registry"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// member is one shard, and the link.Gateway of its uplink.
type member struct {
	Sockets
	router  *Router
	id      shard.ID
	uplink  *link.Uplink
	ready   chan struct{} // closed when the sessions are attached, and it may dial
	waiting atomic.Int32  // logins and merged requests that wait for its next link
	dialed  shard.Range   // its partitions when it last connected; owned by the uplink's goroutine

	// What the leader last said of the registry.
	down     atomic.Pointer[registry.Buckets] // that it cannot read
	stranger atomic.Bool                      // it does not use this gateway's
}

// newMember starts the uplink of a shard. Only the first has no sibling.
func (r *Router) newMember(id shard.ID, sibling *member) *member {
	m := &member{Sockets: r.sockets, router: r, id: id, ready: make(chan struct{})}
	o := r.options.Uplink
	o.Handshake = m.handshake
	if r.options.Registry != nil {
		o.Registrant = m
	}
	if sibling == nil {
		m.uplink = link.NewUplink(m.dial, o)
	} else {
		o.Stats, o.Logger = nil, o.Logger.With("shard", id)
		m.uplink = sibling.uplink.Sibling(m.dial, o)
	}
	m.uplink.Start(m)
	return m
}

// subscribe attaches a session, unless the registry gets it the shard's pushes. A session is also attached by its first request.
func (m *member) subscribe(s *session) {
	if m.wants(s) {
		m.uplink.Attach(s.link)
	}
}

func (m *member) dial(ctx context.Context) (net.Conn, error) {
	signal(m.router.unlinked)
	select {
	case <-m.ready:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	conn, err := m.router.options.Cluster.DialLeader(ctx, m.id)
	m.dialed, _ = m.router.table.Load().rangeOf(m)
	return conn, err
}

// handshake implements link.UplinkOptions.Handshake.
func (m *member) handshake(own shard.Range, partitions int) error {
	known, ok := m.router.table.Load().rangeOf(m)
	if !ok || own.From != m.id || (own.To > known.To && known != m.dialed) {
		return fmt.Errorf("the leader of shard %d owns the partitions %s, expected %s", m.id, own, known)
	}
	m.setDown(nil) // so that the new leader's first report counts as a change
	return m.router.adopt(m, own, partitions)
}

// followEvery is how often shards without a link are compared with the cluster's map.
const followEvery = 20 * time.Millisecond

// follow finds the shards that were split from one that has no leader. It also closes r.joined.
func (r *Router) follow() {
	for joined, unlinked := false, true; r.pause(unlinked || !joined, r.unlinked, followEvery); {
		t, linked, awaited := r.table.Load(), false, false
		unlinked = false
		for _, m := range t.members {
			if m.uplink.Linked() {
				linked = true
				continue
			}
			unlinked, awaited = true, awaited || m.uplink.Reachable()
			m.uplink.IfUnlinked(m.narrow)
		}
		if !joined && linked && !awaited && t == r.table.Load() {
			joined = true
			close(r.joined)
		}
	}
}

// pause waits for a signal unless there is work already, and then for a duration. It reports false
// once the router is closed.
func (r *Router) pause(busy bool, wake <-chan struct{}, d time.Duration) bool {
	if !busy {
		select {
		case <-wake:
		case <-r.context.Done():
		}
	}
	select {
	case <-time.After(d):
		return true
	case <-r.context.Done():
		return false
	}
}

// narrow adopts the shard's range in the cluster's map, if that is newer.
func (m *member) narrow() {
	t, shards := m.router.table.Load(), m.router.options.Cluster.Map()
	known, ok := t.rangeOf(m)
	if !ok || len(shards) == 0 || (!t.guessed && shards.Partitions() != len(t.owners)) {
		return
	}
	if own := shards.Owner(m.id); t.guessed || (own.From == m.id && own.To < known.To) {
		_ = m.router.adopt(m, own, shards.Partitions()) // it fails only when the router is closed
	}
}

// adopt changes the table so that a member owns a range. The member has no link, so none of its
// requests is in flight.
func (r *Router) adopt(m *member, own shard.Range, partitions int) error {
	if t := r.table.Load(); !t.guessed && len(t.owners) == partitions {
		if known, _ := t.rangeOf(m); known == own {
			return nil
		}
	}
	added, err := r.replaceTable(m, own, partitions)
	for _, child := range added {
		for s := range r.each {
			child.subscribe(s)
		}
		close(child.ready)
	}
	r.sockets.Flush()
	return err
}

func (r *Router) replaceTable(m *member, own shard.Range, partitions int) (added []*member, err error) {
	r.routing.Lock()
	defer r.routing.Unlock()
	last := r.table.Load()
	known, ok := last.rangeOf(m)
	if !ok || r.context.Err() != nil {
		return nil, errors.New("the shard's uplink is closing")
	}
	boundaries := []parley.PartitionID{own.From, own.To}
	for _, other := range last.shards {
		boundaries = append(boundaries, other.From)
	}
	if shards := r.options.Cluster.Map(); len(shards) > 0 && shards.Partitions() == partitions {
		for _, other := range shards { // other members adopt their own splits
			if last.guessed || known.Has(other.From) {
				boundaries = append(boundaries, other.From)
			}
		}
	}
	inside := func(p parley.PartitionID) bool { return p != own.From && own.Has(p) }
	shards := shard.NewMap(partitions, slices.DeleteFunc(boundaries, inside)...)
	members := make([]*member, len(shards))
	for i, v := range shards {
		if int(v.From) < len(last.owners) && last.owners[v.From].id == v.From {
			members[i] = last.owners[v.From]
		} else {
			members[i] = r.newMember(v.From, m)
			added = append(added, members[i])
		}
	}
	t := newTable(shards, members)
	r.table.Store(t)

	if own.To <= known.To && partitions == len(last.owners) {
		for s := range r.each {
			r.move(t, m, known, s)
		}
		return added, nil
	}
	// Shards are never joined, so this is the first table or a restored cluster.
	for s := range r.each {
		r.end(s)
		r.sockets.EndSession(s.id, wire.CloseGoingAway, "the store was restored")
	}
	for _, old := range last.members {
		if !slices.Contains(members, old) {
			r.running.Go(func() { _ = old.uplink.Close() }) // it never fails
		}
	}
	return added, nil
}

// move divides what a session watches and has held at a shard among the shards in its old range.
func (r *Router) move(t *table, parent *member, old shard.Range, s *session) {
	if watched := parent.uplink.Watched(s.link); len(watched) > 0 {
		for _, m := range t.members {
			if old.Has(m.id) {
				m.uplink.SetWatched(s.link, t.partOf(m, s.who, watched))
			}
		}
	}
	for _, held := range parent.uplink.Take(s.link) {
		if c, ok := held.Receiver.(call); ok { // it asked for the old range; the merge starts again
			c.Receive(parley.Unavailable, nil)
			continue
		}
		if mutant.On(mutant.RouteForgetsUncertain) {
			held.Uncertain = false
		}
		r.dispatch(t, old, s, held.Origin, []*wire.Request{held.Request})
	}
}

// waitingMax limits the logins and merged requests that wait for one of several shards, so that
// they leave room for those of other shards.
const waitingMax = 256

// beginWait reports whether a request may use the shard, and whether it is counted in m.waiting.
func (m *member) beginWait(t *table) (ok, counted bool) {
	if len(t.members) == 1 || m.uplink.Linked() {
		return true, false
	}
	if m.waiting.Add(1) > waitingMax {
		m.waiting.Add(-1)
		return false, false
	}
	return true, true
}
