package node

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/wire"
)

// An ECDSA signature (r, s) has the equally valid twin (r, -s).
func TestRevokedES256TokenCannotBeRespelled(t *testing.T) {
	t.Parallel()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "key.pem")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
	n := start(t, t.TempDir(), func(c *Config) { c.Dev, c.Keys = false, file })
	var tokens [2]string
	for i := range tokens {
		tokens[i], err = n.verifier.Sign(auth.Claims{Subject: "ann", Expires: time.Now().Add(time.Hour)})
		if err != nil {
			t.Fatal(err)
		}
	}
	lost := onDevice(t, n, tokens[0], phone)
	if m := signIn(t, n, tokens[1]).ask(&wire.Request{RevokeDevice: &wire.RevokeDevice{Device: lost.conn.Welcome().Device}}); m.Done == nil {
		t.Fatal(m)
	}

	cut := len(tokens[0]) - base64.RawURLEncoding.EncodedLen(64)
	signature, err := base64.RawURLEncoding.DecodeString(tokens[0][cut:])
	if err != nil {
		t.Fatal(err)
	}
	s := new(big.Int).SetBytes(signature[32:])
	s.Sub(key.Params().N, s).FillBytes(signature[32:])
	twin := tokens[0][:cut] + base64.RawURLEncoding.EncodeToString(signature)
	for _, path := range []string{"/ws", "/v1/devices"} {
		if got, want := statusWithToken(t, n, path, twin), statusWithToken(t, n, path, tokens[0]); got != want || got < http.StatusBadRequest {
			t.Errorf("%s: status is %d for the twin and %d for the revoked token", path, got, want)
		}
	}
}
