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
	"net/netip"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/release"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

const magic = "PRLYPEER"

// The protocol versions that this release speaks.
const (
	protocolMin = 1
	protocolMax = 1
)

const handshakeTimeout = 2 * time.Second

// The purposes of a connection.
const (
	forRaft     = "raft"
	forWatch    = "watch"
	forLeader   = "leader"
	forStatus   = "status"
	forJoin     = "join"
	forInvite   = "invite"
	forRemove   = "remove"
	forRelease  = "release"
	forTransfer = "transfer"
	forSnapshot = "snapshot"
	forRelay    = "relay"
)

// identity is what each side says about itself. Gateways and tools have no ID or address.
// The ID is that of a node's replica of the shard that the hello names.
type identity struct {
	ProtocolMin int        `json:"protocol_min"`
	ProtocolMax int        `json:"protocol_max"`
	Release     string     `json:"release,omitempty"`
	Cluster     replica.ID `json:"cluster,omitempty"`
	ID          replica.ID `json:"id,omitempty"`
	Address     string     `json:"address,omitempty"`

	Previous []string `json:"previous,omitempty"` // the addresses that a node has moved from

	// Dev says whether a node runs with --dev. It is nil for gateways and tools.
	Dev *bool `json:"dev,omitempty"`

	// Beats is true for every node. Without it, a node of 0.7.0 would not send the messages of its replica.Node.
	Beats bool `json:"beats,omitempty"`
}

// hello opens a connection, and reply answers it.
type hello struct {
	identity
	request
	To string `json:"to,omitempty"` // the address that the caller has dialled
}

type request struct {
	Purpose string   `json:"purpose"`
	Shard   shard.ID `json:"shard,omitempty"`
	Target  string   `json:"target,omitempty"` // an address
	Rate    int64    `json:"rate,omitempty"`   // see Shard.Invite
	Scope   Scope    `json:"scope,omitempty"`  // of a status request
	Deltas  bool     `json:"deltas,omitempty"` // true for every watch; without it, a node of 0.7.0 sends whole views
}

type reply struct {
	identity
	Error *remoteError `json:"error,omitempty"`
}

// Dialer connects to the cluster port at an address. Nil stands for TCP.
type Dialer func(ctx context.Context, address string) (net.Conn, error)

func (d Dialer) connect(ctx context.Context, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	if d == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	return d(ctx, address)
}

// Listener opens the cluster port at an address. Nil stands for TCP.
type Listener func(address string) (net.Listener, error)

func (l Listener) listen(address string) (net.Listener, error) {
	if l == nil {
		return net.Listen("tcp", address)
	}
	return l(address)
}

// endpoint is what the connections of one server or client share.
type endpoint struct {
	nodeCalls atomic.Pointer[nodeListener] // see Client.ServeNode

	credentials *Credentials
	dialer      Dialer
	self        atomic.Pointer[identity]
	ids         sync.Map // the replica.ID for each shard.ID that a node hosts
	refusals    refusalLog
	routes      atomic.Pointer[tracker] // nil without a client
	stale       chan struct{}           // a server's view needs publishNode
}

func newEndpoint(c *Credentials, d Dialer, address string) *endpoint {
	e := &endpoint{credentials: c, dialer: d, stale: make(chan struct{}, 1)}
	e.self.Store(&identity{ProtocolMin: protocolMin, ProtocolMax: protocolMax, Release: release.Version(), Address: address})
	return e
}

func (e *endpoint) identity(of shard.ID) identity {
	self := *e.self.Load()
	if id, ok := e.ids.Load(of); ok {
		self.ID = id.(replica.ID)
	}
	return self
}

func (e *endpoint) hello(r request) hello { return hello{identity: e.identity(r.Shard), request: r} }

// CheckAddress returns an error unless an address is a host and a port that the credentials allow.
func CheckAddress(address string, c *Credentials) error {
	host, port, err := net.SplitHostPort(address)
	if n, _ := strconv.ParseUint(port, 10, 32); err != nil || n == 0 || n > 65535 || len(host) > 255 {
		return fmt.Errorf("invalid cluster address %q: expected HOST:PORT", address)
	}
	if ip, _ := netip.ParseAddr(host); c == nil && host != "localhost" && !ip.IsLoopback() {
		return fmt.Errorf("cluster address %s is not a loopback address, so it needs TLS; set --cluster-credentials", address)
	}
	return nil
}

// dial opens a connection, and returns it with the identity of the other side. ctx limits only the call.
func (e *endpoint) dial(ctx context.Context, logger *slog.Logger, address string, h hello) (*Conn, identity, error) {
	r := e.routes.Load().route(address)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()
	c, other, err := e.dialVia(ctx, logger, r.via, address, h)
	if err == nil {
		c.unbind = context.AfterFunc(r.ctx, func() { abort(c.conn) })
	}
	return c, other, err
}

// connect reaches a cluster port through a relay, or for "" directly.
func (e *endpoint) connect(ctx context.Context, logger *slog.Logger, via, address string) (net.Conn, error) {
	if via == "" {
		return e.dialer.connect(ctx, address)
	}
	c, _, err := e.dialVia(ctx, logger, "", via, e.hello(request{Purpose: forRelay, Target: address}))
	if err != nil { // not wrapped: a relay that is gone or refuses says nothing about the node
		return nil, fmt.Errorf("%s: relay: %s", address, err.Error())
	}
	return c.release(context.WithoutCancel(ctx)), nil
}

func (e *endpoint) dialVia(ctx context.Context, logger *slog.Logger, via, address string, h hello) (*Conn, identity, error) {
	if err := CheckAddress(address, e.credentials); err != nil {
		return nil, identity{}, err
	}
	raw, err := e.connect(ctx, logger, via, address)
	if err != nil {
		return nil, identity{}, err
	}
	c := &Conn{conn: raw, timeout: handshakeTimeout}
	if e.credentials != nil {
		c.conn = tls.Client(raw, e.credentials.current())
	}
	stop := context.AfterFunc(ctx, c.Close)
	h.To = address
	other, err := c.greet(h)
	switch {
	case !stop():
		err = ctx.Err()
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = fmt.Errorf("%w: %w", ErrSilent, err)
	default:
		// Another node's refusal says nothing about the one that is meant.
		err = cmp.Or(e.checkAnswer(&h, &other), other.checkNodeRelease(), err)
	}
	if err != nil {
		c.Close()
		err = explainTLS(err)
		e.refusals.note(logger, "cannot connect to a cluster node", address, err)
		return nil, other, fmt.Errorf("%s: %w", address, err)
	}
	return c, other, nil
}

func (c *Conn) greet(h hello) (identity, error) {
	var r reply
	err := c.conn.SetDeadline(time.Now().Add(c.timeout))
	if err == nil {
		err = c.send(magic, h)
	}
	if err == nil {
		err = c.receiveFirst(&r)
	}
	if err == nil && r.Error != nil {
		r.Error.cluster = r.Cluster
		return r.identity, r.Error
	}
	return r.identity, err
}

// receiveFirst reads the magic string and the frame after it.
func (c *Conn) receiveFirst(v any) error {
	var start [len(magic)]byte
	_, err := io.ReadFull(c.conn, start[:])
	switch {
	case err != nil:
		return err
	case start[0] == 22 && start[1] == 3: // a TLS handshake record
		return errOneSidedTLS
	case string(start[:]) != magic:
		return errNotPeer
	}
	return c.Receive(v)
}

// checkNodeRelease refuses a node that is too old. Every release of a node names itself and its address.
func (i *identity) checkNodeRelease() error {
	if i.Address == "" {
		return nil
	}
	return release.Check("the node "+i.Address, i.Release)
}

// checkRelease refuses a caller that is too old.
func (h *hello) checkRelease() error {
	const client = "the gateway or tool"
	switch {
	case h.Address != "":
		return h.checkNodeRelease()
	case h.To == "":
		return release.TooOld(client)
	}
	return release.Check(client, cmp.Or(h.Release, release.Unnamed))
}

// admit returns why a node refuses a caller, if it does. members may be nil.
func admit(self, caller *identity, members []replica.MemberStatus) error {
	name := caller.Address
	if name == "" {
		name = "the client"
	}
	if caller.ProtocolMin > self.ProtocolMax || caller.ProtocolMax < self.ProtocolMin {
		return fmt.Errorf("%w: %s (release %q) speaks cluster protocol %d to %d, but %s (release %q) speaks %d to %d; upgrade the older one",
			ErrIncompatible, name, caller.Release, caller.ProtocolMin, caller.ProtocolMax,
			self.Address, self.Release, self.ProtocolMin, self.ProtocolMax)
	}
	if caller.Cluster != 0 && self.Cluster != 0 && caller.Cluster != self.Cluster {
		return fmt.Errorf("%w: %s belongs to cluster %v, but %s to cluster %v; check --peers and --data",
			ErrOtherCluster, name, caller.Cluster, self.Address, self.Cluster)
	}
	if caller.Dev != nil && self.Dev != nil && *caller.Dev != *self.Dev && !mutant.On(mutant.NodeIgnoresDevMode) {
		dev, production := self.Address, name
		if *caller.Dev {
			dev, production = production, dev
		}
		return fmt.Errorf("%w: %s runs with --dev and %s does not; as the leader it would give any user's token to anyone, so remove --dev",
			ErrDevMismatch, dev, production)
	}
	owner := ""
	if caller.ID != 0 && caller.ID == self.ID {
		owner = self.Address
	}
	for _, m := range members {
		if m.ID == caller.ID {
			owner = m.Address
		}
	}
	if moved := owner != self.Address && slices.Contains(caller.Previous, owner); owner != "" && owner != caller.Address && !moved {
		return DuplicateID(caller.ID, owner, caller.Address)
	}
	return nil
}

// DuplicateID returns the ErrDuplicateID for a node that uses the ID of another.
func DuplicateID(id replica.ID, owner, user string) error {
	return fmt.Errorf("%w: %s", ErrDuplicateID, replica.ExplainDuplicate(id, owner, user))
}
