package deploytest

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/testenv"
)

const issuer, audience = "https://login.example.com/", "chat"

// provider is an identity provider that publishes one RS256 key at a time.
type provider struct{ current atomic.Pointer[signingKey] }

type signingKey struct {
	id string
	*rsa.PrivateKey
}

func (p *provider) rotate(t *testing.T, id string) {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	p.current.Store(&signingKey{id, key})
}

func (p *provider) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	key := p.current.Load()
	jwk := map[string]string{
		"kty": "RSA", "use": "sig", "kid": key.id,
		"n": base64.RawURLEncoding.EncodeToString(key.N.Bytes()), "e": "AQAB",
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"keys": []any{jwk}}) // Sign-in fails if this does.
}

// signIn opens a client for user and waits until the server has accepted its token.
func (p *provider) signIn(ctx context.Context, t *testing.T, port, user string) *client.Client {
	t.Helper()
	key := p.current.Load()
	token := jwt.NewWithClaims(jwt.SigningMethodRS256, jwt.MapClaims{
		"iss": issuer, "aud": []string{audience}, "sub": user, "exp": time.Now().Add(time.Hour).Unix(),
	})
	token.Header["kid"] = key.id
	c, err := client.Open(client.Options{
		URL:   "ws://127.0.0.1:" + port + "/ws",
		Token: func(context.Context) (string, error) { return token.SignedString(key.PrivateKey) },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	if _, err := c.Devices(ctx); err != nil {
		t.Fatalf("sign in as %s: %v", user, err)
	}
	return c
}

// TestSignIn follows the manual: the packaged config file with an identity provider
// added, two users who exchange a message, and a key rotation while the server runs.
func TestSignIn(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	var idp provider
	idp.rotate(t, "first")
	jwks := httptest.NewServer(&idp)
	t.Cleanup(jwks.Close)

	dir := t.TempDir()
	keys := filepath.Join(dir, "keys.json")
	if out, err := exec.Command(binary, "keygen", keys).CombinedOutput(); err != nil {
		t.Fatalf("keygen: %v\n%s", err, out)
	}
	config := strings.NewReplacer(
		"/var/lib/parley", filepath.Join(dir, "data"), "/etc/parley/keys.json", keys,
		"0.0.0.0:8080", "127.0.0.1:0", "127.0.0.1:8081", "127.0.0.1:0",
	).Replace(readFile(t, "../../../deploy/parley.yaml"))
	config += fmt.Sprintf("jwks-url: %s\nissuer: %s\naudience: %s\ndisk-reserve: 1MiB\n", jwks.URL, issuer, audience)
	writeFile(t, filepath.Join(dir, "parley.yaml"), config, 0o600)
	server := exec.Command(binary, "serve", "--config", "parley.yaml")
	server.Dir = dir
	port := awaitServer(t, server)

	bob := idp.signIn(ctx, t, port, "idp|bob")
	deliver(ctx, t, idp.signIn(ctx, t, port, "idp|ann"), bob, "before the rotation")
	idp.rotate(t, "second")
	deliver(ctx, t, idp.signIn(ctx, t, port, "idp|cem"), bob, "after the rotation")
}

// deliver sends text from sender to bob and waits until bob has received it.
func deliver(ctx context.Context, t *testing.T, sender, bob *client.Client, text string) {
	t.Helper()
	conversation, err := sender.CreateDirect(ctx, "idp|bob")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sender.SendText(conversation.ID, text); err != nil {
		t.Fatal(err)
	}
	for event := range bob.Events(ctx) {
		received, _ := event.(client.Received)
		for _, m := range received.Messages {
			if m.Text() == text {
				return
			}
		}
	}
	t.Fatalf("bob did not receive %q", text)
}
