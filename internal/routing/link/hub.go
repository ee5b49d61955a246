package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/routing/registry"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// Backend is what a hub calls: that of a gateway, and one thing more.
type Backend interface {
	Authenticate(ctx context.Context, token string, device *wire.Device) (who parley.Identity, welcome *wire.Welcome, expires time.Time, err error)
	Submit(session wire.SessionID, who parley.Identity, requests []*wire.Request)
	Ended(session wire.SessionID, who parley.Identity, device parley.DeviceID)

	// Resumed says that a session is there which this process has not
	// authenticated, or of which it has said that it has ended: its gateway outlived
	// a link. It does not wait. One that is let in is followed by one Ended; an
	// error says that the device may not stay.
	Resumed(who parley.Identity, device parley.DeviceID) error
}

// HubOptions tune a hub. The zero value is ready for production.
type HubOptions struct {
	// Incarnation is asked which store this is, for each gateway that comes. Sessions
	// of another one are closed.
	Incarnation func() parley.Incarnation

	// Term is the raft term in which this process leads a cluster. A hub with a term accepts
	// only gateways with UplinkOptions.Hold, and a hub without one only the others.
	Term uint64

	// Deposed is closed when the term is over, before any request fails for that reason.
	// The hub then ends its links instead of passing on retryable errors, and the gateways
	// send those requests to the next leader.
	Deposed <-chan struct{}

	// TokenRevoked reports whether the token with an ID was revoked. The hub calls it, if it
	// is set, for each resumed session of its own users.
	TokenRevoked func(who parley.Identity, token [16]byte) bool

	// Partitions is the number of the cluster's partitions, and Shard the ones that this
	// leader owns. The default is one partition.
	Partitions int
	Shard      shard.Range

	// UserPartitions returns the partitions in which a user of this shard may have
	// conversations, or nil for all. The result must include every change that was
	// acknowledged before the call. The default returns nil.
	UserPartitions func(ctx context.Context, who parley.Identity) (shard.Set, error)

	// Unchanged, if set, finds out whether a sync from a cursor is empty, and would have no other
	// effect on an attached session. It calls answer once, with the next cursor if so and otherwise
	// with nil. It may do so after it has returned; answer does not wait.
	Unchanged func(ctx context.Context, who parley.Identity, cursor []byte, answer func(next []byte, of parley.Incarnation))

	// Registry, if set, finds the gateways of sessions that are not attached to this leader.
	Registry *registry.Reader

	// UserSessionsMax bounds the sessions of one user in all gateways; past it a
	// handshake is refused with parley.Overloaded. Default 16.
	UserSessionsMax int

	// HandshakesMax bounds the tokens of a gateway that are being checked; past it
	// they are refused with parley.Overloaded. Default 1024.
	HandshakesMax int

	// PushBytesMax bounds what waits for a gateway when a push or a hint comes; past
	// it they are dropped, and the clients learn it. Default 64 MiB.
	PushBytesMax int

	// ReplyBytesMax bounds what waits for a gateway when a reply comes; past it the
	// link ends, and the gateway begins another. Default 256 MiB.
	ReplyBytesMax int

	// Logger receives events a human should see. Default slog.Default().
	Logger *slog.Logger
}

func (o HubOptions) withDefaults() HubOptions {
	o.UserSessionsMax = cmp.Or(o.UserSessionsMax, 16)
	o.Partitions = cmp.Or(o.Partitions, 1)
	o.Shard = cmp.Or(o.Shard, shard.Range{To: parley.PartitionID(o.Partitions)})
	o.HandshakesMax = cmp.Or(o.HandshakesMax, 1024)
	o.PushBytesMax = cmp.Or(o.PushBytesMax, 64<<20)
	o.ReplyBytesMax = cmp.Or(o.ReplyBytesMax, 256<<20)
	o.Logger = cmp.Or(o.Logger, slog.Default())
	return o
}

// Hub is the sockets of all gateways that have a link to this process. It is a
// leader.Sockets.
type Hub struct {
	options HubOptions
	backend Backend
	clock   func() int64 // sinceBoot
	people  people
	shutOut shutOut
	ports   sparse[atomic.Pointer[port]] // by number - 1
	linked  atomic.Pointer[[]*port]      // the ports in use; replaced under mu
	dirty   dirtyPorts
	checks  checks
	fanout  *registry.Fanout // nil without HubOptions.Registry

	// owed counts the requests under each number that the backend has not answered
	// yet. A number is not given again before that: an answer that comes late would
	// go to another session.
	owed sparse[atomic.Int64]

	links, pushesDropped, hintsDropped, cut atomic.Uint64

	mu      sync.Mutex // guards below
	closed  bool
	last    int                // the number given last
	conns   map[*port]struct{} // all, also those without a number
	serving sync.WaitGroup
}

// A session's id in this process has the number of its gateway in the place's
// highest byte.
const (
	portsMax  = 255
	portShift = 24
	portMask  = 0xff << portShift
)

// NewHub makes a hub that takes nobody in before Start.
func NewHub(o HubOptions) *Hub {
	h := &Hub{options: o.withDefaults(), clock: sinceBoot, conns: make(map[*port]struct{})}
	n := portsMax
	if h.leads() {
		n = clusterPortsMax
	}
	h.ports.length, h.owed.length = n, n
	h.linked.Store(new([]*port))
	if o.Registry != nil {
		h.fanout = o.Registry.NewFanout(hubLinks{h}, h.isHome)
	}
	return h
}

// Start gives the hub its backend. It is called once, before the first request
// comes to ServeHTTP.
func (h *Hub) Start(b Backend) {
	if h.backend = b; h.fanout != nil {
		h.fanout.Start()
	}
}

var (
	errClosed   = errors.New("link: store process is shutting down")
	errGateways = errors.New("stop a gateway, or use fewer with a higher --sessions")
)

// leads reports whether the hub belongs to the leader of a cluster.
func (h *Hub) leads() bool { return h.options.Term > 0 }

// now is the rank of something that happens at this moment.
func (h *Hub) now() rank { return rank{h.options.Term, h.clock()} }

// handsOver reports whether a request that failed with a code must be left to the next leader.
// If so, all links have ended when it returns.
func (h *Hub) handsOver(code parley.Code) bool {
	if !h.leads() || !code.Retry() {
		return false
	}
	select {
	case <-h.options.Deposed:
	default:
		if code != parley.Stopping {
			return false
		}
	}
	h.endLinks()
	return true
}

// ServeHTTP takes a gateway in, and serves it until its link ends. Whoever
// reaches it is trusted with everything: it belongs on an address that only the
// gateways reach.
func (h *Hub) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	conn, from, err := take(w, r, protocolOf(h.leads()))
	if err != nil {
		h.options.Logger.Warn("cannot establish link to gateway", "err", err)
		return
	}
	p := newPort(h, conn, from)
	p.unnamed = r.Header.Get(releaseHeader) == ""
	if !h.begin(p) {
		_ = conn.Close()
		return
	}
	err = p.run()
	h.finish(p)
	h.options.Logger.Info("gateway disconnected", "gateway", p.name, "err", err)
}

// begin has Close end a link, and wait for it. It is false when it is too late.
func (h *Hub) begin(p *port) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return false
	}
	h.serving.Add(1)
	h.conns[p] = struct{}{}
	return true
}

func (h *Hub) finish(p *port) {
	h.mu.Lock()
	delete(h.conns, p)
	h.mu.Unlock()
	h.serving.Done()
}

// Close ends all links. Their gateways keep the sockets, and dial again.
func (h *Hub) Close() error {
	h.endLinks()
	h.serving.Wait()
	if h.fanout != nil {
		h.fanout.Close()
	}
	return nil
}

// endLinks is Close without waiting.
func (h *Hub) endLinks() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return
	}
	h.closed = true
	// Stop all output first. Closing one link ends its sessions, and the other gateways
	// must not be told that those users, who stay connected, went offline.
	var stopped []*outlet
	for p := range h.conns {
		if p.out.stop(errClosed) {
			stopped = append(stopped, p.out)
		}
	}
	for _, o := range stopped {
		o.disconnect()
	}
}

// all yields the gateways.
func (h *Hub) all() func(yield func(*port) bool) { return slices.Values(*h.linked.Load()) }

// remove frees the number of a gateway.
func (h *Hub) remove(p *port) {
	h.mu.Lock()
	defer h.mu.Unlock()
	linked := slices.DeleteFunc(slices.Clone(*h.linked.Load()), func(o *port) bool { return o == p })
	h.linked.Store(&linked)
	h.ports.at(p.number - 1).Store(nil)
}

// port finds the gateway of a session, nil if it has gone.
func (h *Hub) port(session wire.SessionID) *port {
	number := h.number(session)
	if number == 0 {
		return nil
	}
	return h.ports.at(number - 1).Load()
}

// enter gives a gateway a number. A former link of the same process ends first:
// nothing of it may be taken behind what comes now.
func (h *Hub) enter(p *port) error {
	for {
		last, err := h.tryEnter(p)
		if last == nil {
			return err
		}
		last.out.finish(errors.New("link: replaced by a new link from the same gateway"))
		<-last.gone
	}
}

func (h *Hub) tryEnter(p *port) (last *port, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return nil, errClosed
	}
	for o := range h.all() {
		if o.id == p.id {
			return o, nil
		}
	}
	for range h.ports.length { // each in turn: what still names the last one is gone by then
		h.last = h.last%h.ports.length + 1
		if i := uint32(h.last - 1); h.ports.at(i).Load() == nil && h.owed.at(i).Load() == 0 {
			p.number = uint32(h.last)
			p.welcome() // before anybody has something else for it
			h.ports.at(i).Store(p)
			linked := append(slices.Clip(*h.linked.Load()), p)
			h.linked.Store(&linked)
			return nil, nil
		}
	}
	return nil, fmt.Errorf("link: the limit of %d gateways is reached; %w", h.ports.length, errGateways)
}
