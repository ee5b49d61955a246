package auth

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
)

const (
	testIssuer  = "https://id.example"
	issuerClaim = `{"sub":"ann","exp":1800003600,"iss":"` + testIssuer + `"}`
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// rsaKey is shared because generating one is slow.
var rsaKey = sync.OnceValue(func() *Key { return must(keyFrom(must(rsa.GenerateKey(rand.Reader, 2048)))) })

func newECKey() *Key { return must(keyFrom(must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)))) }

func newEdKey() *Key {
	_, private, _ := ed25519.GenerateKey(nil) // never fails
	return must(keyFrom(private))
}

func b64(b []byte) string { return base64url.EncodeToString(b) }

// publicMembers returns the JWK members of a public key, without braces.
func publicMembers(k *Key) string {
	switch public := k.verify.(type) {
	case *rsa.PublicKey:
		return fmt.Sprintf(`"kty":"RSA","n":%q,"e":"AQAB"`, b64(public.N.Bytes()))
	case *ecdsa.PublicKey:
		point := must(public.Bytes())
		return fmt.Sprintf(`"kty":"EC","crv":"P-256","x":%q,"y":%q`, b64(point[1:33]), b64(point[33:]))
	default:
		return fmt.Sprintf(`"kty":"OKP","crv":"Ed25519","x":%q`, b64(public.(ed25519.PublicKey)))
	}
}

func publicJWK(id string, k *Key) string { return fmt.Sprintf(`{"kid":%q,%s}`, id, publicMembers(k)) }

func setOf(jwks ...string) string { return `{"keys":[` + strings.Join(jwks, ",") + `]}` }

func pemOf(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func publicPEM(k *Key) string { return pemOf("PUBLIC KEY", must(x509.MarshalPKIXPublicKey(k.verify))) }

// certificate returns a DER certificate for k, signed by authority.
func certificate(k *Key, name string, authority *Key, authorityName string) []byte {
	template := func(name string) *x509.Certificate {
		return &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}}
	}
	return must(x509.CreateCertificate(rand.Reader, template(name), template(authorityName), k.verify, authority.sign.(crypto.Signer)))
}

func x5c(k *Key) string {
	return fmt.Sprintf(`"x5c":[%q]`, base64.StdEncoding.EncodeToString(certificate(k, "id", k, "id")))
}

// tokenBy signs a valid token. An empty id leaves out the kid.
func tokenBy(t *testing.T, k *Key, id string) string {
	t.Helper()
	if id == "" {
		return token(t, k, fmt.Sprintf(`{"alg":%q}`, k.Algorithm()), issuerClaim)
	}
	return token(t, k, fmt.Sprintf(`{"alg":%q,"kid":%q}`, k.Algorithm(), id), issuerClaim)
}

// expect checks the result of Verify. A nil want means that the token is accepted.
func expect(t *testing.T, v *Verifier, tok string, want error) {
	t.Helper()
	_, err := v.Verify(tok)
	if !errors.Is(err, want) || (errors.Is(err, parley.Unavailable) && errors.Is(err, parley.BadToken)) {
		t.Errorf("Verify returned %v, want %v", err, want)
	}
}

func writeKeyFile(t *testing.T, file, text string) string {
	t.Helper()
	if file == "" {
		file = filepath.Join(t.TempDir(), "keys")
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// logBuffer collects log output from several goroutines.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func startVerifier(t *testing.T, file string, o Options, transport http.RoundTripper) (*Verifier, *logBuffer) {
	t.Helper()
	log := new(logBuffer)
	o.Now, o.Logger = func() time.Time { return testNow }, slog.New(slog.NewTextHandler(log, nil))
	v, err := newVerifier(file, o, transport)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(v.Close)
	return v, log
}

// provider is a JWKS endpoint without sockets, for tests with a fake clock.
type provider struct {
	mu      sync.Mutex
	respond responder
	fetches int
}

type responder func(*http.Request) (*http.Response, error)

func respondWith(status int, body string) responder {
	return func(*http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, nil
	}
}

func serving(jwks ...string) responder { return respondWith(http.StatusOK, setOf(jwks...)) }

func (p *provider) set(r responder) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.respond = r
}

func (p *provider) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.fetches
}

func (p *provider) RoundTrip(r *http.Request) (*http.Response, error) {
	p.mu.Lock()
	p.fetches++
	respond := p.respond
	p.mu.Unlock()
	return respond(r)
}
