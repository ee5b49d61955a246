package autotls

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/base/durable"
)

// File returns the path of the PEM file with the private key and the certificate chain. One rename replaces both.
func (m *Manager) File() string { return filepath.Join(m.Dir, "certificate.pem") }

// heading is the first line of the file. It tells whether the settings have changed since.
func (m *Manager) heading() []byte { return fmt.Appendf(nil, "# %s from %s\n", m.Domain, m.Directory) }

// stored returns the file's certificate, and whether it was issued for the present settings.
func (m *Manager) stored() (leaf *x509.Certificate, current bool, err error) {
	file, err := os.ReadFile(m.File())
	if err != nil {
		return nil, false, err
	}
	pair, err := tls.X509KeyPair(file, file)
	return pair.Leaf, bytes.HasPrefix(file, m.heading()), err
}

// valid returns the stored certificate, or nil if it has expired or was issued for other settings.
func (m *Manager) valid() *x509.Certificate {
	leaf, current, err := m.stored()
	if err != nil || !current || time.Now().After(leaf.NotAfter) {
		return nil
	}
	return leaf
}

// Prepare makes sure that listeners can load the file. Without a certificate it writes a self-signed one that has
// expired, so that health checks work and the alert on expiry fires.
func (m *Manager) Prepare() error {
	defer m.reportStatus()
	_, _, err := m.stored()
	_, unreadable := errors.AsType[*fs.PathError](err)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err == nil, unreadable:
		return err
	default:
		m.Logger.Warn("replacing a damaged TLS certificate", "file", m.File(), "err", err)
	}
	if err := os.MkdirAll(m.Dir, 0o700); err != nil {
		return err
	}
	key, keyPEM, err := newKey()
	if err != nil {
		return err
	}
	expired := time.Now().Add(-time.Second)
	template := &x509.Certificate{
		Subject:  pkix.Name{CommonName: "Parley has no certificate yet; see its log"},
		DNSNames: []string{m.Domain}, NotBefore: expired.Add(-time.Hour), NotAfter: expired,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	return replaceFile(m.File(), withCertificate(keyPEM, der))
}

// accountKey reads the key of the ACME account. A missing or damaged one is replaced, which makes a new account.
func (m *Manager) accountKey() (*ecdsa.PrivateKey, error) {
	path := filepath.Join(m.Dir, "account.key")
	file, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if block, _ := pem.Decode(file); block != nil {
		if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
			return key, nil
		}
	}
	key, keyPEM, err := newKey()
	if err != nil {
		return nil, err
	}
	return key, replaceFile(path, keyPEM)
}

func newKey() (key *ecdsa.PrivateKey, keyPEM []byte, err error) {
	key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalECPrivateKey(key)
	return key, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), err
}

func withCertificate(keyPEM, der []byte) []byte {
	return slices.Concat(keyPEM, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// replaceFile writes a private file. After a power cut it has its old or its new contents.
func replaceFile(path string, contents []byte) error {
	return durable.ReplacePrivate(path, ".tmp", durable.Bytes(contents))
}
