package gateway

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/base/text/textfile"
)

// certificates are those of a pair of files. Whoever asks for one looks whether
// they have changed, so that nothing runs besides.
type certificates struct {
	certFile, keyFile string
	logger            *slog.Logger

	mu      sync.Mutex // guards below
	current *tls.Certificate
	looked  time.Time
	read    [sha256.Size]byte // of what stood in the files then
	errors  uint64
}

// lookEach is how long new files may be overlooked.
const lookEach = 10 * time.Second

func openCertificates(certFile, keyFile string, logger *slog.Logger) (*certificates, error) {
	c := &certificates{certFile: certFile, keyFile: keyFile, logger: logger}
	if err := c.load(); err != nil {
		return nil, err
	}
	return c, nil
}

// aeadSuites are Go's default suites for TLS 1.2 without those in CBC mode. TLS 1.3 has no others.
var aeadSuites = []uint16{
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
}

// config offers HTTP/1.1 alone: a WebSocket needs it, and the page is small.
func (c *certificates) config() *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		CipherSuites:       aeadSuites,
		NextProtos:         []string{"http/1.1"},
		GetCertificate:     func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.get(), nil },
		GetConfigForClient: c.challenge,
		// Records that fit a packet help a page that is shown while it loads, and
		// cost a message of ours a record for each 1.3 KiB.
		DynamicRecordSizingDisabled: true,
	}
}

// challenge answers a certificate authority's TLS-ALPN-01 challenge (RFC 8737). It returns nil for other clients.
// After the handshake, net/http closes a connection with this protocol.
func (c *certificates) challenge(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if len(hello.SupportedProtos) != 1 || hello.SupportedProtos[0] != "acme-tls/1" {
		return nil, nil
	}
	file := c.certFile + ".challenge"
	answer, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		return nil, fmt.Errorf("no ACME challenge is pending: %w", err)
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS12, CipherSuites: aeadSuites, NextProtos: hello.SupportedProtos, Certificates: []tls.Certificate{answer},
	}, nil
}

// get is the newest certificate that could be used.
func (c *certificates) get() *tls.Certificate {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lookLocked()
	return c.current
}

func (c *certificates) lookLocked() {
	interval := lookEach
	if time.Now().After(c.current.Leaf.NotAfter) {
		interval = time.Second // no client can connect meanwhile
	}
	if time.Since(c.looked) < interval {
		return
	}
	if err := c.load(); err != nil {
		c.errors++
		c.logger.Error("cannot reload the TLS certificate; keeping the previous one", "err", err)
	}
}

// load reads the files. Those that can not be used are an error once: until they
// change again.
func (c *certificates) load() error {
	c.looked = time.Now()
	cert, err := textfile.ReadBytes(c.certFile)
	if err != nil {
		return fmt.Errorf("gateway: TLS certificate: %w", err)
	}
	key, err := textfile.ReadBytes(c.keyFile)
	if err != nil {
		return fmt.Errorf("gateway: TLS private key: %w", err)
	}
	sum := sha256.Sum256(slices.Concat(cert, []byte{0}, key))
	if sum == c.read {
		return nil
	}
	c.read = sum
	pair, err := textfile.KeyPair(c.certFile, c.keyFile)
	if err != nil {
		return fmt.Errorf("gateway: load TLS certificate %s with key %s: %w", c.certFile, c.keyFile, err)
	}
	c.current = &pair
	return nil
}

func (c *certificates) stats() (errors uint64, expires time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lookLocked() // a mistake shows before the next client comes
	return c.errors, c.current.Leaf.NotAfter
}
