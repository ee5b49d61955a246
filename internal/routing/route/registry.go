package route

import (
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/routing/registry"
	"github.com/parleychat/parley/internal/routing/runs"
	"github.com/parleychat/parley/wire"
)

// With the connection registry, a session is attached to its home, and to other shards only while
// it uses them. Three rules keep it from missing a push without knowing:
//
//   - It is detached only when the leader can read its entry, and that has been in Redis for longer
//     than any lookup is cached.
//   - When its entry is lost or cannot be read, it is made to sync, which attaches it again. So an
//     outage costs each session one sync, however many messages there are.
//   - After its entry has become readable it is audited, which finds a conversation that was created
//     on a new shard while that shard took the user for offline.
type registration struct {
	recovered                 [registry.BucketCount]atomic.Int64 // when a leader last regained each bucket
	pushes, detached, prompts atomic.Uint64

	reported atomic.Bool      // a member's down has changed since readable was computed
	readable registry.Buckets // by all leaders; owned by maintain
}

const (
	// An entry is audited once Redis has had time to invalidate the leaders' caches, and again when
	// those have expired.
	invalidatedAfter = 500 * time.Millisecond
	// outageAuditEvery is how often a session is audited while the registry does not cover it.
	outageAuditEvery = 30 * time.Second
)

// RegistryStats are a gateway's counts for the connection registry.
type RegistryStats struct {
	registry.WriterStats
	Impaired int    // shards that cannot read all of the gateway's entries
	Pushes   uint64 // received from leaders
	Detached uint64 // idle attachments that ended
	Prompts  uint64 // sessions made to sync
}

// RegistryStats returns the counts so far, and false without Options.Registry.
func (r *Router) RegistryStats() (RegistryStats, bool) {
	if r.options.Registry == nil {
		return RegistryStats{}, false
	}
	c := &r.registration
	s := RegistryStats{
		WriterStats: r.options.Registry.Stats(),
		Pushes:      c.pushes.Load(),
		Detached:    c.detached.Load(),
		Prompts:     c.prompts.Load(),
	}
	for _, m := range r.table.Load().members {
		if m.stranger.Load() || m.unreachable() != (registry.Buckets{}) {
			s.Impaired++
		}
	}
	return s, true
}

// PushEncoded implements link.Gateway.
func (m *member) PushEncoded(to []parley.UserID, but wire.SessionID, item []byte) error {
	if m.router.options.Registry != nil {
		m.router.registration.pushes.Add(uint64(runs.Count(item)))
	}
	return m.Sockets.PushEncoded(to, but, item)
}

// wants reports whether a session must always be attached to the shard.
func (m *member) wants(s *session) bool {
	return s.entry == nil || m.stranger.Load() || m.router.table.Load().home(s.who) == m
}

// unreachable returns the buckets that the leader cannot read.
func (m *member) unreachable() (none registry.Buckets) {
	if down := m.down.Load(); down != nil {
		return *down
	}
	return none
}

func (m *member) setDown(down *registry.Buckets) {
	m.down.Store(down)
	m.router.registration.reported.Store(true)
}

// awaitsEntryAudit reports whether the audit that follows the write of a session's entry is yet to come.
func (s *session) awaitsEntryAudit() bool {
	if s.entry == nil {
		return false
	}
	since := s.entry.Since()
	return since != 0 && registry.Now() < since+invalidatedAfter
}

// RegistryID implements link.Registrant.
func (m *member) RegistryID() registry.Gateway { return m.router.options.Registry.ID() }

// Reach implements link.Registrant.
func (m *member) Reach(down *registry.Buckets) {
	r, last := m.router, m.unreachable()
	m.stranger.Store(down == nil)
	if down == nil {
		m.setDown(nil)
		for s := range r.each {
			m.subscribe(s)
		}
		m.PushesLost()
		return
	}
	regained, now := last.Without(down), registry.Now()
	for b := range registry.BucketCount {
		if regained.Has(registry.Bucket(b)) {
			r.registration.recovered[b].Store(int64(now))
		}
	}
	m.setDown(down)
	r.promptExposed(down.Without(&last), m)
}

// Released implements link.Registrant. The registry may have failed since the leader was asked.
func (m *member) Released(id wire.SessionID) {
	r := m.router
	r.registration.detached.Add(1)
	if s := r.session(id); s != nil && !m.covers(s, registry.Now()) {
		m.subscribe(s)
		r.prompt([]wire.SessionID{id})
	}
}

// covers reports whether the shard's pushes are sure to reach a session that is not attached.
func (m *member) covers(s *session, now time.Duration) bool {
	since, down := s.entry.Since(), m.unreachable()
	return !m.wants(s) && since != 0 && now-since >= m.router.options.Registry.Idle && !down.Has(registry.BucketOf(s.who.User))
}

// readableSince returns when a session's entry was written or a leader regained its bucket,
// whichever was later, or 0 if the entry may be missing.
func (r *Router) readableSince(s *session) time.Duration {
	since := s.entry.Since()
	if since == 0 {
		return 0
	}
	return max(since, time.Duration(r.registration.recovered[registry.BucketOf(s.who.User)].Load()))
}

// entriesLost is called by the registry's writer.
func (r *Router) entriesLost(lost registry.Buckets) {
	if !mutant.On(mutant.RegistryIgnoresLoss) {
		r.promptExposed(lost, r.table.Load().members...)
	}
}

// promptExposed makes those sessions in some buckets sync that rely on the registry for one of the shards.
func (r *Router) promptExposed(buckets registry.Buckets, members ...*member) {
	if buckets == (registry.Buckets{}) {
		return
	}
	var exposed []wire.SessionID
	t := r.table.Load()
	for s := range r.each {
		if !buckets.Has(registry.BucketOf(s.who.User)) {
			continue
		}
		for _, m := range members {
			if own, ok := t.rangeOf(m); ok && t.home(s.who) != m && s.uses(own) && !m.uplink.Synced(s.link) {
				exposed = append(exposed, s.id)
				break
			}
		}
	}
	r.prompt(exposed)
}

func (r *Router) prompt(sessions []wire.SessionID) {
	r.registration.prompts.Add(uint64(len(sessions)))
	r.sockets.SyncSoon(sessions)
}

// maintain starts audits and detaches idle sessions, until the router is closed.
func (r *Router) maintain() {
	audit, release := time.NewTicker(auditEvery), time.NewTicker(r.options.Registry.Idle/2)
	defer audit.Stop()
	defer release.Stop()
	for {
		select {
		case <-r.context.Done():
			return
		case <-audit.C:
			r.auditEntries()
		case <-release.C:
			r.releaseIdle()
		}
	}
}

func (r *Router) auditEntries() {
	t, now := r.table.Load(), registry.Now()
	if len(t.members) == 1 || mutant.On(mutant.RegistrySkipsAudit) {
		return
	}
	readable := &r.registration.readable
	if r.registration.reported.Swap(false) {
		*readable = registry.AllBuckets()
		for _, m := range r.table.Load().members {
			down := m.unreachable()
			*readable = readable.Without(&down)
		}
	}
	for s := range r.each {
		passed := func(at time.Duration) bool { return s.checked < at && at <= now }
		since := r.readableSince(s)
		outage := since == 0 || !readable.Has(registry.BucketOf(s.who.User))
		entryDue := since != 0 && (passed(since+invalidatedAfter) || passed(since+r.options.Registry.Idle))
		outageDue := outage && passed(s.checked+outageAuditEvery)
		if entryDue || outageDue {
			s.checked = now
			r.audits.add(s)
		}
	}
}

func (r *Router) releaseIdle() {
	now := registry.Now()
	for _, m := range r.table.Load().members {
		for id := range m.uplink.Attachments {
			if s := r.session(id); s != nil && m.covers(s, now) {
				m.uplink.ReleaseIdle(s.link)
			}
		}
	}
}
