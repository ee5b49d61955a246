package node

import (
	"encoding/json"
	"net/http"
	"net/http/pprof"
	"net/url"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/routing/link"
)

// serve opens the doors.
func (n *Node) serve() {
	if n.linkAt != nil {
		n.ports.openLink(n.linkAt, n.routes())
	} else {
		n.ports.openPublic(n.front, n.routes())
	}
	if n.adminAt != nil {
		n.ports.openInner(n.adminAt, adminRoutes(n.ports.routes, n.whenOpen(promhttp.HandlerFor(n.metrics(), promhttp.HandlerOpts{}))))
	}
}

// routes are those of the public port, or of the socket for gateways.
func (n *Node) routes() http.Handler {
	mux := n.mux(n.config.messenger(n.verifier.ProviderOrigins))
	mux.HandleFunc("GET /healthz", n.alive)
	mux.HandleFunc("GET /readyz", n.ready)
	routes := n.ports.rest.counting(n.whenOpen(n.sampler.tracing(mux)))
	if n.hub == nil { // else the gateways do it
		routes = allowOrigins(n.config.Gateway.Origins, routes)
	}
	return deadlines(safeHeaders(n.config.Login, routes))
}

// mux has the routes that a standalone server and a cluster's leader share.
func (l *shardLeader) mux(page http.Handler) *http.ServeMux {
	mux := http.NewServeMux()
	if l.hub != nil {
		mux.Handle("GET "+link.Path, l.confirmed(l.hub))
	} else {
		mux.Handle("/ws", l.gateway)
	}
	if l.development != nil {
		mux.HandleFunc("POST /v1/dev/token", l.developmentToken)
		mux.HandleFunc("GET /v1/dev/users", l.developmentUsers)
		mux.HandleFunc("POST /v1/dev/key", l.serveDevelopmentAPIKey)
	}
	l.addRelay(mux)
	var api http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { l.rest.ServeHTTP(w, r) }) // is there once the store is
	if l.node != nil {                                                                                               // a standalone server traces in Node.routes
		api = l.node.sampler.tracing(api)
	}
	mux.Handle("/v1/", api)
	mux.Handle(media.Path, l.confirmed(paced(yield.Turn, l.media)))
	mux.Handle("/", withConsole(l.config.Console, page))
	return mux
}

// whenOpen answers for a node whose store is still being replayed. Only its
// health is known then.
func (n *Node) whenOpen(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !n.opened.Load() && r.URL.Path != "/healthz" && r.URL.Path != "/readyz" {
			answerUnavailable(w, r, "starting")
			return
		}
		next.ServeHTTP(w, r)
	})
}

// A request has so long to come, and its answer to leave. So has a handshake:
// what becomes a socket is the gateway's, with deadlines of its own.
const (
	bodyTimeout   = 10 * time.Second
	answerTimeout = 30 * time.Second
)

// deadlines keep a slow client from holding a goroutine.
func deadlines(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := http.NewResponseController(w)
		if r.Body != http.NoBody { // else what is read is the client's going, and a deadline would look like that
			_ = c.SetReadDeadline(time.Now().Add(bodyTimeout)) // a connection that is gone needs none
		}
		_ = c.SetWriteDeadline(time.Now().Add(answerTimeout))
		next.ServeHTTP(w, r)
	})
}

// safeHeaders keep a browser from doing with our pages what they do not need. They may
// ask the origin of login, if that is elsewhere.
func safeHeaders(login string, next http.Handler) http.Handler {
	asks := "'self' ws: wss:"
	if u, err := url.Parse(login); err == nil && u.Host != "" {
		asks += " " + u.Scheme + "://" + u.Host
	}
	policy := "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; worker-src 'self'; manifest-src 'self'; img-src 'self' https: data: blob:; media-src 'self' https: blob:; connect-src " + asks + "; frame-ancestors 'none'; base-uri 'none'; form-action 'none'"
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cache-Control", "no-cache")
		next.ServeHTTP(w, r)
	})
}

// A development token lasts so long where nothing else is asked for; a request for
// one has so many bytes.
const (
	developmentTTL = 24 * time.Hour
	askMax         = 4 << 10
)

// developmentToken gives a token to whoever asks. The JSON type keeps other
// sites' forms out.
func (l *shardLeader) developmentToken(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Content-Type") != "application/json" {
		http.Error(w, "Content-Type must be application/json", http.StatusUnsupportedMediaType)
		return
	}
	var ask struct {
		User   string          `json:"user"`
		Tenant parley.TenantID `json:"tenant"`
		TTL    *int            `json:"ttl"` // seconds
	}
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, askMax)).Decode(&ask); err != nil {
		http.Error(w, "request body must be {\"user\": \"name\"}", http.StatusBadRequest)
		return
	}
	ttl := developmentTTL
	if ask.TTL != nil {
		if *ask.TTL < 1 || *ask.TTL > int(developmentTTL/time.Second) {
			http.Error(w, "ttl must be from 1 to 86400 seconds", http.StatusBadRequest)
			return
		}
		ttl = time.Duration(*ask.TTL) * time.Second
	}
	token, err := l.verifier.Sign(auth.Claims{Tenant: ask.Tenant, Subject: ask.User, Expires: time.Now().Add(ttl)})
	if err != nil {
		http.Error(w, "invalid user name: must be 1 to 128 bytes without control characters", http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]string{"token": token})
}

// developmentUsers lists the users that the page offers. It creates them, so
// that they can be written to before they have logged in.
func (l *shardLeader) developmentUsers(w http.ResponseWriter, r *http.Request) {
	for _, user := range l.config.DevUsers {
		if _, ok := l.service.User(0, user); ok {
			continue
		}
		if _, err := l.service.Enter(r.Context(), 0, user, [16]byte{}); err != nil {
			l.config.Logger.Warn("cannot create development user", "user", user, "error", err)
		}
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string][]string{"users": l.config.DevUsers})
}

// adminRoutes are those of the port for operators.
func adminRoutes(public, metrics http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /healthz", public)
	mux.Handle("GET /readyz", public)
	mux.Handle("GET /metrics", metrics)
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(os.Args[0])) // the arguments may hold passwords
	})
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return mux
}
