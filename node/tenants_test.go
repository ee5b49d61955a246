package node

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/golang-jwt/jwt/v5"

	"github.com/parleychat/parley/internal/test/strict"
)

func TestRequireTenant(t *testing.T) {
	m := startWithModerators(t, func(c *Config) { c.RequireTenant = true })
	expect := func(credential, route string, status int, words string) {
		t.Helper()
		if got, response := m.ask(credential, route, ""); got != status || !strings.Contains(response, words) {
			t.Errorf("%s: %d %s; want %d with %q", route, got, response, status, words)
		}
	}
	for _, route := range []string{"GET /profile", "POST /admin/sign-in", "GET /admin/users"} {
		expect(m.token("ann", nil), route, http.StatusUnauthorized, "--require-tenant")
		expect(m.token("ann", jwt.MapClaims{"tenant": "7"}), route, http.StatusUnauthorized, "tenant must be an integer")
	}
	expect(m.key, "GET /admin/usage", http.StatusOK, `"tenants":[]`)
	for _, route := range []string{"GET /profile", "POST /admin/sign-in", "GET /admin/users"} {
		expect(m.token("ann", jwt.MapClaims{"tenant": 7}), route, http.StatusOK, "ann")
	}

	var issued struct{ Token string }
	_, response := m.ask(m.key, "POST /admin/tokens", `{"user":"operator"}`)
	m.check(json.Unmarshal([]byte(response), &issued))
	expect(issued.Token, "GET /profile", http.StatusOK, "operator") // the server names tenant 0 in its own tokens
}

func TestWebSocketRefusalNamesTheTenantClaim(t *testing.T) {
	for name, gateways := range map[string]bool{"at the store": false, "at a gateway": true} {
		t.Run(name, func(t *testing.T) {
			m := startWithModerators(t, func(c *Config) { c.RequireTenant, c.Gateways = true, gateways })
			for _, c := range []struct {
				token string
				named bool
			}{
				{m.token("ann", nil), true},
				{m.token("ann", jwt.MapClaims{"tenant": "7"}), true},
				{m.token("ann", jwt.MapClaims{"exp": 1, "tenant": 7}), false},
				{m.token("ann", nil) + "AA", false}, // a forger learns nothing
			} {
				_, err := dialDevice(t, m.servers[0], c.token, "")
				if err == nil || !strings.Contains(err.Error(), "bad_token") || strings.Contains(err.Error(), "claim tenant") != c.named {
					t.Errorf("got %v; want bad_token, with the cause: %t", err, c.named)
				}
			}
		})
	}
}

func TestTenantsHaveOwnQueuesAtAGatewayButShareItsReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport, release := newAPITransport(nil), make(chan struct{})
		var pools sync.Map // by credential and tenant
		handler := transport.queued(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			pools.Store(r.Header.Get("Authorization")+r.Header.Get("Parley-Tenant"), r.Context().Value(transportKey{}))
			<-release
		}))
		var running sync.WaitGroup
		defer running.Wait()
		defer close(release)
		ask := func(credential, tenant string) (pool any) {
			q := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v1/admin/users", nil)
			q.Header = http.Header{"Authorization": {credential}, "Parley-Tenant": {tenant}}
			running.Go(func() { handler.ServeHTTP(httptest.NewRecorder(), q) })
			synctest.Wait()
			pool, _ = pools.Load(credential + tenant)
			return pool
		}
		for range storeConnectionsMax {
			ask("backend", "0")
		}
		for tenant := 1; tenant <= reserveConnectionsMax; tenant++ {
			if ask("backend", strconv.Itoa(tenant)) == nil {
				t.Fatalf("tenant %d waits behind another's requests", tenant)
			}
		}
		if ask("user", "") != transport.ordinary.reserve {
			t.Error("one key has used up the reserve")
		}
	})
}

func TestModeratorCannotChooseATenant(t *testing.T) {
	strict.Test(t)
	m := startWithModerators(t, func(*Config) {})
	token := m.token("ann", jwt.MapClaims{"tenant": 7})
	if status, response := m.ask(token, "POST /admin/sign-in", ""); status != http.StatusOK {
		t.Fatal(status, response)
	}
	for _, route := range []string{"POST /admin/sign-in", "GET /admin/users", "GET /admin/usage", "GET /admin/conversations/external:a"} {
		for tenant, refused := range map[string]bool{"7": false, "8": true, "0": true} {
			method, path, _ := strings.Cut(route, " ")
			q, err := http.NewRequestWithContext(t.Context(), method, m.servers[0].URL()+"/v1"+path, nil)
			m.check(err)
			q.Header, q.Close = http.Header{"Authorization": {"Bearer " + token}, "Parley-Tenant": {tenant}}, true
			r, err := http.DefaultClient.Do(q)
			m.check(err)
			body, err := io.ReadAll(r.Body)
			m.check(err)
			m.check(r.Body.Close())
			if got := r.StatusCode == http.StatusForbidden && strings.Contains(string(body), "moderator belongs to tenant 7"); got != refused {
				t.Errorf("%s for tenant %s: %d %s", route, tenant, r.StatusCode, body)
			}
		}
	}
}
