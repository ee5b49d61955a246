// Package member runs the lifecycle of one cluster node: it founds or joins a cluster, keeps
// the node's replica open, replaces its store by a snapshot when that is behind or damaged,
// and runs the leader role during each term.
package member

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/peer"
	"github.com/parleychat/parley/internal/replica"
	"github.com/parleychat/parley/internal/shard"
)

// Store is an open replica: an engine with Options.Replicated, and what its owner keeps with it.
type Store interface {
	Engine() *engine.Engine
	Close() error
}

// DefaultSnapshotRate is the default of Options.SnapshotRate.
const DefaultSnapshotRate = 100 << 20

// Options configure a member.
type Options struct {
	Data        string
	Listen      string
	Peers       []string          // cluster addresses, including this node's
	Advertise   string            // this node's entry of Peers; by default the one that Listen matches
	Credentials *peer.Credentials // nil: plain TCP, on loopback only

	Rules   uint32 // see replica.Report
	Release string
	Logger  *slog.Logger

	// SnapshotRate limits the bytes per second of all snapshots that this node sends.
	SnapshotRate int64

	// Open opens the store in Data. It is called again after each recovery.
	Open func() (Store, error)

	// Found opens the standalone store in Data, which it creates if needed, and calls
	// replica.Found. The first address is this node's.
	Found func(addresses []string) error

	// Lead runs the leader role, after t.Begin has succeeded and the previous call has returned.
	// It calls serve once, when it is ready, and returns when t.Done is closed and everything that it
	// started has stopped.
	Lead func(s Store, t *replica.Term, serve func(http.Handler))
}

// Member is a running node. Its methods may be called from any goroutine.
type Member struct {
	opts    Options
	address string
	dir     *directory
	server  *peer.Server
	client  *peer.Client
	sender  sender
	sums    sums // of the files that snapshots have brought

	ctx     context.Context
	cancel  context.CancelFunc
	done    chan struct{} // closed when run has returned
	failed  chan error
	closed  error // from closing the store; set before done is closed
	close   func() error
	leaving atomic.Bool
	open    atomic.Pointer[session] // nil while the replica is closed

	mu    sync.Mutex // guards below
	phase phase
}

// Start locks the data directory, opens the cluster port and the store if there is one, and
// returns without waiting for the cluster.
func Start(o Options) (*Member, error) {
	o.Logger, o.Peers = cmp.Or(o.Logger, slog.Default()), slices.Sorted(slices.Values(o.Peers))
	address, err := o.address()
	if err != nil {
		return nil, err
	}
	m := &Member{opts: o, address: address, done: make(chan struct{}), failed: make(chan error, 1), phase: phase{state: peer.StateStarting}}
	m.sender.rate = cmp.Or(o.SnapshotRate, DefaultSnapshotRate)
	if m.dir, err = lockDirectory(o.Data); err != nil {
		return nil, err
	}
	m.server, err = peer.Listen(peer.ServerOptions{
		Listen: o.Listen, Address: address, Credentials: o.Credentials, Release: o.Release, Logger: o.Logger,
		Status: func(shard.ID) *peer.Status { return m.Status() }, Snapshot: m.sendSnapshot,
	})
	if err != nil {
		return nil, errors.Join(err, m.dir.close())
	}
	m.client = m.server.NewClient(o.Peers)
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.close = sync.OnceValue(m.stop)
	m.identify(m.dir.marker.Cluster, 0)
	store, err := m.dir.openStore(o.Open)
	if err != nil && !errors.Is(err, errNoStore) && !needsSnapshot(err) {
		close(m.done)
		return nil, errors.Join(err, m.Close())
	}
	if expires := o.Credentials.Expires(); !expires.IsZero() && time.Until(expires) < 30*24*time.Hour {
		o.Logger.Warn("the cluster certificate expires soon; renew it", "expires", expires)
	}
	m.phase.empty = errors.Is(err, errNoStore)
	m.server.Start()
	go m.run(store, err)
	return m, nil
}

// address checks the options, and returns this node's address.
func (o *Options) address() (string, error) {
	if len(o.Peers) == 0 || len(o.Peers) > replica.MembersMax {
		return "", fmt.Errorf("--peers has %d addresses, but must have 1 to %d", len(o.Peers), replica.MembersMax)
	}
	if o.SnapshotRate < 0 {
		return "", fmt.Errorf("--snapshot-rate (%d) must not be negative", o.SnapshotRate)
	}
	for i, address := range o.Peers {
		if err := peer.CheckAddress(address, o.Credentials); err != nil {
			return "", fmt.Errorf("--peers: %w", err)
		}
		if host, _, _ := net.SplitHostPort(address); isWildcard(host) {
			return "", fmt.Errorf("--peers: %s names no host", address)
		}
		if i > 0 && address == o.Peers[i-1] {
			return "", fmt.Errorf("--peers lists %s twice", address)
		}
	}
	switch {
	case o.Advertise == "":
		return Address(o.Listen, o.Peers)
	case !slices.Contains(o.Peers, o.Advertise):
		return "", fmt.Errorf("the advertised address %s is not in --peers", o.Advertise)
	}
	return o.Advertise, nil
}

// run keeps the replica open. It starts from the result of opening the store.
func (m *Member) run(store Store, err error) {
	defer close(m.done)
	for pause := time.Duration(0); ; {
		began := time.Now()
		if err == nil {
			err = m.serve(store)
		}
		if time.Since(began) > time.Minute {
			pause = 0
		}
		if peer.Sleep(m.ctx, pause) {
			err = m.recover(err)
		}
		pause = min(2*pause+50*time.Millisecond, 5*time.Second)
		switch {
		case m.ctx.Err() != nil:
			m.enter(peer.StateStopped, "")
			return
		case err != nil:
			m.enter(peer.StateStopped, err.Error())
			m.failed <- err
			return
		}
		m.enter(peer.StateStarting, "")
		store, err = m.dir.openStore(m.opts.Open)
	}
}

// recover removes the cause that keeps the replica closed, or returns why it cannot.
func (m *Member) recover(cause error) error {
	if errors.Is(cause, replica.ErrRestart) {
		m.opts.Logger.Warn("restarting the replica", "cause", cause)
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
	case errors.Is(cause, errNoStore):
		if founded, err := m.form(); founded || err != nil {
			return err
		}
	default:
		m.opts.Logger.Warn("the store will be replaced by a snapshot", "cause", cause)
	}
	if !errors.Is(cause, replica.ErrBehind) {
		m.sums.keep(nil)
	}
	id, err := replica.Identify(vfs.Default, m.opts.Data, rand.Reader)
	if err != nil {
		return err
	}
	m.identify(m.dir.marker.Cluster, id)
	if err := m.obtainSnapshot(m.ctx, id); err != nil {
		return err
	}
	return m.dir.install()
}

// Address returns this node's entry of Options.Peers.
func (m *Member) Address() string { return m.address }

// Client returns a client that speaks for this node. Close closes it.
func (m *Member) Client() *peer.Client { return m.client }

// Store returns nil while the replica is closed. A recovery may close the store at any time.
func (m *Member) Store() Store {
	if s := m.open.Load(); s != nil {
		return s.store
	}
	return nil
}

// Group returns nil while the replica is closed.
func (m *Member) Group() *replica.Group {
	if s := m.open.Load(); s != nil {
		return s.group
	}
	return nil
}

// Failed delivers the error that has stopped the member, if one does. Call Close afterwards.
func (m *Member) Failed() <-chan error { return m.failed }

// handOverMax limits Leave. Raft abandons a transfer after a second.
const handOverMax = 2 * time.Second

// Leave prepares a planned stop. If this node leads and another can, it returns once that one does.
func (m *Member) Leave(ctx context.Context) error {
	m.leaving.Store(true)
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
		if !peer.Sleep(ctx, 2*time.Millisecond) {
			return fmt.Errorf("no other node took over leadership: %w", ctx.Err())
		}
	}
	return nil
}

// Close stops the member, and closes its store and its port. A leader should call Leave first.
func (m *Member) Close() error { return m.close() }

func (m *Member) stop() error {
	m.cancel()
	err := m.server.Close()
	<-m.done
	m.client.Close()
	return errors.Join(err, m.closed, m.dir.close())
}
