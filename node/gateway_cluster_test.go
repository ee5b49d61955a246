package node

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// stubLeader serves a link, and echoes the body of every other request.
type stubLeader struct {
	*httptest.Server
	hub      *link.Hub
	requests atomic.Int32
}

func startStubLeader(t *testing.T, term uint64) *stubLeader {
	l := &stubLeader{hub: link.NewHub(link.HubOptions{Term: term, Logger: quiet()})}
	l.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "" {
			l.hub.ServeHTTP(w, r)
			return
		}
		l.requests.Add(1)
		body, _ := io.ReadAll(r.Body) // the test compares it
		_, _ = w.Write(body)
	}))
	t.Cleanup(l.stop)
	return l
}

func (l *stubLeader) stop() {
	l.Close()
	_ = l.hub.Close() // it never fails
}

// startStubGateway opens a cluster's gateway that dials whichever leader is current.
func startStubGateway(t *testing.T, current *atomic.Pointer[stubLeader], wrapRoutes func(http.Handler) http.Handler) *Gateway {
	t.Helper()
	address := func() string { return current.Load().Listener.Addr().String() }
	g, err := OpenGateway(GatewayConfig{
		Peers: []string{address()}, Listen: "127.0.0.1:0", AdminListen: "127.0.0.1:0", Logger: quiet(), wrapRoutes: wrapRoutes,
		wrapDial: func(shard.ID, link.Dial) link.Dial {
			return func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp", address()) }
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := g.Close(); err != nil {
			t.Error(err)
		}
	})
	<-g.Joined()
	return g
}

func TestGatewayHidesInternalRoutes(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	var current atomic.Pointer[stubLeader]
	current.Store(startStubLeader(t, 1))
	g := startStubGateway(t, &current, nil)
	status := func(method, target string) int {
		conn, err := net.Dial("tcp", strings.TrimPrefix(g.URL(), "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: parley\r\n\r\n", method, target); err != nil {
			t.Fatal(err)
		}
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		return response.StatusCode
	}
	for _, target := range []string{
		"/link", "/link/", "/%6cink", "/LINK", "/cluster", "/cluster/keys",
		"//cluster/keys", "/./cluster/keys", "/%63luster/keys", "/Cluster/keys",
		"/cluster%2Fkeys", "/%2Fcluster/keys", "/v1/../cluster/keys", "/v1/%2e%2e/cluster/keys", "/v1/..%2Fcluster/keys", "/cluster/%2e%2e/keys",
		"/cluster/keys?x=/v1/", "http://parley/cluster/keys", "http:cluster/keys",
	} {
		for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodConnect} {
			if method == http.MethodConnect && target[0] != '/' { // read as a host name
				continue
			}
			if got := status(method, target); got != http.StatusNotFound && got != http.StatusBadRequest {
				t.Errorf("%s %s: status %d", method, target, got)
			}
		}
	}
	if got, n := status(http.MethodGet, "/v1/users/cluster"), current.Load().requests.Load(); got != http.StatusOK || n != 1 {
		t.Errorf("a public route has status %d, and the leader got %d requests", got, n)
	}
}

func TestGatewayHoldsRESTRequests(t *testing.T) {
	t.Parallel()
	var current atomic.Pointer[stubLeader]
	current.Store(startStubLeader(t, 1))
	arrived := make(chan struct{})
	g := startStubGateway(t, &current, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				close(arrived)
			}
			next.ServeHTTP(w, r)
		})
	})
	current.Load().stop()
	for g.uplink.Err() == nil {
		get(t, g.URL()+"/healthz")
	}
	if status, body := get(t, g.URL()+"/readyz"); status != http.StatusOK {
		t.Errorf("/readyz during an election: %d %s", status, body)
	}
	var election sync.WaitGroup
	defer election.Wait()
	election.Go(func() {
		<-arrived
		current.Store(startStubLeader(t, 2))
	})
	response, err := http.Post(g.URL()+"/v1/anything", "text/plain", strings.NewReader("hello"))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if body, err := io.ReadAll(response.Body); err != nil || string(body) != "hello" || current.Load().requests.Load() != 1 {
		t.Errorf("%s: %q, %v", response.Status, body, err)
	}
	// REST has its own connections, so the second link can come after the answer.
	testenv.Eventually(t, "two links in the gateway's metrics", func() bool {
		_, body := get(t, g.AdminURL()+"/metrics")
		return strings.Contains(body, "\nparley_uplink_links_total 2\n")
	})
}

func TestGatewayConfigErrors(t *testing.T) {
	for want, c := range map[string]GatewayConfig{
		"but not both":        {Store: t.TempDir(), Peers: []string{"127.0.0.1:1"}},
		"expected HOST:PORT":  {Peers: []string{"node1"}},
		"needs TLS":           {Peers: []string{"node1.invalid:7000"}},
		"cluster credentials": {Peers: []string{"127.0.0.1:1"}, Credentials: t.TempDir()},
	} {
		c.Listen = "127.0.0.1:0"
		if _, err := OpenGateway(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
