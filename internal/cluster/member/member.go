package member

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/logend"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// Member is a node's replica of one shard. Its methods may be called from any goroutine.
type Member struct {
	host   *Host
	id     shard.ID
	shard  peer.Shard
	logger *slog.Logger
	dir    *directory
	forms  bool // without a store, it waits for a cluster to be founded

	sums     sums // of the files that snapshots have brought
	sentSums sums
	sending  atomic.Int32

	open    atomic.Pointer[session] // nil while the replica is closed
	bound   atomic.Uint32           // see end
	version atomic.Uint64           // of a membership that listed it
	ledIn   atomic.Uint64           // the incarnation at the start of its last term as the leader
	logGone atomic.Bool             // it has stopped for that reason; see LogGone
	check   chan struct{}           // it may have been removed, or its store damaged

	mu    sync.Mutex // guards below
	phase phase
}

// unbounded is the end of a range that is not known.
const unbounded shard.ID = math.MaxUint16

func (h *Host) newMember(id, end shard.ID) *Member {
	m := &Member{
		host:   h,
		id:     id,
		shard:  h.client.Shard(id),
		logger: h.opts.Logger,
		dir:    h.data.of(id),
		check:  make(chan struct{}, 1),
		phase:  phase{state: peer.StateStarting},
	}
	m.bound.Store(uint32(end))
	if id != shard.Meta {
		m.logger = m.logger.With("shard", id)
	}
	return m
}

// end returns a partition that the replica's range does not reach, now or later.
func (m *Member) end() shard.ID {
	if s := m.open.Load(); s != nil {
		return engine.Owned(s.store.Engine()).To
	}
	return shard.ID(m.bound.Load())
}

func (m *Member) openStore() (Store, error) {
	if err := m.dir.prepare(); err != nil {
		return nil, err
	}
	return m.dir.openStore(m.host.data.marked(), func() (Store, error) { return m.host.opts.Open(m.id, m.dir.path) })
}

// run keeps the replica until it is removed or the node stops. It starts from the result of
// opening the store.
func (m *Member) run(store Store, err error) {
	h := m.host
	err = m.keepOpen(store, err)
	if h.ctx.Err() == nil && !errors.Is(err, errUnlisted) {
		err = m.retire(err)
	}
	if m.id != shard.Meta {
		h.noteClosed(m.dir.releaseStore())
	}
	switch {
	case h.ctx.Err() != nil:
		m.enter(peer.StateStopped, "")
	case err == nil || errors.Is(err, errUnlisted):
		h.server.IdentifyMember(m.id, 0)
		h.remove(m)
	default:
		m.enter(peer.StateStopped, err.Error())
		h.fail(err)
	}
}

func (m *Member) keepOpen(store Store, err error) error {
	for pause := time.Duration(0); ; {
		began := time.Now()
		if err == nil {
			err = m.serve(store)
		}
		if time.Since(began) > time.Minute {
			pause = 0
		}
		if !timing.Sleep(m.host.ctx, pause) {
			return m.host.ctx.Err()
		}
		err = m.recover(m.unlessForked(err))
		if err != nil || m.host.ctx.Err() != nil {
			return err
		}
		pause = min(2*pause+50*time.Millisecond, 5*time.Second)
		m.enter(peer.StateStarting, "")
		store, err = m.openStore()
	}
}

// retire deletes a replica that has stopped, once it is removed. It returns the cause instead if
// that is to stop the whole node.
func (m *Member) retire(cause error) error {
	h := m.host
	m.logGone.Store(errors.Is(cause, logend.ErrGone))
	switch {
	case errors.Is(cause, replica.ErrForked):
		if err := m.holdDiverged(cause); err != nil {
			return err
		}
	case errors.Is(cause, replica.ErrReleased):
	case m.alone() && !m.LogGone():
		return cause
	case errors.Is(cause, peer.ErrDuplicateID), errors.Is(cause, peer.ErrOtherCluster), errors.Is(cause, engine.ErrLocked):
		return cause
	case !errors.Is(cause, replica.ErrNotMember):
		m.logger.Error("a replica has stopped; the node's other replicas go on", "err", cause)
		m.enter(peer.StateStopped, cause.Error())
		m.bound.Store(uint32(m.id))
		for signal(h.recheck); m.removed() == nil; {
			select {
			case <-m.check:
			case <-h.ctx.Done():
				return h.ctx.Err()
			}
		}
	}
	m.logger.Info("deleting the replica after its removal", "dir", m.dir.path)
	for {
		err := m.dir.delete()
		if err == nil {
			return nil
		}
		m.enter(peer.StateStopped, "cannot delete the removed replica; retrying: "+err.Error())
		if !timing.Sleep(h.ctx, time.Second) {
			return h.ctx.Err()
		}
	}
}

// LogGone reports whether files of the replica's raft log were deleted or replaced while it ran. If that stops the replica,
// its node keeps running, to say so.
func (m *Member) LogGone() bool {
	s := m.Store()
	return m.logGone.Load() || (s != nil && s.Engine().LogGone())
}

// alone reports whether the member is all that its node has, in a cluster of one shard.
func (m *Member) alone() bool {
	return m.id == shard.Meta && len(m.host.Members()) == 1 && len(m.host.client.Map()) <= 1
}

// removed returns an error if the other nodes' views show that the member was removed.
func (m *Member) removed() error { return m.shard.Removed(m.host.address, m.version.Load()) }

// recover removes the cause that keeps the replica closed, or returns why it cannot.
func (m *Member) recover(cause error) error {
	if superseded, ok := errors.AsType[*supersededError](cause); ok {
		return m.installRestored(superseded.order)
	}
	if errors.Is(cause, replica.ErrRestart) || errors.Is(cause, replica.ErrFenced) {
		m.logger.Warn("restarting the replica", "cause", cause)
		return nil
	}
	if !errors.Is(cause, errNoStore) && !errors.Is(cause, errFetched) && !needsSnapshot(cause) {
		return cause
	}
	if err := m.dir.holdStore(); err != nil {
		return err
	}
	switch {
	case errors.Is(cause, errFetched):
		return m.dir.install()
	case errors.Is(cause, errNoStore) && m.forms && m.host.data.marked().Cluster == 0:
		return m.form()
	case !errors.Is(cause, errNoStore):
		m.logger.Warn("the store will be replaced by a snapshot", "cause", cause)
	}
	return m.replaceStore(errors.Is(cause, replica.ErrBehind))
}

// replaceStore installs a snapshot. It also returns nil if the member is to start again with the store that it has.
func (m *Member) replaceStore(intact bool) error {
	id, err := replica.Identify(vfs.Default, m.dir.path, rand.Reader)
	if err != nil {
		return err
	}
	m.identify(id)
	var oldest uint64
	if intact {
		oldest, err = replica.OldestSnapshot(vfs.Default, m.dir.path)
	} else {
		m.sums.keep(nil)
	}
	if err == nil {
		err = m.obtainSnapshot(m.host.ctx, id, oldest)
	}
	switch {
	case errors.Is(err, errNewID):
		return nil
	case errors.Is(err, errOldSnapshot):
		m.logger.Warn("keeping the store instead of a snapshot", "cause", err)
		return nil
	case err != nil:
		return err
	}
	return m.dir.install()
}

// Shard returns the ID of the member's shard.
func (m *Member) Shard() shard.ID { return m.id }

// Store returns nil while the replica is closed. A recovery may close the store at any time.
func (m *Member) Store() Store {
	if s := m.session(); s != nil {
		return s.store
	}
	return nil
}

// Group returns nil while the replica is closed.
func (m *Member) Group() *replica.Group {
	if s := m.session(); s != nil {
		return s.group
	}
	return nil
}

// session accepts a nil receiver, and so do Store and Group.
func (m *Member) session() *session {
	if m == nil {
		return nil
	}
	return m.open.Load()
}

// handOverMax limits leave. Raft abandons a transfer after a second.
const handOverMax = 2 * time.Second

// leave hands over if this member leads and another can, and returns once that one does.
func (m *Member) leave(ctx context.Context) error {
	g := m.Group()
	if g == nil {
		return nil
	}
	s := g.Status()
	g.Leave()
	if s.Leader != s.Self || !slices.ContainsFunc(s.Members, func(x replica.MemberStatus) bool {
		return x.ID != s.Self && x.Reachable && !x.Learner && !x.Report.Unfit && !x.Report.Suspect
	}) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, handOverMax)
	defer cancel()
	for ; g.Err() == nil && (s.Leader == s.Self || s.Leader == 0); s = g.Status() {
		if !timing.Sleep(ctx, 2*time.Millisecond) {
			return fmt.Errorf("no other node took over the leadership of shard %d: %w", m.id, ctx.Err())
		}
	}
	return nil
}
