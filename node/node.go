package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/gateway"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/cluster/backups/unattended"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/routing/link"
)

// Node is one server process. Close ends it.
type Node struct {
	// Fixed by Open.
	shardLeader
	stores  storeMonitors
	clock   clockWatch
	sampler *sampler // nil where nobody wants spans
	ports   *ports
	front   *gateway.Listener  // nil with Config.Gateways
	linkAt  net.Listener       // nil without
	adminAt net.Listener       // nil without Config.AdminListen
	backups *unattended.Server // nil without a backup location

	opened   atomic.Bool // the layers stand
	stopping atomic.Bool
}

// Open starts a node: when it returns, the store is replayed and the ports are
// open. It refuses a folder that another process has open, whose log was lost,
// or that is damaged, with an error that says what to do.
func Open(config Config) (*Node, error) {
	config, err := config.withDefaults()
	if err != nil {
		return nil, err
	}
	if datadir.HasRestoredShards(config.Data) {
		return nil, datadir.RestoredShardsError(config.Data)
	}
	if err := member.CheckMeta(config.Data); err != nil {
		return nil, fmt.Errorf("node: %w; start it with --peers", err)
	}
	n := &Node{shardLeader: shardLeader{config: config}, ports: newPorts(config.Logger)}
	n.ports.data = config.Data
	if err := n.hook.build(&n.config); err != nil {
		return nil, fmt.Errorf("node: %w", err)
	}
	n.sampler = openSampler(&n.config, func() *shardLeader { return &n.shardLeader })
	if err := n.listen(); err != nil {
		return nil, errors.Join(err, n.sampler.close())
	}
	// Only now, so that a server whose port is taken leaves no development key behind.
	keyFile := filepath.Join(config.Data, auth.DevelopmentKeyFile)
	_, noKey := os.Stat(keyFile)
	if n.verifier, n.development, err = config.verifier(); err != nil {
		return nil, errors.Join(err, n.closeListeners(), n.sampler.close())
	}
	n.stores.wrap(&n.config)
	n.clock.wrap(&n.config, false)
	n.build()
	n.serve() // a supervisor sees a long replay for what it is
	if err := n.open(); err != nil {
		n.verifier.Close()
		if config.Dev && errors.Is(noKey, os.ErrNotExist) { // the directory may be another server's
			err = errors.Join(err, os.Remove(keyFile))
		}
		return nil, errors.Join(err, n.ports.close(), n.sampler.close())
	}
	config.markProduction()
	n.sampler.start()
	n.stores.start(config.Logger)
	n.clock.start(n.clock.stats, n.timestampsAhead)
	n.openTools()
	schedule := unattended.Config(config.Backup)
	damaged := func() bool { return n.service.Engine().Health().Damaged > 0 }
	n.backups, err = unattended.StartServer(schedule, config.Data, Restored{}.Files, damaged, config.endWithin, config.Logger)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("node: %w", err), n.Close())
	}
	n.opened.Store(true)
	return n, nil
}

// listen takes the ports before the store is opened: one that is in use is
// found before a long replay.
func (n *Node) listen() (err error) {
	if n.config.Gateways {
		if n.linkAt, err = link.Listen(n.config.Data); err != nil {
			return fmt.Errorf("node: %w", err)
		}
	} else if err = n.listenToClients(); err != nil {
		return err
	}
	if n.config.AdminListen == "" {
		return nil
	}
	if n.adminAt, err = net.Listen("tcp", n.config.AdminListen); err != nil {
		return errors.Join(fmt.Errorf("node: %w", err), n.closeListeners())
	}
	return nil
}

func (n *Node) listenToClients() error {
	open, err := listenPublic(n.config.Listen, nil)
	if err != nil {
		return err
	}
	n.front, err = newFront(open, n.config.Front, n.config.Logger)
	return err
}

// closeListeners closes the ports that nobody serves yet.
func (n *Node) closeListeners() (err error) {
	if n.adminAt != nil {
		err = n.adminAt.Close()
	}
	if n.linkAt != nil {
		return errors.Join(err, n.linkAt.Close())
	}
	return errors.Join(err, n.front.Close())
}

// open starts the layers, the lowest first.
func (n *Node) open() error {
	c := &n.config
	options := c.Chat
	options.Deliverer = rules.WholeRuns{Deliverer: n.router}
	options.Engine.Failed = n.ports.fail
	options.Engine.ArchiveLocalFree = 2 * uint64(n.media.Reserve())
	if n.sampler != nil {
		options.Engine.SampleEvery, options.Engine.Sampled = n.sampler.every, n.sampler.sampled
	}
	if err := c.checkPush(); err != nil { // before the store moves to new rules, after which the previous release cannot start
		return fmt.Errorf("node: %w", err)
	}
	err := unattended.RequireShipped(c.Data)
	if err == nil {
		n.service, err = chat.Open(vfs.Default, c.Data, options)
	}
	if err != nil {
		return fmt.Errorf("node: %w", withWaysOut(err, c.Data))
	}
	if err := n.start(); err != nil {
		return errors.Join(fmt.Errorf("node: %w", err), n.service.Close())
	}
	return nil
}

// URL is where the node listens: with Config.Gateways that is no address for
// clients, but the socket for gateways.
func (n *Node) URL() string {
	if n.hub != nil {
		return "unix:" + link.SocketPath(n.config.Data)
	}
	return n.front.URL()
}

// AdminURL is where metrics and profiles are, empty where there are none.
func (n *Node) AdminURL() string {
	if n.adminAt == nil {
		return ""
	}
	return "http://" + n.adminAt.Addr().String()
}

// Run serves until ctx ends, and then closes the node. When the store or a port
// fails it closes the node and returns what failed.
func (n *Node) Run(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return n.Close()
	case err := <-n.ports.failed:
		n.config.Logger.Error("stopping after a fatal error", "err", err)
		return errors.Join(err, n.Close())
	}
}

// Close stops the node in the order that the package names. A second Close
// returns nil.
func (n *Node) Close() error {
	if n.stopping.Swap(true) {
		return nil
	}
	defer n.config.liveKit.Close()
	n.verifier.Close() // first, so that no handshake waits for a JWKS refresh
	n.backups.StopBackups()
	n.stores.stop()
	n.clock.stop()
	n.rest.Drain()
	return errors.Join(n.closeSockets(), n.rest.Close(), n.sampler.close(), n.stop(), n.service.Close(), n.backups.ShipEnd())
}

// closeSockets sends all clients away in good order. Those of other processes
// stay there: the next store finds them.
func (n *Node) closeSockets() error {
	if n.hub != nil {
		return errors.Join(n.hub.Close(), n.ports.close())
	}
	return drain(n.gateway, n.ports, n.config.DrainTimeout, n.config.Logger)
}

// drain ends the sessions of a gateway in good order, and then its ports.
func drain(g *gateway.Server, p *ports, timeout time.Duration, logger *slog.Logger) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	// The port stays open until all are gone: who asks is told that we stop.
	if err := g.Drain(ctx); err != nil {
		logger.Warn("drain timeout reached; closed sessions with undelivered responses", "err", err)
	}
	return errors.Join(p.close(), g.Close())
}
