package member

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/peer"
	"github.com/parleychat/parley/internal/replica"
	"github.com/parleychat/parley/internal/shard"
)

// session is one period in which the replica is open.
type session struct {
	store     Store
	group     *replica.Group
	transport *peer.Transport
	terms     chan *replica.Term // the newest one that Lead has not been given
}

// errFetched ends a session because a snapshot is ready to replace its store.
var errFetched = errors.New("a snapshot is ready")

const (
	// leadStopMax is how long a leader role may take to stop before its engine is closed,
	// which ends whatever it waits for.
	leadStopMax = 2 * time.Second

	// incomingKept is how long a replica runs before it deletes an unfinished snapshot. One that
	// still needs it finds that out sooner.
	incomingKept = time.Minute

	damageInterval = 500 * time.Millisecond
)

// serve runs the replica until it stops, closes the store, and returns why it stopped.
func (m *Member) serve(store Store) (cause error) {
	defer func() {
		if err := store.Close(); m.ctx.Err() != nil {
			m.closed = errors.Join(m.closed, err)
		}
		if engine.IsDamage(cause) && !needsSnapshot(cause) {
			cause = fmt.Errorf("%w: %w", replica.ErrDamaged, cause)
		}
	}()
	s, err := m.openSession(store)
	if err != nil {
		return err
	}
	m.open.Store(s)
	if m.leaving.Load() {
		s.group.Leave()
	}
	m.enter(peer.StateRunning, "")
	led := make(chan struct{})
	go func() {
		defer close(led)
		m.lead(s)
	}()
	cause = m.supervise(s)
	if m.ctx.Err() == nil {
		m.enter(peer.StateStarting, cause.Error())
	}
	m.open.Store(nil)
	s.transport.Close()
	err = s.group.Close()
	select {
	case <-led:
	case <-time.After(leadStopMax):
		err = errors.Join(err, store.Engine().Close())
		<-led
	}
	if m.ctx.Err() != nil {
		m.closed = err
	}
	return cause
}

func (m *Member) openSession(store Store) (*session, error) {
	members, err := replica.MembersAt(engine.ReplicaOf(store.Engine()).Cut())
	if err != nil {
		return nil, err
	}
	if err := m.dir.mark(marker{Cluster: members.Cluster}); err != nil {
		return nil, err
	}
	id, err := replica.Identify(vfs.Default, m.opts.Data, rand.Reader)
	if err != nil {
		return nil, err
	}
	m.identify(members.Cluster, id)
	if self := members.Find(id); self != nil && self.Address != m.address {
		m.client.Ask(m.ctx, m.opts.Peers) // so that they log it too
		return nil, peer.DuplicateID(id, self.Address, m.address)
	}
	s := &session{store: store, transport: m.server.NewTransport(0), terms: make(chan *replica.Term, 1)}
	s.group, err = replica.Open(vfs.Default, m.opts.Data, store.Engine(), replica.Options{
		Address: m.address, Transport: s.transport, Elected: s.elected, Rules: m.opts.Rules, Release: m.opts.Release, Logger: m.opts.Logger,
	})
	if err != nil {
		s.transport.Close()
		return nil, err
	}
	n := store.Engine().Partitions()
	s.transport.Attach(s.group, n, func() shard.Range { return shard.NewMap(n)[0] })
	return s, nil
}

// supervise returns why the session must end. A follower with a damaged file keeps voting
// while it fetches a snapshot; a leader hands over by itself.
func (m *Member) supervise(s *session) error {
	ctx, cancel := context.WithCancel(m.ctx)
	defer cancel()
	go func() {
		select {
		case <-s.group.Done():
			cancel()
		case <-ctx.Done():
		}
	}()
	for began, cleaned := time.Now(), false; peer.Sleep(ctx, damageInterval); {
		if damage, status := engine.ReplicaOf(s.store.Engine()).Damage(), s.group.Status(); damage != nil && status.Leader != status.Self {
			m.opts.Logger.Warn("the store will be replaced by a snapshot", "cause", damage)
			m.sums.keep(nil)
			err := m.obtainSnapshot(ctx, s.group.ID())
			return cmp.Or(s.group.Err(), err, errFetched)
		}
		if !cleaned && time.Since(began) > incomingKept {
			if err := os.RemoveAll(m.dir.join(replica.Incoming)); err != nil {
				return err
			}
			cleaned = true
		}
	}
	return cmp.Or(s.group.Err(), ctx.Err())
}

// elected is called by one goroutine only, so the send cannot block.
func (s *session) elected(t *replica.Term) {
	select {
	case <-s.terms:
	default:
	}
	s.terms <- t
}

func (m *Member) lead(s *session) {
	for {
		select {
		case t := <-s.terms:
			if t.Begin() {
				m.leadTerm(s, t)
			}
		case <-s.group.Done():
			return
		}
	}
}

func (m *Member) leadTerm(s *session, t *replica.Term) {
	stop := func() {}
	m.opts.Lead(s.store, t, func(h http.Handler) { stop = s.transport.ServeLeader(t, h) })
	stop()
}
