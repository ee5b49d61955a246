package member

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// Store is an open replica: an engine with Options.Replicated, and what its owner keeps with it.
type Store interface {
	Engine() *engine.Engine
	Close() error
}

// DefaultSnapshotRate is the default of Options.SnapshotRate.
const DefaultSnapshotRate = 100 << 20

// PeersMax limits Options.Peers if Options.Replicas is set.
const PeersMax = 256

const labelMax = 64

// Options configure a node.
type Options struct {
	Data         string
	Listen       string
	Peers        []string          // cluster addresses, including this node's
	Advertise    string            // this node's entry of Peers; by default the one that Listen matches
	Credentials  *peer.Credentials // nil: plain TCP, on loopback only
	Dialer       peer.Dialer
	Listener     peer.Listener
	Zone, Region string

	// Replicas is the number of Peers that become members of a new cluster; 0 means all. If it is
	// set, a node without a replica is a spare from the start.
	Replicas int

	// Previous is the address at which the cluster knows this node, if that has changed. Moved is then
	// called, until it succeeds, once all shards have the new one.
	Previous string
	Moved    func(ctx context.Context, from string) error

	Recovery Recovery

	// Hold, if not nil, keeps all nodes from founding a cluster while it returns true.
	Hold func() bool

	// Note, if not nil, returns what the node's status adds to its details, or "".
	Note func() string

	// Failing, if not nil, returns the names of the outside services that the node cannot use.
	Failing func() []string

	// Breaches, if not nil, describes the configuration checks that the node fails.
	Breaches func() []string

	// Dev says that the node issues tokens to anyone. Nodes that differ in this refuse each other.
	Dev bool

	Rules   uint32 // see replica.Report
	Release string
	Logger  *slog.Logger
	Clock   *clock.Monitor // see replica.Options
	Ships   bool           // likewise

	// SnapshotRate limits the bytes per second of all snapshots that this node sends.
	SnapshotRate int64

	// Open opens a shard's store in a directory. It is called again after each recovery, and
	// concurrently for several shards.
	Open func(id shard.ID, dir string) (Store, error)

	// Found opens the standalone store in Data, which it creates if needed, and calls
	// replica.Found. The first address is this node's.
	Found func(addresses []string) error

	// Lead runs the leader role, after t.Begin has succeeded and the previous call has returned.
	// It calls serve once, when it is ready, and returns when t.Done is closed and everything that it
	// started has stopped.
	Lead func(s Store, t *replica.Term, serve func(http.Handler))
}

// checkPeers checks what needs no name resolution. Peers must be sorted.
func (o *Options) checkPeers() error {
	switch n := len(o.Peers); {
	case o.Replicas < 0 || o.Replicas > replica.MembersMax:
		return fmt.Errorf("--replicas (%d) must be from 1 to %d", o.Replicas, replica.MembersMax)
	case o.Replicas == 0 && (n == 0 || n > replica.MembersMax):
		return fmt.Errorf("--peers has %d addresses, but must have 1 to %d, or up to %d with --replicas", n, replica.MembersMax, PeersMax)
	case n == 0 || n > PeersMax:
		return fmt.Errorf("--peers has %d addresses, but must have 1 to %d", n, PeersMax)
	case len(o.Zone) > labelMax || len(o.Region) > labelMax:
		return fmt.Errorf("--zone and --region must have at most %d bytes", labelMax)
	}
	if o.SnapshotRate < 0 {
		return fmt.Errorf("--snapshot-rate (%d) must not be negative", o.SnapshotRate)
	}
	for i, address := range o.Peers {
		if err := peer.CheckAddress(address, o.Credentials); err != nil {
			return fmt.Errorf("--peers: %w", err)
		}
		if host, _, _ := net.SplitHostPort(address); isWildcard(host) {
			return fmt.Errorf("--peers: %s names no host", address)
		}
		if i > 0 && address == o.Peers[i-1] {
			return fmt.Errorf("--peers lists %s twice", address)
		}
	}
	if o.Advertise != "" && !slices.Contains(o.Peers, o.Advertise) {
		return fmt.Errorf("the advertised address %s is not in --peers", o.Advertise)
	}
	return nil
}

// Check returns the error that Start would for the addresses and labels.
func (o Options) Check() error {
	o.Peers = slices.Sorted(slices.Values(o.Peers))
	if err := o.checkPeers(); err != nil || o.Advertise != "" {
		return err
	}
	_, err := Address(o.Listen, o.Peers)
	return err
}
