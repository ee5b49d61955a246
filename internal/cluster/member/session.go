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
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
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
)

// serve runs the replica until it stops, closes the store, and returns why it stopped.
func (m *Member) serve(store Store) (cause error) {
	defer func() {
		m.host.noteClosed(store.Close())
		if engine.IsDamage(cause) && !needsSnapshot(cause) {
			cause = fmt.Errorf("%w: %w", replica.ErrDamaged, cause)
		}
	}()
	if d, marked := m.divergence(); marked {
		return m.setAside(store.Engine(), d)
	}
	if err := m.holdIfFenced(store); err != nil {
		return err
	}
	s, err := m.openSession(store)
	if err != nil {
		return err
	}
	m.open.Store(s)
	m.enforceFence()
	if m.host.leaving.Load() {
		s.group.Leave()
	}
	m.enter(peer.StateRunning, "")
	led := make(chan struct{})
	go func() {
		defer close(led)
		m.lead(s)
	}()
	cause = m.supervise(s)
	if m.host.ctx.Err() == nil {
		m.enter(peer.StateStarting, cause.Error())
	}
	m.bound.Store(uint32(m.end()))
	m.open.Store(nil)
	s.transport.Close()
	err = s.group.Close()
	select {
	case <-led:
	case <-time.After(leadStopMax):
		err = errors.Join(err, store.Engine().Close())
		<-led
	}
	m.host.noteClosed(err)
	return cause
}

func (m *Member) openSession(store Store) (*session, error) {
	members, err := replica.MembersAt(engine.ReplicaOf(store.Engine()).Cut())
	if err != nil {
		return nil, err
	}
	if own := m.host.data.marked().Cluster; m.id != shard.Meta && own != 0 && own != members.Cluster {
		return nil, fmt.Errorf("%w: %s belongs to cluster %v, but the node to cluster %v; check which disk is mounted there",
			peer.ErrOtherCluster, m.dir.path, members.Cluster, own)
	}
	m.bound.Store(uint32(engine.Owned(store.Engine()).To))
	if err := m.host.joined(members.Cluster); err != nil {
		return nil, err
	}
	id, err := replica.Identify(vfs.Default, m.dir.path, rand.Reader)
	if err != nil {
		return nil, err
	}
	m.identify(id)
	if self := members.Find(id); self != nil && self.Address != m.host.address && !m.host.moved.from(self.Address) {
		m.shard.Ask(m.host.ctx, m.host.opts.Peers) // so that they log it too
		return nil, peer.DuplicateID(id, self.Address, m.host.address)
	}
	s := &session{store: store, transport: m.host.server.NewTransport(m.id), terms: make(chan *replica.Term, 1)}
	s.group, err = replica.Open(vfs.Default, m.dir.path, store.Engine(), replica.Options{
		Address: m.host.address, Transport: s.transport, Elected: s.elected,
		Rules: m.host.opts.Rules, Release: m.host.opts.Release, Logger: m.logger,
		Clock: m.host.opts.Clock, Ships: m.host.opts.Ships, Node: m.host.server.Node(), Shard: m.id,
		Changed: func() {
			s.transport.Publish()
			if engine.ReplicaOf(store.Engine()).Damage() != nil {
				signal(m.check)
			}
		},
		ChildDir: func(id shard.ID) string { return Dir(m.host.opts.Data, id) }, ChildReady: func(id shard.ID) { m.host.open(unbounded, id) },
	})
	if err != nil {
		s.transport.Close()
		return nil, err
	}
	m.version.Store(members.Version)
	s.transport.Attach(s.group, store.Engine().Partitions(), func() shard.Range { return engine.Owned(store.Engine()) })
	return s, nil
}

// supervise returns why the session must end. A follower with a damaged file keeps voting
// while it fetches a snapshot; a leader hands over by itself.
func (m *Member) supervise(s *session) error {
	ctx, cancel := context.WithCancel(m.host.ctx)
	defer cancel()
	clean := time.NewTimer(incomingKept)
	defer clean.Stop()
	for signal(m.check); ; {
		select {
		case <-m.check:
		case <-clean.C:
			if err := os.RemoveAll(m.dir.join(replica.Incoming)); err != nil {
				return err
			}
		case <-s.group.Done():
			return s.group.Err()
		case <-ctx.Done():
			return cmp.Or(s.group.Err(), ctx.Err())
		}
		// The members that it knows may all have left, so that none reports its removal.
		if err := m.removed(); err != nil {
			return fmt.Errorf("%w: it was removed", err)
		}
		if damage, status := engine.ReplicaOf(s.store.Engine()).Damage(), s.group.Status(); damage != nil && status.Leader != status.Self {
			m.logger.Warn("the store will be replaced by a snapshot", "cause", damage)
			m.sums.keep(nil)
			go func() {
				select {
				case <-s.group.Done():
					cancel()
				case <-ctx.Done():
				}
			}()
			err := m.obtainSnapshot(ctx, s.group.ID(), 0)
			return cmp.Or(s.group.Err(), err, errFetched)
		}
	}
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
	m.ledIn.Store(uint64(s.store.Engine().Incarnation()))
	m.host.opts.Lead(s.store, t, func(h http.Handler) { stop = s.transport.ServeLeader(t, h) })
	stop()
}
