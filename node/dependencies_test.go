package node

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

type monitored interface {
	server
	AdminURL() string
}

func awaitSeries(t *testing.T, p monitored, line string) {
	t.Helper()
	testenv.Eventually(t, line+" in /metrics", func() bool {
		_, body := get(t, p.AdminURL()+"/metrics")
		return strings.Contains(body, "\n"+line+"\n")
	})
}

// awaitOutage also requires a health code.
func awaitOutage(t *testing.T, p monitored, label, code string) {
	t.Helper()
	awaitSeries(t, p, `parley_dependency_failing{dependency="`+label+`"} 1`)
	testenv.Eventually(t, code+" from a ready process", func() bool {
		status, body := get(t, p.URL()+"/readyz")
		_, codes := told(t, body)
		return status == http.StatusOK && slices.Contains(codes, code)
	})
}

// brokenService returns the address of a server that closes every connection.
func brokenService(t *testing.T) string {
	s := httptest.NewUnstartedServer(nil)
	t.Cleanup(s.Close)
	go func() {
		for {
			conn, err := s.Listener.Accept()
			if err != nil {
				return
			}
			_ = conn.Close()
		}
	}()
	return s.Listener.Addr().String()
}

func TestClusterNamesFailingServices(t *testing.T) {
	t.Parallel()
	var repaired atomic.Bool
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !repaired.Load() {
			w.WriteHeader(http.StatusBadGateway)
		}
		_, _ = w.Write([]byte(`{"allow":true}`))
	}))
	t.Cleanup(backend.Close)
	broken := brokenService(t)
	w := startNodes(t, 1, func(_ int, c *ReplicaConfig) {
		c.Region, c.NATS.Servers, c.Presence.Addresses = "eu", "nats://"+broken, []string{broken}
		c.Webhooks = []Webhook{{URL: backend.URL, Secret: hookSecret}}
		c.Hook = HookConfig{URL: backend.URL, Secret: hookSecret, Timeout: HookTimeoutMax, FailOpen: true}
	})
	r, c := w.nodes[0], &w.configs[0]
	g, err := OpenGateway(GatewayConfig{
		Peers: c.Peers, Listen: "127.0.0.1:0", AdminListen: "127.0.0.1:0", Logger: quiet(), DrainTimeout: 1,
		Region: c.Region, NATS: c.NATS, Redis: c.Presence,
	})
	w.check(err)
	t.Cleanup(func() { w.check(g.Close()) })
	connect(t, r, "bob", wire.Binary)
	ann := connect(t, r, "ann", wire.Binary)
	room := ann.direct("bob")
	ann.persist(ann.text(room, 1, "hello"))

	inStatus := func(name string) bool {
		s, err := w.client().Shard(0).Status(t.Context())
		return err == nil && strings.Contains(s.WithOutages(s.Health()).Degraded, name+" is failing for "+c.ClusterListen)
	}
	for _, x := range []struct {
		label, name, code string
		at                []monitored
	}{
		{"redis", "Redis", "registry_unreachable", []monitored{r, g}},
		{"nats", "NATS", "nats_unreachable", []monitored{r, g}},
		{"webhook", "a webhook", "webhook_unreachable", []monitored{r}},
		{"hook", "the moderation hook", "hook_unreachable", []monitored{r}},
	} {
		for _, p := range x.at {
			awaitOutage(t, p, x.label, x.code)
		}
		testenv.Eventually(t, x.name+" in the status", func() bool { return inStatus(x.name) })
	}
	repaired.Store(true)
	ann.persist(ann.text(room, 2, "again"))
	awaitSeries(t, r, `parley_dependency_failing{dependency="hook"} 0`)
	testenv.Eventually(t, "the hook to leave the status", func() bool { return !inStatus("the moderation hook") })
}

func TestStandaloneNamesFailingServices(t *testing.T) {
	t.Parallel()
	broken := brokenService(t)
	n := start(t, t.TempDir(), func(c *Config) {
		c.Dev, c.Issuer, c.Audience, c.JWKSURL = false, "test", "chat", "http://"+broken
		c.Presence.Addresses, c.Calls = []string{broken}, CallsConfig{URL: "ws://" + broken, KeyFile: testCalls(t).KeyFile}
	})
	for _, label := range []string{"redis", "identity_provider", "livekit"} {
		awaitOutage(t, n, label, label+"_unreachable")
	}
	awaitSeries(t, n, `parley_dependency_failing{dependency="nats"} 0`)
}
