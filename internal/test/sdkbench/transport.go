package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/parleychat/parley/internal/test/server"
)

// transport is how clients reach the servers. The zero value has no TLS.
type transport struct {
	credentials string // a directory
	config      *tls.Config
}

// newTLS creates a cluster's credentials, whose certificate also serves the clients.
func newTLS(ctx context.Context, program, dir string) (transport, error) {
	if out, err := exec.CommandContext(ctx, program, "cluster", "credentials", dir).CombinedOutput(); err != nil {
		return transport{}, fmt.Errorf("create credentials: %w: %s", err, out)
	}
	authority, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "parley-cluster"}
	config.RootCAs.AppendCertsFromPEM(authority)
	return transport{dir, config}, err
}

func (t transport) flags(nodes int) []string {
	if t.config == nil {
		return nil
	}
	flags := []string{"--tls-cert", filepath.Join(t.credentials, "tls.crt"), "--tls-key", filepath.Join(t.credentials, "tls.key")}
	if nodes > 1 {
		flags = append(flags, "--cluster-credentials", t.credentials)
	}
	return flags
}

// url returns a server's base URL. The scheme is "http" or "ws".
func (t transport) url(scheme string, s *server.Process) string {
	if t.config != nil {
		scheme += "s"
	}
	return scheme + "://" + s.Address
}

func (t transport) web(keepAlive bool) *http.Client {
	return &http.Client{Timeout: patience, Transport: &http.Transport{TLSClientConfig: t.config, DisableKeepAlives: !keepAlive}}
}

func (t transport) token(ctx context.Context, s *server.Process, user string) (string, error) {
	var reply struct{ Token string }
	err := server.Request(ctx, t.web(false), http.MethodPost, t.url("http", s)+"/v1/dev/token", "", fmt.Sprintf(`{"user":%q}`, user), &reply)
	return reply.Token, err
}
