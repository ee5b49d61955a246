package bench

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/parleychat/parley/bench/benchtls"
)

// certify gives the server a self-signed P-256 or RSA-2048 certificate, and returns the flags that use it.
func (s *Server) certify(kind string) ([]string, error) {
	key, err := newCertificateKey(kind)
	if err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	template := &x509.Certificate{
		IPAddresses: []net.IP{{127, 0, 0, 1}}, DNSNames: []string{benchtls.ServerName},
		NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(1, 0, 0),
	}
	public, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(s.data, 0o700); err != nil {
		return nil, err
	}
	s.certificate = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: public})
	both := append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), s.certificate...)
	file := filepath.Join(s.data, ".bench-tls.pem")
	return []string{"--tls-cert", file, "--tls-key", file}, os.WriteFile(file, both, 0o600)
}

func newCertificateKey(kind string) (crypto.Signer, error) {
	if kind == keyRSA {
		return rsa.GenerateKey(rand.Reader, 2048)
	}
	return ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
}

// public returns the URL of a path on the public port. The scheme is "http" or "ws".
func (s *Server) public(scheme, path string) string {
	if s.certificate != nil {
		scheme += "s"
	}
	return scheme + "://" + s.address + path
}

// do sends a request to the public port.
func (s *Server) do(r *http.Request) (*http.Response, error) {
	return (&http.Transport{DisableKeepAlives: true, TLSClientConfig: benchtls.Trust(s.certificate)}).RoundTrip(r)
}
