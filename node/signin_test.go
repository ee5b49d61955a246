package node

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// providerKeys are shared because generating RSA keys is slow.
var providerKeys = sync.OnceValue(func() map[string]*rsa.PrivateKey {
	keys := make(map[string]*rsa.PrivateKey)
	for _, id := range []string{"old", "new"} {
		key, err := rsa.GenerateKey(rand.Reader, 2048)
		if err != nil {
			panic(err)
		}
		keys[id] = key
	}
	return keys
})

// identityProvider serves a JWKS on loopback. It is down until it publishes one.
type identityProvider struct {
	url  string
	jwks atomic.Value // string
}

func startIdentityProvider(t *testing.T) *identityProvider {
	t.Helper()
	p := new(identityProvider)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		jwks, _ := p.jwks.Load().(string)
		if jwks == "" {
			w.WriteHeader(http.StatusBadGateway)
		}
		_, _ = fmt.Fprint(w, jwks)
	}))
	t.Cleanup(s.Close)
	p.url = s.URL
	return p
}

func rsaKeySet(id string) string {
	n := base64.RawURLEncoding.EncodeToString(providerKeys()[id].N.Bytes())
	return fmt.Sprintf(`{"keys":[{"kid":%q,"kty":"RSA","n":%q,"e":"AQAB"}]}`, id, n)
}

func (p *identityProvider) configure(c *Config) {
	c.Dev, c.JWKSURL, c.Issuer, c.Audience = false, p.url+"/jwks.json", p.url, "chat"
}

func (p *identityProvider) token(t *testing.T, keyID, user string) string {
	t.Helper()
	token := jwt.NewWithClaims(jwt.SigningMethodRS256, jwt.MapClaims{
		"iss": p.url, "aud": "chat", "sub": user, "exp": time.Now().Add(time.Hour).Unix(),
	})
	token.Header["kid"] = keyID
	signed, err := token.SignedString(providerKeys()[keyID])
	if err != nil {
		t.Fatal(err)
	}
	return signed
}

func signIn(t *testing.T, s server, token string) *device {
	t.Helper()
	conn, err := client.Dial(t.Context(), "ws"+strings.TrimPrefix(s.URL(), "http")+"/ws", client.DialOptions{Token: token})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return &device{t: t, conn: conn}
}

// statusWithToken returns the HTTP status of a REST request or, for /ws, of a
// WebSocket handshake.
func statusWithToken(t *testing.T, s server, path, token string) int {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL()+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+token)
	if path == "/ws" {
		r.Header.Set("Connection", "Upgrade")
		r.Header.Set("Upgrade", "websocket")
		r.Header.Set("Sec-WebSocket-Version", "13")
		r.Header.Set("Sec-WebSocket-Key", base64.StdEncoding.EncodeToString(make([]byte, 16)))
		r.Header.Set("Sec-WebSocket-Protocol", wire.JSON.String())
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
	return response.StatusCode
}

// awaitStatus retries while the server answers 503, as a client does.
func awaitStatus(t *testing.T, s server, token string, want int) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprint("the handshake status ", want), func() bool {
		got := statusWithToken(t, s, "/ws", token)
		if got != want && got != http.StatusServiceUnavailable {
			t.Fatalf("handshake status is %d, want %d", got, want)
		}
		return got == want
	})
}

func TestSignInWithJWKS(t *testing.T) {
	t.Parallel()
	for name, gateways := range map[string]bool{"one process": false, "gateways": true} {
		t.Run(name, func(t *testing.T) {
			p, dir := startIdentityProvider(t), t.TempDir()
			p.jwks.Store(rsaKeySet("old"))
			var s server = start(t, dir, func(c *Config) { p.configure(c); c.Gateways = gateways })
			if gateways {
				s = startGateway(t, dir, "1", "127.0.0.1:0")
			}
			old := p.token(t, "old", "auth0|ann")
			awaitStatus(t, s, old, http.StatusSwitchingProtocols)
			ann := signIn(t, s, old)

			p.jwks.Store(rsaKeySet("new"))
			rotated := p.token(t, "new", "auth0|bob")
			awaitStatus(t, s, rotated, http.StatusSwitchingProtocols)
			bob := signIn(t, s, rotated)
			bob.ask(&wire.Request{Profiles: &wire.GetProfiles{}}) // the store knows of the session
			if m := ann.send(ann.direct("auth0|bob"), ann.conn.Welcome().Stream, 1, "hello"); m.Sent == nil {
				t.Fatalf("receipt = %v", m)
			}
			bob.await(strict.Marker+"the message", func(m *wire.ServerMessage) bool { return m.GetMessage().GetText() == "hello" })
			awaitStatus(t, s, old, http.StatusUnauthorized)

			p.jwks.Store("")
			if got := statusWithToken(t, s, "/v1/devices", p.token(t, "new", "auth0|cem")); got != http.StatusOK {
				t.Errorf("REST status with a known key and the JWKS down is %d", got)
			}
		})
	}
}

func TestStartWithJWKSDown(t *testing.T) {
	t.Parallel()
	p, file := startIdentityProvider(t), filepath.Join(t.TempDir(), "keys.json")
	if err := os.WriteFile(file, []byte(rsaKeySet("old")), 0o600); err != nil {
		t.Fatal(err)
	}
	n := start(t, t.TempDir(), func(c *Config) { p.configure(c); c.Keys = file })
	signIn(t, n, p.token(t, "old", "ann"))
	token := p.token(t, "new", "bob")
	for _, path := range []string{"/ws", "/v1/devices"} {
		if got := statusWithToken(t, n, path, token); got != http.StatusServiceUnavailable {
			t.Errorf("%s: status is %d, want 503", path, got)
		}
	}
	p.jwks.Store(rsaKeySet("new"))
	awaitStatus(t, n, token, http.StatusSwitchingProtocols)
}

func TestReloadedKeyFileSignsTokens(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "keys.json")
	if err := os.WriteFile(file, []byte(rsaKeySet("old")), 0o600); err != nil {
		t.Fatal(err)
	}
	n := start(t, t.TempDir(), func(c *Config) { c.Dev, c.Keys = false, file })
	sign := n.restOptions().Sign
	if _, err := auth.CreateKeyFile(file + ".new"); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(file+".new", file); err != nil {
		t.Fatal(err)
	}
	var token string
	testenv.Await(t, func() (err error) {
		token, err = sign(0, "ann", time.Now().Add(time.Hour))
		return err
	})
	signIn(t, n, token)
}

func TestJWKSSettingsAreChecked(t *testing.T) {
	for want, c := range map[string]Config{
		"requires --issuer":    {JWKSURL: "https://id.example"},
		"cannot be combined":   {JWKSURL: "https://id.example", Dev: true},
		"must start with":      {JWKSURL: "http://id.example", Issuer: "id"},
		"--keys or --jwks-url": {Issuer: "id"},
	} {
		c.Data = t.TempDir()
		if _, err := c.withDefaults(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
