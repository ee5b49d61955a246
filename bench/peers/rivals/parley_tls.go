package rivals

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
)

var parleyClusterTLS = Rival{
	Name: "parley-3-tls", Program: "parley",
	Settings: "as parley-3, with TLS 1.3 for clients and mutual TLS between the nodes",
	Promise:  Synced,
	cluster:  true,
	open:     func(p place) server { return &parleyServer{place: p, nodes: nodes{size: 3}, secure: true} },
}

// setUpTLS creates the credentials of a secure cluster once, and returns its flags.
// The nodes' certificate also serves the clients.
func (s *parleyServer) setUpTLS(ctx context.Context) ([]string, error) {
	if !s.secure {
		return nil, nil
	}
	dir := filepath.Join(s.dir, "credentials")
	if s.tls == nil {
		if out, err := exec.CommandContext(ctx, s.program, "cluster", "credentials", dir).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("create credentials: %w: %s", err, out)
		}
		ca, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
		if err != nil {
			return nil, err
		}
		s.tls = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "parley-cluster", MinVersion: tls.VersionTLS13}
		s.tls.RootCAs.AppendCertsFromPEM(ca)
	}
	return []string{"--cluster-credentials", dir, "--tls-cert", filepath.Join(dir, "tls.crt"), "--tls-key", filepath.Join(dir, "tls.key")}, nil
}

// url returns the address of a path on a user's node. The scheme is "http" or "ws".
func (s *parleyServer) url(scheme string, user int, path string) string {
	if s.secure {
		scheme += "s"
	}
	return scheme + "://" + s.address(user) + path
}

func (s *parleyServer) do(q *http.Request) (*http.Response, error) {
	return (&http.Transport{TLSClientConfig: s.tls, DisableKeepAlives: true}).RoundTrip(q)
}
