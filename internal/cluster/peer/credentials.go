package peer

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/text/textfile"
)

// The files of a credentials directory, named as in a Kubernetes TLS secret. Only Renew needs
// the CA's key.
const (
	caFile    = "ca.crt"
	caKeyFile = "ca.key"
	certFile  = "tls.crt"
	keyFile   = "tls.key"
)

// certificateName is verified instead of a host name, so that one certificate fits every machine.
const certificateName = "parley-cluster"

const (
	year           = 365 * 24 * time.Hour
	caLifetime     = 30 * year
	certLifetime   = 5 * year
	clockSkewMax   = 24 * time.Hour
	reloadInterval = time.Second
)

// Create writes a new certificate authority (CA) and a certificate signed by it to a
// directory. It never overwrites a file.
func Create(dir string) error {
	for _, name := range []string{caFile, caKeyFile, certFile, keyFile} {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return fmt.Errorf("cluster credentials: %s: %w", filepath.Join(dir, name), os.ErrExist)
		}
	}
	if err := durable.MakeDir(vfs.Default, dir); err != nil {
		return err
	}
	cert, key, err := issue(&x509.Certificate{
		Subject: pkix.Name{CommonName: "Parley cluster CA " + rand.Text()[:8]}, NotAfter: time.Now().Add(caLifetime),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}, nil)
	if err != nil {
		return err
	}
	if err := errors.Join(writeNew(filepath.Join(dir, caKeyFile), key), writeNew(filepath.Join(dir, caFile), cert)); err != nil {
		return err
	}
	return Renew(dir)
}

// Renew replaces the certificate and its key by new ones from the same CA. Old and new
// certificates accept each other, and running processes load the new files by themselves.
func Renew(dir string) error { return renew(dir, time.Now().Add(certLifetime)) }

func renew(dir string, expires time.Time) error {
	ca, err := textfile.KeyPair(filepath.Join(dir, caFile), filepath.Join(dir, caKeyFile))
	if err != nil {
		return fmt.Errorf("cluster credentials: load the CA from %s: %w", dir, err)
	}
	if expires.After(ca.Leaf.NotAfter) {
		expires = ca.Leaf.NotAfter
	}
	cert, key, err := issue(&x509.Certificate{
		Subject: pkix.Name{CommonName: certificateName}, DNSNames: []string{certificateName}, NotAfter: expires,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, &ca)
	if err != nil {
		return err
	}
	for name, content := range map[string][]byte{keyFile: key, certFile: cert} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.RemoveAll(path+".new"), writeNew(path+".new", content)); err != nil {
			return err
		}
		if err := os.Rename(path+".new", path); err != nil {
			return err
		}
	}
	return durable.SyncDir(vfs.Default, dir)
}

// issue returns a certificate and its new key as PEM. Without a CA it is self-signed.
func issue(template *x509.Certificate, ca *tls.Certificate) (cert, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	if ca == nil {
		ca = &tls.Certificate{Leaf: template, PrivateKey: private}
	}
	template.NotBefore = time.Now().Add(-clockSkewMax)
	cert, err = x509.CreateCertificate(rand.Reader, template, ca.Leaf, private.Public(), ca.PrivateKey)
	if err != nil {
		return nil, nil, err
	}
	key, err = x509.MarshalPKCS8PrivateKey(private)
	certPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
	return certPEM, keyPEM, err
}

func writeNew(path string, content []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close())
}

// Credentials authenticate both ends of a connection with TLS 1.3. Nil credentials mean plain
// TCP, which is allowed on loopback addresses only.
type Credentials struct {
	dir string

	mu     sync.Mutex // guards below
	config *tls.Config
	loaded time.Time
}

// Load reads and verifies the credentials in a directory. It returns nil for "".
func Load(dir string) (*Credentials, error) {
	if dir == "" {
		return nil, nil
	}
	config, err := loadConfig(dir)
	if err != nil {
		return nil, fmt.Errorf("cluster credentials in %s: %w", dir, err)
	}
	return &Credentials{dir: dir, config: config, loaded: time.Now()}, nil
}

func loadConfig(dir string) (*tls.Config, error) {
	pair, err := textfile.KeyPair(filepath.Join(dir, certFile), filepath.Join(dir, keyFile))
	if err != nil {
		return nil, err
	}
	roots, err := textfile.CertPool(filepath.Join(dir, caFile))
	if err != nil {
		return nil, err
	}
	chain := x509.NewCertPool()
	for _, der := range pair.Certificate[1:] {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		chain.AddCert(cert)
	}
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		options := x509.VerifyOptions{DNSName: certificateName, Roots: roots, Intermediates: chain, KeyUsages: []x509.ExtKeyUsage{usage}}
		if _, err := pair.Leaf.Verify(options); err != nil {
			return nil, fmt.Errorf("%w: %s: %w", ErrCertificate, certFile, err)
		}
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{pair}, ServerName: certificateName,
		RootCAs: roots, ClientCAs: roots, ClientAuth: tls.RequireAndVerifyClientCert,
		SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
		// ServerName applies to the dialing side only, and the CA may have signed other certificates.
		VerifyConnection: func(s tls.ConnectionState) error {
			if err := s.PeerCertificates[0].VerifyHostname(certificateName); err != nil {
				return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
			}
			return nil
		},
		// Present the certificate even to a server of another CA, so that it can log what is wrong.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil },
	}, nil
}

// current returns the configuration for a new connection. While the files are invalid, for
// example halfway through a renewal, the last valid ones stay in use.
func (c *Credentials) current() *tls.Config {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.loaded) >= reloadInterval {
		if config, err := loadConfig(c.dir); err == nil {
			c.config = config
		}
		c.loaded = time.Now()
	}
	return c.config
}

// Expires returns when the certificate in use does, or the zero time for nil credentials.
func (c *Credentials) Expires() time.Time {
	if c == nil {
		return time.Time{}
	}
	return c.current().Certificates[0].Leaf.NotAfter
}
