package peer

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/base/release"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// ServerOptions configure a Server. Only Dialer, Listener, Zone, Region, Credentials, Logger and Clock are optional.
type ServerOptions struct {
	Dialer   Dialer
	Listener Listener

	Listen       string
	Address      string // at which the others reach this node
	Zone, Region string
	Credentials  *Credentials
	Dev          bool // the node runs with --dev
	Logger       *slog.Logger
	Clock        *clock.Monitor // see replica.NodeOptions

	// Status returns the node's view of a shard, which it need not host.
	Status func(shard.ID) *Status
	// Survey returns the statuses for a request with a scope. Without it, the scope is ignored.
	Survey func(shard.ID, Scope) []*Status

	// Snapshot sends a snapshot to a member. rate returns that of its invitation, or 0.
	Snapshot func(ctx context.Context, of shard.ID, to replica.ID, rate func() int64, c *Conn) error

	// Order carries out one from the node at an address, or from a tool.
	Order func(ctx context.Context, caller string, o *Order) (Result, error)

	// Quiesce, if set, precedes a requested transfer of a shard's leadership, and resume follows the attempt.
	Quiesce func(ctx context.Context, id shard.ID) (resume func())
}

// Server is the cluster port of a node.
type Server struct {
	*endpoint
	opts     ServerOptions
	listener net.Listener
	ctx      context.Context
	cancel   context.CancelFunc
	running  sync.WaitGroup

	handshakes atomic.Int32
	relayed    atomic.Int32
	views      views
	node       *replica.Node

	attached atomic.Pointer[map[shard.ID]*Transport] // replaced under mu

	mu      sync.Mutex         // guards below
	remotes map[string]*remote // nil after Close
}

// handshakesMax limits the connections that are not yet authenticated.
const handshakesMax = 1024

// Listen opens the port. Connections wait until Start.
func Listen(o ServerOptions) (*Server, error) {
	if err := CheckAddress(o.Listen, o.Credentials); err != nil {
		return nil, err
	}
	listener, err := o.Listener.listen(o.Listen)
	if err != nil {
		return nil, fmt.Errorf("cluster port: %w", err)
	}
	o.Logger = cmp.Or(o.Logger, slog.Default())
	s := &Server{endpoint: newEndpoint(o.Credentials, o.Dialer, o.Address), opts: o, listener: listener}
	s.node, err = replica.NewNode(replica.NodeOptions{Address: o.Address, Transport: &Transport{server: s, shard: nodeShard}, Clock: o.Clock})
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	s.self.Load().Dev, s.self.Load().Beats = new(o.Dev), true
	s.views.node = view{Zone: o.Zone, Region: o.Region, Streams: true}
	s.views.shards, s.views.watchers, s.remotes = make(map[shard.ID]shardView), make(map[*watcher]struct{}), make(map[string]*remote)
	s.attached.Store(&map[shard.ID]*Transport{})
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s, nil
}

// Identify sets the cluster that this node belongs to.
func (s *Server) Identify(cluster replica.ID) {
	self := *s.self.Load()
	if self.Cluster == cluster {
		return
	}
	self.Cluster = cluster
	s.self.Store(&self)
	s.publishNode()
}

// Node returns the one for the groups that use this server.
func (s *Server) Node() *replica.Node { return s.node }

// IdentifyMember sets the member of a shard that this node is, or 0 for none.
func (s *Server) IdentifyMember(of shard.ID, id replica.ID) { s.ids.Store(of, id) }

func (s *Server) transports() map[shard.ID]*Transport { return *s.attached.Load() }

// Start accepts connections until Close.
func (s *Server) Start() {
	s.publishNode()
	s.running.Go(func() { s.node.Run(s.ctx) })
	s.running.Go(s.publishChanges)
	s.running.Go(s.sweep)
	s.running.Go(func() {
		for s.ctx.Err() == nil {
			conn, err := s.listener.Accept()
			switch {
			case err != nil: // closed, or out of file descriptors
				timing.Sleep(s.ctx, retryInterval)
			case s.handshakes.Load() >= handshakesMax:
				abort(conn)
			default:
				s.handshakes.Add(1)
				s.running.Go(func() { s.handle(conn) })
			}
		}
	})
}

// Close closes the port and all its connections.
func (s *Server) Close() error {
	err := s.listener.Close()
	s.cancel()
	s.mu.Lock()
	s.remotes = nil
	s.mu.Unlock()
	s.running.Wait()
	return err
}

func (s *Server) handle(raw net.Conn) {
	defer context.AfterFunc(s.ctx, func() { abort(raw) })()
	c := &Conn{conn: raw, timeout: handshakeTimeout}
	h, err := s.receiveHello(c)
	s.handshakes.Add(-1)
	if err != nil {
		host, _, _ := net.SplitHostPort(raw.RemoteAddr().String()) // a TCP address has both parts
		s.refusals.note(s.opts.Logger, "refused a cluster connection", cmp.Or(h.Address, host), err)
		if s.credentials == nil || c.conn != raw {
			_ = s.answer(c, err) // it is closed anyway
		} else if errors.Is(err, ErrTLSMismatch) {
			_ = c.send(magic, reply{Error: toRemote(err)}) // an unauthenticated caller learns nothing else
		}
		// Closing with unread data would reset the connection, and the caller might lose the reason.
		_, _ = io.CopyN(io.Discard, raw, 64<<10)
		c.Close()
		return
	}
	if h.Purpose == forNode {
		s.takeNodeCalls(c)
		return
	}
	defer c.Close()
	if err := s.dispatch(c, &h); err != nil {
		s.opts.Logger.Debug("cluster connection ended", "peer", h.Address, "purpose", h.Purpose, "err", err)
	}
}

func (s *Server) receiveHello(c *Conn) (h hello, err error) {
	if err := c.conn.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return h, err
	}
	if s.credentials != nil {
		secure := tls.Server(c.conn, s.credentials.current())
		if err := secure.Handshake(); err != nil {
			return h, explainTLS(err)
		}
		c.conn = secure
	}
	if err := c.receiveFirst(&h); err != nil {
		return h, err
	}
	if err := cmp.Or(h.checkRelease(), s.checkTarget(h.To)); err != nil {
		return h, err
	}
	var members []replica.MemberStatus
	if t := s.transports()[h.Shard]; t != nil {
		members = t.group.Status().Members
	}
	self := s.identity(h.Shard)
	return h, admit(&self, &h.identity, members)
}

// answer replies to a hello, and returns the given error or that of the connection.
func (s *Server) answer(c *Conn, err error) error {
	return cmp.Or(c.send(magic, reply{*s.self.Load(), toRemote(err)}), err)
}

func (s *Server) dispatch(c *Conn, h *hello) error {
	t := s.transports()[h.Shard]
	var serve func() error
	switch h.Purpose {
	case forRaft:
		if s.self.Load().Cluster == 0 { // the caller might be of another cluster than the one that it joins
			return s.answer(c, errNotRunning)
		}
		serve = func() error { return s.receive(c, h) }
	case forWatch:
		serve = func() error { return s.serveWatch(c, h.Address) }
	case forStreams:
		serve = func() error { return s.serveStreams(c) }
	case forStatus:
		serve = func() error { return s.sendStatus(c, h) }
	case forLeader: // a client of 0.7.0 has just lost its watch of this node, and tries again on a stream
		return s.answer(c, replica.ErrNotLeader)
	case forJoin, forInvite, forRemove, forRelease, forTransfer:
		return s.answer(c, s.change(t, h))
	case forRecovery:
		serve = func() error { return s.serveOrder(c, h.Address) }
	case forRelay:
		return s.relay(c, h.Target)
	case forSnapshot:
		c.timeout = transferSilenceMax
		serve = func() error {
			return s.opts.Snapshot(s.ctx, h.Shard, h.ID, func() int64 { return t.rate(h.Address) }, c)
		}
	default:
		return s.answer(c, fmt.Errorf("%w: %s (release %q) does not support %q requests",
			ErrIncompatible, s.opts.Address, release.Version(), h.Purpose))
	}
	if err := s.answer(c, nil); err != nil {
		return err
	}
	return serve()
}

// change repeats a membership request while it is pending, for less time than the caller waits.
func (s *Server) change(t *Transport, h *hello) error {
	if t == nil {
		return replica.ErrNotLeader
	}
	if h.Purpose == forTransfer && h.Target != s.opts.Address && s.opts.Quiesce != nil {
		defer s.opts.Quiesce(t.ctx, h.Shard)()
	}
	ctx, cancel := context.WithTimeout(t.ctx, handshakeTimeout/2)
	defer cancel()
	result := make(chan error, 1)
	done := func(err error) { result <- err }
	askedIn := t.group.Status().Term
	for {
		switch h.Purpose {
		case forJoin:
			if h.ID == 0 {
				return fmt.Errorf("%w: only a node can join", parley.NotAllowed)
			}
			t.group.Join(h.ID, h.Address, done)
		case forInvite:
			if err := CheckAddress(h.Target, s.credentials); err != nil {
				return fmt.Errorf("%w: %w", parley.NotAllowed, err)
			}
			t.limit(h.Target, h.Rate)
			t.group.Invite(h.Target, done)
		case forRemove:
			t.group.Remove(h.Target, done)
		case forRelease:
			t.group.Release(h.Target, done)
		default:
			if t.group.Status().Term != askedIn { // repeating it now could undo a later transfer back to this node
				return replica.ErrNotLeader
			}
			t.group.Transfer(h.Target, done)
		}
		select {
		case err := <-result:
			if !errors.Is(err, replica.ErrPending) || !timing.Sleep(ctx, retryInterval) {
				return err
			}
		case <-ctx.Done():
			return replica.ErrPending
		}
	}
}
