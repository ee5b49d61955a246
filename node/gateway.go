package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/parleychat/parley/gateway"
	"github.com/parleychat/parley/internal/base/memory"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/rotation"
	"github.com/parleychat/parley/internal/leader/presence"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/routing/route"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/handover"
)

// SessionsMax bounds GatewayConfig.Gateway.SessionsMax.
const SessionsMax = 1 << 24

// GatewayConfig is that of a gateway's process. Either Store or Peers must be set.
type GatewayConfig struct {
	// Store is the data folder of a node with Config.Gateways on this machine.
	Store string

	// Peers are the cluster addresses of a cluster's nodes. The gateway follows each shard's leader.
	Peers []string

	// Credentials is the directory with the cluster's TLS credentials. It may be empty if
	// all Peers are on loopback.
	Credentials string

	// Region and NATS let the gateway reach the nodes of other regions.
	Region string
	NATS   NATSConfig
	dialer peer.Dialer // of the node that the gateway is part of

	// Redis, if it has Addresses, holds the connection registry. It requires Peers. Only the
	// connection settings and Prefix are used.
	Redis        presence.RedisOptions
	registryIdle time.Duration // for tests

	// Memory is as in Config.
	Memory int

	// AdminListen, if set, is the address for /metrics and /debug/pprof/. It has no
	// authentication.
	AdminListen string

	// Name is what operators see of the process: those that run at one time need
	// several. Default "gateway".
	Name string

	// Listen is the address of the public port. Others may listen there too; each
	// gets its share of the connections. Default 127.0.0.1:8080.
	Listen string

	// Listener, where set, is used in place of Listen. It is a socket that others hold,
	// too: who waits there when the gateway stops is left to the next process. See
	// ErrLast.
	Listener net.Listener

	// Front tunes the public port: who is let in, and whether TLS ends there. Logger
	// belongs to this package.
	Front gateway.ListenerOptions

	// Gateway tunes the sockets. Opened and Logger belong to this package.
	Gateway gateway.Options

	// DrainTimeout bounds how long sessions are given to receive their answers
	// when the process stops. Default 10 s.
	DrainTimeout time.Duration

	// Logger receives events a human should see. Default slog.Default().
	Logger *slog.Logger

	// For the gateway of a cluster node; each may be nil.
	wrapDial   func(shard.ID, link.Dial) link.Dial
	leads      func(shard.ID) bool // whether the node leads a shard
	wrapRoutes func(http.Handler) http.Handler
}

// Gateway is a process that holds sockets and no state: the store is another
// process's. While that is away the sockets stay, and requests are answered with
// parley.Overloaded; in a cluster they first wait for the next leader. Close ends it.
type Gateway struct {
	config   GatewayConfig
	gateway  *gateway.Server
	uplink   uplink          // a *link.Uplink, or shards
	shards   *route.Router   // nil without GatewayConfig.Peers
	pages    *http.Transport // to the other process, for what anybody may read
	api      *apiTransport   // for REST; callers without a credential only get a short error
	files    *http.Transport // for those that messages show, which take longer
	ready    *http.Transport // for /readyz, which so does not wait for slow clients
	cluster  *leaders        // nil without GatewayConfig.Peers
	adminAt  net.Listener    // nil without GatewayConfig.AdminListen
	ports    *ports
	front    *gateway.Listener
	stopping atomic.Bool
	balancer rotation.Balancer // sees no checks without GatewayConfig.Peers
}

// OpenGateway starts a gateway: when it returns, the port is open. The store may
// be away; see Joined. One that speaks another version of the link, or is too old, is an error that
// matches link.ErrVersion, and no client has been let in. With Peers it does not wait for
// a first attempt, and such errors are logged.
func OpenGateway(c GatewayConfig) (*Gateway, error) {
	if (c.Store == "") == (len(c.Peers) == 0) {
		return nil, errors.New("node: either the store's data directory (GatewayConfig.Store) or a cluster's addresses (GatewayConfig.Peers) are required, but not both")
	}
	if c.Store != "" && len(c.Redis.Addresses) > 0 {
		return nil, errors.New("node: GatewayConfig.Redis requires GatewayConfig.Peers")
	}
	c.Listen = cmp.Or(c.Listen, "127.0.0.1:8080")
	c.DrainTimeout, c.Logger = cmp.Or(c.DrainTimeout, 10*time.Second), cmp.Or(c.Logger, slog.Default())
	c.Gateway.SessionsMax = cmp.Or(c.Gateway.SessionsMax, 16_000)
	g := &Gateway{config: c, ports: newPorts(c.Logger)}
	o := link.UplinkOptions{Name: c.Name, SessionsMax: c.Gateway.SessionsMax, Stats: g.report, Logger: c.Logger}
	var dial hostDial
	var start func()
	if len(c.Peers) > 0 {
		writer, err := c.registryWriter()
		if err != nil {
			return nil, fmt.Errorf("node: %w", err)
		}
		leaders, err := followLeaders(&c)
		if err != nil {
			return nil, err
		}
		o.Hold, o.HoldBytesMax = electionHold, memory.LinkRequests.Of(c.Memory)
		g.cluster, g.shards = &leaders, route.New(route.Options{Cluster: leaders, Local: c.leads, Uplink: o, Registry: writer})
		g.uplink, dial, start = g.shards, leaders.dialHost, func() { g.shards.Start(g.gateway) }
	} else {
		store := link.Dialer(c.Store)
		l := link.NewUplink(store, o)
		g.uplink, start = l, func() { l.Start(g.gateway) }
		dial = func(ctx context.Context, _, _ string) (net.Conn, error) { return store(ctx) }
	}
	open, err := g.listen()
	if err != nil {
		return nil, errors.Join(err, g.release())
	}
	g.pages, g.api, g.files, g.ready = storeTransport(dial), newAPITransport(dial), storeTransport(dial), storeTransport(dial)
	g.files.ResponseHeaderTimeout = fileAnswerTimeout
	g.files.MaxConnsPerHost = fileConnectionsMax
	c.Gateway.Opened, c.Gateway.Logger = g.uplink.Opened, c.Logger
	g.gateway = gateway.New(c.Gateway)
	if err := g.gateway.Start(g.uplink); err != nil {
		return nil, errors.Join(fmt.Errorf("node: %w", err), open.Close(), g.release())
	}
	start()
	if err := g.openFront(open); err != nil {
		return nil, errors.Join(err, g.gateway.Close(), g.uplink.Close(), g.release())
	}
	if g.adminAt != nil {
		metrics := promhttp.HandlerFor(newRegistry(gatewayCollector{g}), promhttp.HandlerOpts{})
		g.ports.openInner(g.adminAt, adminRoutes(g.ports.routes, metrics))
	}
	return g, nil
}

// listen opens the admin port, and returns the public one.
func (g *Gateway) listen() (open net.Listener, err error) {
	if g.config.AdminListen != "" {
		if g.adminAt, err = net.Listen("tcp", g.config.AdminListen); err != nil {
			return nil, fmt.Errorf("node: %w", err)
		}
	}
	if g.config.Listener != nil {
		return g.config.Listener, nil
	}
	return ListenShared(g.config.Listen)
}

// release undoes followLeader and listen after a failed start.
func (g *Gateway) release() error {
	if g.cluster != nil {
		g.cluster.Close()
	}
	if g.adminAt != nil {
		return g.adminAt.Close()
	}
	return nil
}

// openFront lets clients in, once it is known whether the store speaks our link.
func (g *Gateway) openFront(open net.Listener) (err error) {
	if l, ok := g.uplink.(*link.Uplink); ok {
		<-l.Tried()
		if err := l.Err(); errors.Is(err, link.ErrVersion) {
			return errors.Join(fmt.Errorf("node: %w", err), open.Close())
		}
	}
	if g.front, err = newFront(open, g.config.Front, g.config.Logger); err != nil {
		return err
	}
	g.ports.openPublic(g.front, g.routes())
	return nil
}

// URL is where the gateway listens.
func (g *Gateway) URL() string { return g.front.URL() }

// AdminURL is where metrics and profiles are served, or empty without GatewayConfig.AdminListen.
func (g *Gateway) AdminURL() string {
	if g.adminAt == nil {
		return ""
	}
	return "http://" + g.adminAt.Addr().String()
}

// Joined is closed once the store has been reached.
func (g *Gateway) Joined() <-chan struct{} { return g.uplink.Joined() }

// ErrLast is the cause of a context for Gateway.Run that ends when nobody else holds
// GatewayConfig.Listener any more: who waits there is answered before it closes.
var ErrLast = errors.New("node: this is the last process listening on the port")

// Run serves until ctx ends, and then closes the gateway. When its port fails it
// closes it and returns what failed.
//
// A cluster's gateway sends its clients elsewhere while it is cut off. If a load balancer checks
// its /readyz, it fails that check and serves on for up to DrainTimeout before it closes.
func (g *Gateway) Run(ctx context.Context) error {
	defer g.evacuateWhenCutOff(ctx)()
	select {
	case <-ctx.Done():
		g.balancer.Leave(ctx, g.config.DrainTimeout, g.config.Logger)
		return g.close(errors.Is(context.Cause(ctx), ErrLast))
	case err := <-g.ports.failed:
		g.config.Logger.Error("stopping", "err", err)
		return errors.Join(err, g.Close())
	}
}

// Close sends all sessions away in good order, and stops. A second Close returns
// nil.
func (g *Gateway) Close() error { return g.close(false) }

func (g *Gateway) close(last bool) error {
	if g.stopping.Swap(true) {
		return nil
	}
	if g.config.Listener != nil && !last {
		g.ports.leave()
	}
	err := drain(g.gateway, g.ports, g.config.DrainTimeout, g.config.Logger)
	g.pages.CloseIdleConnections()
	g.api.CloseIdleConnections()
	g.files.CloseIdleConnections()
	g.ready.CloseIdleConnections()
	if g.cluster != nil {
		defer g.cluster.Close()
	}
	return errors.Join(err, g.uplink.Close())
}

// Stats returns the counts so far.
func (g *Gateway) Stats() SocketStats {
	s := g.ports.stats()
	s.Gateway, s.Uplink = g.gateway.Stats(), g.uplink.Stats()
	return s
}

// report is Stats for the process with the store, which shows them.
func (g *Gateway) report() []byte {
	b, _ := json.Marshal(g.Stats()) // numbers alone: it never fails
	return b
}

// routes are those of the public port. What is no socket the store's process
// answers.
func (g *Gateway) routes() http.Handler {
	ready := g.proxy(g.ready)
	mux := http.NewServeMux()
	mux.Handle("/ws", g.gateway)
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { g.health().answer(w, http.StatusOK) })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		if g.cluster != nil { // one node's faults must not take all gateways out of rotation
			g.answerReady(w, r, g.health())
			return
		}
		if h := g.health(); h.Status == "unready" {
			h.answer(w, http.StatusServiceUnavailable)
			return
		}
		r.Body, r.ContentLength = http.NoBody, 0 // whatever he sends, and when
		r.Header.Del(expiredHeader)
		if len(g.ports.certificateReasons()) > 0 {
			r.Header.Set(expiredHeader, "1")
		}
		ready.ServeHTTP(w, r)
	})
	mux.Handle(media.Path, paced(yield.Turn, g.proxy(g.files)))
	mux.Handle("/v1/", g.proxy(g.api))
	mux.Handle(rest.SpecPath, g.proxy(g.pages))
	mux.Handle("/", g.proxy(g.pages))
	routes := blameBrokenBodies(mux)
	if g.cluster != nil { // else the store counts them
		routes = g.ports.rest.counting(routes)
	}
	if g.config.wrapRoutes != nil {
		routes = g.config.wrapRoutes(routes)
	}
	return deadlines(allowOrigins(g.config.Gateway.Origins, hideInternal(g.balancer.Track(routes))))
}

// hideInternal answers 404 for the routes that only gateways and cluster tools may use. It checks
// the decoded path both as it is and cleaned, so it does not depend on how the store routes.
func hideInternal(next http.Handler) http.Handler {
	internal := func(p string) bool {
		first, _, _ := strings.Cut(strings.TrimLeft(p, "/"), "/")
		return strings.EqualFold(first, link.Path[1:]) || strings.EqualFold(first, "cluster")
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Opaque != "" || internal(r.URL.Path) || internal(path.Clean("/"+r.URL.Path)) {
			http.NotFound(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// health is what this process knows by itself.
func (g *Gateway) health() health { return g.healthWith(g.overload()) }

func (g *Gateway) healthWith(o overload) health {
	if g.stopping.Load() {
		return because(reason{"stopping", "the gateway is shutting down", true})
	}
	if err := g.uplink.Ready(); err != nil {
		if g.cluster != nil { // the cause names internal addresses, so it is only logged
			return because(reason{"no_leader", "the gateway has no link to any leader of the cluster", true})
		}
		return because(reason{"store_away", "the store is unreachable: " + err.Error(), true})
	}
	if g.cluster != nil && g.cluster.Loss(g.config.leads) >= peer.Closed {
		return because(reason{"no_leader", "the gateway is cut off: it reaches neither a leader nor a majority of any shard", true})
	}
	reasons := append(g.registryReasons(), g.clusterReasons()...)
	reasons = append(reasons, g.ports.certificateReasons()...)
	reasons = append(reasons, o.reasons()...)
	if g.cluster != nil && len(g.cluster.Relayed()) > 0 {
		reasons = append(reasons, reason{"link_down", "a cluster node is reachable only through another node; see the log", false})
	}
	return because(reasons...)
}

// storeConnectionsMax bounds the requests for REST that the store's process has of a
// gateway at once, and as many for pages. More of them wait, as long as an answer
// may take. Of files there may be fileConnectionsMax, for a phone takes its time.
const (
	storeConnectionsMax = 64
	fileConnectionsMax  = 1024
)

// fileAnswerTimeout is how long the answer to a file that came may take: it can be on its way
// to an object store, which is tried again for two minutes.
const fileAnswerTimeout = 3 * time.Minute

// hostDial is an http.Transport's DialContext.
type hostDial = func(ctx context.Context, network, address string) (net.Conn, error)

func storeTransport(dial hostDial) *http.Transport {
	return &http.Transport{
		DialContext:           dial,
		MaxConnsPerHost:       storeConnectionsMax,
		MaxIdleConnsPerHost:   storeConnectionsMax,
		IdleConnTimeout:       idleTimeout / 2, // before the other side ends them
		ResponseHeaderTimeout: answerTimeout,
		DisableCompression:    true,
	}
}

// proxy passes requests on to the process with the store. None of them becomes a
// link, whatever a stranger asks for: an upgrade is not passed on.
func (g *Gateway) proxy(t http.RoundTripper) http.Handler {
	proxy := &httputil.ReverseProxy{
		Transport:  t,
		BufferPool: fileBuffers{},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", hostOf(r.In)
			r.Out.URL.RawQuery = r.In.URL.RawQuery // the proxy would drop a malformed filter, which the API must reject
			r.Out.Header.Del("Connection")
			r.Out.Header.Del("Upgrade")
			r.Out.Header.Set(handover.RepeatsHeader, "1")
			r.SetXForwarded()
		},
		ErrorLog: slog.NewLogLogger(g.config.Logger.Handler(), slog.LevelDebug), // the link says it better
		ModifyResponse: func(r *http.Response) error {
			if r.StatusCode == http.StatusRequestEntityTooLarge { // flush it without waiting for the request's body
				r.Header.Set("Connection", "close")
				r.ContentLength = -1
			}
			return checkPlainRefusal(r)
		},
		ErrorHandler: answerProxyError,
	}
	var handler http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { proxy.ServeHTTP(w, handover.DetachBody(r)) })
	if t == g.api {
		handler = g.api.queued(handler)
	}
	if g.cluster != nil {
		proxy.Transport = &handover.Transport{Next: handover.RefuseUnsent{Next: t}, Hold: electionHold, Stream: t != g.api}
		return awaitLeader(g.shards, handler)
	}
	return handler
}
