package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/base/release"
	"github.com/parleychat/parley/internal/cluster/backups/restore"
	"github.com/parleychat/parley/internal/cluster/backups/shipping"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/cluster/readiness"
	"github.com/parleychat/parley/internal/cluster/recovery/participant"
	"github.com/parleychat/parley/internal/cluster/resize"
	"github.com/parleychat/parley/internal/cluster/secrets"
	"github.com/parleychat/parley/internal/cluster/settings"
	"github.com/parleychat/parley/internal/cluster/term"
	"github.com/parleychat/parley/internal/cluster/totals"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/routing/registry"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/handover"
	"github.com/parleychat/parley/internal/store/budget"
	"github.com/parleychat/parley/tiering/object"
)

// DefaultSnapshotRate is the default of ReplicaConfig.SnapshotRate.
const DefaultSnapshotRate = member.DefaultSnapshotRate

// ReplicaConfig configures a node of a cluster. Config.Gateways must be false.
//
// The settings that are stored in the log (the edit and delete windows, the retention and
// RefuseBlocked) are taken from the Config of the node that founds the cluster, and are
// ignored from then on. The Redis of Config.Presence holds the connection registry.
type ReplicaConfig struct {
	Config

	// ClusterListen is the address of the port for other nodes, gateways and tools.
	ClusterListen string
	// Peers are the cluster addresses of all nodes, including this one.
	Peers []string
	// Advertise is this node's entry of Peers. Default: the one that matches ClusterListen.
	Advertise string
	// PreviousAddress is the cluster address that the node had until now, if that has changed.
	PreviousAddress string
	// Join makes a node that is not part of its peers' cluster ask to be added.
	Join bool
	// Credentials is the directory of the cluster's TLS credentials. It may be empty with Dev,
	// if all addresses are on loopback.
	Credentials string
	// SnapshotRate limits the bytes per second of the snapshots that this node sends. Default
	// DefaultSnapshotRate.
	SnapshotRate int64

	// Shards is the number of shards that a new cluster is split into. Default 1.
	Shards int
	// Replicas is the number of nodes that keep each shard. Default: all of Peers with one
	// shard, and otherwise 3.
	Replicas int
	// Zone and Region say where this node runs. A shard's replicas are spread over zones, and in a
	// new cluster with nodes in three regions over regions.
	Zone, Region string
	// LeaderRegion is the preferred region for the leaders of a new cluster. It requires Region.
	LeaderRegion string
	// NATS carries the connections to other regions.
	NATS NATSConfig

	// Backups, if not nil, is the location to which this node ships the logs of the shards that it
	// leads, and uploads their files during a backup. The caller closes it after the node.
	Backups object.Store

	// MetricsByNode exports the metrics of the node's replicas as totals, without the label "shard".
	// Only the few that alerts need for each shard keep it.
	MetricsByNode bool

	// SharedSettings, if not nil, returns settings by name. The node is degraded while another has a different value for one.
	// It may be called from any goroutine.
	SharedSettings func() map[string]string

	registryIdle time.Duration // for tests
	shipEvery    time.Duration // likewise
}

// Replica is one node of a cluster. It keeps replicas of some shards and runs a gateway for its own
// clients. For the shards that it leads it also serves the gateways of all nodes. Close stops it.
type Replica struct {
	// Fixed by OpenReplica.
	config   ReplicaConfig
	stores   storeMonitors
	clock    clockWatch
	sampler  *sampler // nil if no spans are wanted
	page     *page
	host     *member.Host
	regions  regions
	registry *registry.Reader // nil without Redis
	joined   chan struct{}    // closed when host is set
	gateway  *Gateway
	opened   chan struct{}      // closed when gateway is set
	ports    *ports             // the admin port and the socket for tools
	adminAt  net.Listener       // nil without Config.AdminListen
	calls    *term.Calls        // set with host
	watcher  *readiness.Watcher // likewise
	log      *shipping.Log      // nil without ReplicaConfig.Backups
	uploader *backup.Uploader   // likewise
	backups  replicaBackups
	budget   *budget.Node

	keys      atomic.Pointer[tokenKeys] // with Config.Dev, nil until the node has the cluster's secrets
	secrets   *secrets.Files
	replicas  term.Stores
	followers settings.Followers
	consumers sharedConsumers
	totals    totals.Node
	outages   outageWatch
	stopping  atomic.Bool

	revocations shipping.RevocationUpload

	draining     sync.WaitGroup // the push and Kafka clients of stopped layers
	watching     sync.WaitGroup // what watch has started
	stopWatching context.CancelFunc
}

// OpenReplica starts a node of a cluster. It returns once the ports are open, and does not
// wait for other nodes. /readyz reports when the node serves.
func OpenReplica(c ReplicaConfig) (*Replica, error) {
	if err := c.prepare(); err != nil {
		return nil, err
	}
	r := &Replica{
		config: c, ports: newPorts(c.Logger),
		joined: make(chan struct{}), opened: make(chan struct{}),
	}
	r.budget = c.newBudget()
	r.page = c.messenger(func() []string { return r.keys.Load().verifier.ProviderOrigins() }) // without Dev, the keys precede the ports
	r.secrets = &secrets.Files{Data: c.Data, Dev: c.Dev, Logger: c.Logger, Open: r.useSecrets}
	if err := r.openBackups(); err != nil {
		return nil, err
	}
	r.stores.share(&r.config.Config)
	r.stores.wrap(&r.config.Config)
	r.clock.wrap(&r.config.Config, true)
	public, err := listenPublic(c.Listen, nil)
	if err != nil {
		return nil, err
	}
	r.sampler = openSampler(&r.config.Config, r.leader)
	if r.sampler != nil {
		r.sampler.leaderOf = r.leaderOfSample
	}
	if err := r.open(public); err != nil {
		_ = public.Close() // the gateway may have closed it
		if r.adminAt != nil {
			err = errors.Join(err, r.adminAt.Close())
		}
		r.backups.close()
		r.calls.Close()
		r.regions.close()
		r.registry.Close()
		r.draining.Wait()
		r.keys.Load().close()
		return nil, errors.Join(err, r.sampler.close())
	}
	r.sampler.start()
	r.stores.start(c.Logger)
	r.clock.start(r.clockStats, r.timestampsAhead)
	r.watch()
	r.openTools()
	if r.adminAt != nil {
		r.ports.openInner(r.adminAt, adminRoutes(r.gateway.ports.routes, promhttp.HandlerFor(r.metrics(), promhttp.HandlerOpts{})))
	}
	return r, nil
}

// watch starts the node's background work, which runs until stopWatching is called.
func (r *Replica) watch() {
	c := &r.config
	ctx, cancel := context.WithCancel(context.Background())
	r.stopWatching = cancel
	r.watching.Go(func() { r.watcher.Run(ctx) })
	r.watching.Go(func() { r.outages.run(ctx, r.findOutages) })
	r.watching.Go(func() {
		if err := r.secrets.Fetch(ctx, r.host); err != nil {
			r.ports.fail(fmt.Errorf("node: %w", err))
		}
	})
	r.watching.Go(func() {
		rest.NewRoutes() // ahead of the first request
		r.replicas.Tend(ctx)
	})
	r.watching.Go(func() { r.stores.sharing.Run(ctx, r.host.Client(), r.host.Address(), c.Logger) })
	r.watching.Go(func() { r.followers.Check(ctx, r.calls.Peers()) })
	r.watching.Go(func() { r.revocations.Run(ctx, c.Data, r.host.Client(), &r.replicas, c.Logger) })
	if c.Join {
		cluster := resize.Cluster{Client: r.host.Client(), Peers: c.Peers, Replicas: c.replicas()}
		r.watching.Go(func() { cluster.Join(ctx, r.host.Address(), c.Logger) })
	}
	r.watching.Go(func() { participant.AnnounceLosses(ctx, r.host) })
	r.watchBackups(ctx)
	if r.log != nil {
		r.log.Forked = r.host.ReportLostLog
		r.watching.Go(func() { r.log.NoteRunning(ctx, r.host.Address()) })
		r.watching.Go(func() { r.log.Run(ctx, c.shipEvery) })
	}
}

// prepare sets the defaults, and finds the mistakes that would otherwise show only when the
// node is elected.
func (c *ReplicaConfig) prepare() (err error) {
	switch {
	case datadir.HasRestoredShards(c.Data):
		return datadir.RestoredShardsError(c.Data)
	case c.Gateways:
		return errors.New("node: --gateways cannot be combined with --peers")
	case len(c.Peers) == 0 || c.ClusterListen == "":
		return errors.New("node: a cluster node requires --peers and --cluster-listen")
	case c.Shards < 0 || c.Shards > cmp.Or(c.Chat.Engine.Partitions, 256):
		return fmt.Errorf("node: --shards (%d) must be between 1 and the number of partitions, %d",
			c.Shards, cmp.Or(c.Chat.Engine.Partitions, 256))
	case c.Replicas < 0 || c.Replicas > placement.ReplicasMax:
		return fmt.Errorf("node: --replicas (%d) must be between 1 and %d", c.Replicas, placement.ReplicasMax)
	case c.LeaderRegion != "" && c.Region == "":
		return errors.New("node: --leader-region requires --region")
	case c.Credentials == "" && !c.Dev:
		return errors.New("node: --peers requires --cluster-credentials, except with --dev on loopback")
	}
	c.Config, err = c.withDefaults()
	if err != nil {
		return err
	}
	var hook sendHook
	defer hook.close()
	if err := errors.Join(hook.build(&c.Config), c.checkConsumers()); err != nil {
		return fmt.Errorf("node: %w", err)
	}
	return nil
}

// replicas returns the number of replicas of each shard, or 0 if every node keeps the only shard.
func (c *ReplicaConfig) replicas() int {
	if c.Shards > 1 {
		return cmp.Or(c.Replicas, min(placement.ReplicasDefault, len(c.Peers)))
	}
	return c.Replicas
}

func (c *ReplicaConfig) checkConsumers() error {
	if _, err := webhookConsumers(&c.Config); err != nil || len(c.Kafka.Brokers) == 0 {
		return err
	}
	return c.Kafka.Check()
}

func (r *Replica) open(public net.Listener) (err error) {
	c := &r.config
	credentials, err := peer.Load(c.Credentials)
	if err != nil {
		return fmt.Errorf("node: %w", err)
	}
	r.registry, err = c.registryReader()
	if err != nil {
		return fmt.Errorf("node: %w", err)
	}
	r.regions, err = openRegions(c.NATS, c.Region, credentials, c.Logger)
	if err != nil {
		return err
	}
	if c.AdminListen != "" {
		r.adminAt, err = net.Listen("tcp", c.AdminListen)
		if err != nil {
			return fmt.Errorf("node: %w", err)
		}
	}
	if !c.Dev { // the development key comes with the store
		if err := r.openKeys(); err != nil {
			return err
		}
	}
	if c.Join {
		if err := member.ForgetCluster(c.Data); err != nil {
			return fmt.Errorf("node: %w", err)
		}
	}
	r.host, err = member.Start(member.Options{
		Data: c.Data, Listen: c.ClusterListen, Peers: c.Peers, Advertise: c.Advertise, Credentials: credentials, SnapshotRate: c.SnapshotRate,
		Zone: c.Zone, Region: c.Region, Replicas: c.replicas(), Rules: NewestRules, Release: release.Version(), Logger: c.Logger,
		Previous: c.PreviousAddress, Dev: c.Dev, Dialer: r.regions.dialer(), Clock: r.clock.monitor, Ships: c.Backups != nil,
		Open: r.openStore, Found: r.found, Lead: r.lead, Moved: r.moved, Hold: r.backups.gate.Holds,
		Note:    func() string { return cmp.Or(r.backups.gate.Reason(), r.log.Stopped()) },
		Failing: r.outages.names, Breaches: r.breaches,
		Recovery: participant.Store{
			Data: c.Data, Backups: c.Backups, Keys: r.backups.keys, Options: restore.Options{Logger: c.Logger, Archive: c.Chat.Engine.Archive},
		},
	})
	if err == nil {
		r.calls = term.OpenCalls(r.host.Address(), r.host.Client(), &r.replicas, r.stores.sharing.Routes())
		r.watcher = r.newWatcher()
	}
	close(r.joined)
	if err != nil {
		return fmt.Errorf("node: %w", err)
	}
	defer close(r.opened)
	c.markProduction()
	if err := r.regions.serve(r.host.Address(), c.ClusterListen); err != nil {
		return errors.Join(err, r.host.Close())
	}
	r.gateway, err = OpenGateway(GatewayConfig{
		Peers: c.Peers, Credentials: c.Credentials, Name: r.gatewayName(), Listener: public, Memory: c.Memory,
		Front: c.Front, Gateway: c.Gateway, DrainTimeout: c.DrainTimeout, Logger: c.Logger, Redis: c.Presence, registryIdle: c.registryIdle,
		dialer: r.regions.dialer(), wrapDial: r.replicas.PreferLocal, wrapRoutes: r.routes,
		leads: func(id shard.ID) bool { return r.termOf(id) != nil },
	})
	if err != nil {
		return errors.Join(err, r.host.Close())
	}
	return nil
}

// moved implements member.Options.Moved.
func (r *Replica) moved(ctx context.Context, from string) error {
	<-r.joined
	return participant.Readdress(ctx, r.host.Client(), from, r.host.Address())
}

// nodeGatewayPrefix starts the names of the gateways that are part of a node.
const nodeGatewayPrefix = "node "

func (r *Replica) gatewayName() string { return nodeGatewayPrefix + r.host.Address() }

func isNodeGateway(g link.GatewayStats) bool { return strings.HasPrefix(g.Name, nodeGatewayPrefix) }

// routes answers what needs no leader, and leaves the rest to the gateway.
func (r *Replica) routes(gateway http.Handler) http.Handler {
	own := func(h http.Handler) http.Handler { return safeHeaders(r.config.Login, h) }
	health := func(answer http.HandlerFunc) http.Handler {
		return own(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			<-r.opened
			answer(w, q)
		}))
	}
	mux := http.NewServeMux()
	mux.Handle("/ws", gateway)
	mux.Handle("/v1/", gateway)
	mux.Handle("GET /healthz", health(func(w http.ResponseWriter, _ *http.Request) { r.health().answer(w, http.StatusOK) }))
	mux.Handle("GET /readyz", health(func(w http.ResponseWriter, q *http.Request) { r.gateway.answerReady(w, q, r.health()) }))
	mux.Handle("/", own(withConsole(r.config.Console, r.page)))
	return mux
}

// leaderOf returns the layers that serve a shard, or nil if another node does.
func (r *Replica) leaderOf(id shard.ID) *shardLeader {
	if s := r.termOf(id).Current(); s != nil {
		return &s.Layers.(*layers).shardLeader
	}
	return nil
}

// termOf returns the term in which this node leads a shard, or nil.
func (r *Replica) termOf(id shard.ID) *term.Term { return r.replicas.Of(id).Term() }

func (r *Replica) leader() *shardLeader { return r.leaderOf(shard.Meta) }

func (r *Replica) leaderOfSample(m engine.Sample) *shardLeader {
	for _, s := range r.replicas.All() {
		if e := s.Engine(); engine.Owned(e).Has(e.Partition(m.Tenant, m.Conversation)) {
			return r.leaderOf(s.ID)
		}
	}
	return nil
}

// URL returns the address for clients.
func (r *Replica) URL() string { return r.gateway.URL() }

// AdminURL returns the address of metrics and profiles, or "" without Config.AdminListen.
func (r *Replica) AdminURL() string {
	if r.adminAt == nil {
		return ""
	}
	return "http://" + r.adminAt.Addr().String()
}

// Run serves until ctx ends, and then closes the node. If the node cannot go on, for example
// because it was removed from the cluster, Run closes it and returns why. It treats load
// balancers and the loss of the cluster as Gateway.Run does.
func (r *Replica) Run(ctx context.Context) (err error) {
	defer r.gateway.evacuateWhenCutOff(ctx)()
	select {
	case <-ctx.Done():
		r.gateway.balancer.Leave(ctx, r.gateway.config.DrainTimeout, r.config.Logger)
		return r.Close()
	case err = <-r.host.Failed():
	case err = <-r.ports.failed:
	case err = <-r.gateway.ports.failed:
	}
	if errors.Is(err, ErrReopen) {
		return r.closeToReopen(err)
	}
	r.config.Logger.Error("stopping after a fatal error", "err", err)
	return errors.Join(err, r.Close())
}

// handOverTimeout limits how long a stopping leader looks for a successor.
const handOverTimeout = 5 * time.Second

// Close hands over leadership, drains the sessions, ships the end of the log and stops the node. A second
// Close returns nil.
func (r *Replica) Close() error {
	defer r.config.liveKit.Close()
	if r.stopping.Swap(true) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), handOverTimeout)
	defer cancel()
	r.replicas.PrepareHandOver(ctx)
	resume := r.replicas.Quiesce(ctx)
	if err := r.host.Leave(ctx); err != nil {
		r.config.Logger.Warn("stopping without a successor as the leader", "err", err)
	}
	if r.gateway.balancer.Leaving() {
		time.Sleep(handover.Grace)
	}
	resume() // for the shards without a successor
	r.stores.stop()
	r.clock.stop()
	r.stopWatching()
	r.watching.Wait()
	err := errors.Join(r.gateway.close(true), r.sampler.close(), r.ports.close(), r.closeHost())
	r.backups.close()
	r.calls.Close()
	r.regions.close()
	r.registry.Close()
	r.draining.Wait()
	r.keys.Load().close()
	return err
}

func (r *Replica) closeHost() error {
	if r.log == nil {
		return r.host.Close()
	}
	return r.log.CloseHost(r.host, r.config.endWithin)
}
