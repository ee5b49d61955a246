package route

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// A session may have missed pushes of a shard that its syncs did not need: the user may have got
// a first conversation there before the shard knew of the session. An audit finds out. It waits
// until the shards have seen all attachments, reads the user's partitions again, and prompts a
// sync if they are in a new shard.
type audits struct {
	mu  sync.Mutex // guards due
	due []*session

	wake chan struct{} // signals that due is not empty
}

const (
	auditEvery   = 250 * time.Millisecond
	auditWorkers = 64
)

// syncs records the partitions that a session's sync is about to ask for.
func (r *Router) syncs(s *session, need shard.Set) {
	s.mu.Lock()
	first := s.synced == nil
	s.all = s.all || need == nil
	if s.all {
		s.synced = nil
	} else {
		s.synced = append(s.synced, make(shard.Set, max(len(need)-len(s.synced), 0))...)
		for i, bits := range need {
			s.synced[i] |= bits
		}
	}
	s.mu.Unlock()
	if first && need != nil && !s.awaitsEntryAudit() {
		r.audits.add(s)
	}
}

// uses reports whether a session relies on a shard's pushes, as far as this gateway knows.
func (s *session) uses(r shard.Range) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.synced == nil || s.synced.Meets(r)
}

// PushesLost implements link.Gateway.
func (m *member) PushesLost() {
	t := m.router.table.Load()
	own, ok := t.rangeOf(m)
	if !ok || len(t.members) == 1 {
		m.Sockets.PushesLost()
		return
	}
	var users []wire.SessionID
	for s := range m.router.each {
		if s.uses(own) {
			users = append(users, s.id)
		} else {
			m.router.audits.add(s)
		}
	}
	m.PushesLostFor(users)
}

func (a *audits) add(s *session) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !s.audited && !mutant.On(mutant.RouteSkipsAudit) {
		s.audited, a.due = true, append(a.due, s)
		signal(a.wake)
	}
}

func (a *audits) take() (due []*session) {
	a.mu.Lock()
	defer a.mu.Unlock()
	due, a.due = a.due, nil
	for _, s := range due {
		s.audited = false
	}
	return due
}

// audit carries out the audits until the router is closed.
func (r *Router) audit() {
	for r.pause(false, r.audits.wake, auditEvery) {
		due := r.audits.take()
		if len(due) == 0 {
			continue
		}
		settled := r.settle()
		var next atomic.Int64
		var workers sync.WaitGroup
		outdated := make([]wire.SessionID, len(due))
		for range min(len(due), auditWorkers) {
			workers.Go(func() {
				for i := next.Add(1) - 1; i < int64(len(due)); i = next.Add(1) - 1 {
					if s := due[i]; r.session(s.id) == s && r.outdated(s) {
						outdated[i] = s.id
					} else if !settled && r.session(s.id) == s {
						r.audits.add(s)
					}
				}
			})
		}
		workers.Wait()
		outdated = slices.DeleteFunc(outdated, func(id wire.SessionID) bool { return id == 0 })
		if len(outdated) > 0 {
			r.sockets.SyncSoon(outdated)
		}
	}
}

// settle reports whether every shard with a link has seen the attachments so far. The next link
// of any other shard starts new audits.
func (r *Router) settle() bool {
	ctx, cancel := context.WithTimeout(r.context, partitionsTimeout)
	defer cancel()
	var slow atomic.Bool
	var calls sync.WaitGroup
	for _, m := range r.table.Load().members {
		if r.options.Registry != nil && !m.stranger.Load() { // it needs no attachment to reach a session
			continue
		}
		calls.Go(func() {
			if _, err := m.uplink.Partitions(ctx, parley.Identity{}); errors.Is(err, parley.Overloaded) || errors.Is(err, context.DeadlineExceeded) {
				slow.Store(true)
			}
		})
	}
	calls.Wait()
	return !slow.Load()
}

// outdated reports whether a user may have conversations in a shard that the session has not synced.
func (r *Router) outdated(s *session) bool {
	need := r.partitions(r.context, s)
	return slices.ContainsFunc(r.table.Load().shards, func(v shard.Range) bool { return (need == nil || need.Meets(v)) && !s.uses(v) })
}
