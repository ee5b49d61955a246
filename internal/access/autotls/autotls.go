// Package autotls keeps a file with a valid TLS certificate for a domain, by ACME.
//
// It opens no port. The listeners, which may be in other processes, reload the certificate's file, and answer
// the TLS-ALPN-01 challenge from a file beside it. See docs/internals/decisions/0093-automatic-https.md.
package autotls

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"time"

	"golang.org/x/net/idna"
)

// LetsEncrypt is the directory URL of Let's Encrypt's production service.
const LetsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"

const (
	// The pause after a failure doubles, because authorities allow only a few failed validations in an hour.
	retryMin = time.Minute
	retryMax = time.Hour

	checkEvery   = time.Hour // a timer does not follow a clock that is set, or a machine that is suspended
	orderTimeout = 5 * time.Minute
)

// ParseDomain returns a domain name in the form that certificates have.
func ParseDomain(text string) (string, error) {
	profile := idna.New(idna.MapForLookup(), idna.VerifyDNSLength(true))
	name, err := profile.ToASCII(strings.TrimSuffix(strings.TrimSpace(text), "."))
	if err != nil || !strings.Contains(name, ".") || net.ParseIP(name) != nil {
		return "", errors.New("expected one domain name such as chat.example.com, without a scheme, port or wildcard")
	}
	return name, nil
}

// Manager gets and renews one certificate.
type Manager struct {
	Domain    string // from ParseDomain
	Directory string // the authority's ACME directory URL
	Dir       string // holds the keys and certificates
	Logger    *slog.Logger

	unsaved []byte // a certificate that could not be written; authorities issue only a few in a week
}

// Run renews the certificate whenever it is due, until ctx ends. Prepare must precede it, and the listeners must be open.
func (m *Manager) Run(ctx context.Context) {
	retry := retryMin
	for {
		wait := min(time.Until(m.due()), checkEvery)
		if wait <= 0 {
			lifetime, err := m.renew(ctx)
			switch {
			case ctx.Err() != nil:
				return
			case err != nil:
				m.Logger.Error("cannot get a TLS certificate; the previous one, if any, stays in use",
					"domain", m.Domain, "retry_in", retry, "err", err)
				wait, retry = retry, min(2*retry, retryMax)
			default:
				// By a clock that is far ahead, the new certificate is due at once.
				wait, retry = min(lifetime/3, 48*time.Hour), retryMin
			}
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
	}
}

// due returns when two thirds of the certificate's lifetime have passed, or zero if there is none for these settings.
func (m *Manager) due() time.Time {
	leaf, current, err := m.stored()
	if err != nil || !current {
		return time.Time{}
	}
	return leaf.NotAfter.Add(-leaf.NotAfter.Sub(leaf.NotBefore) / 3)
}

func (m *Manager) renew(ctx context.Context) (lifetime time.Duration, err error) {
	if m.unsaved == nil {
		ctx, cancel := context.WithTimeout(ctx, orderTimeout)
		defer cancel()
		m.Logger.Info("requesting a TLS certificate", "domain", m.Domain, "from", m.Directory)
		m.unsaved, err = m.order(ctx)
		if err != nil {
			return 0, m.explain(err)
		}
	}
	if err := replaceFile(m.File(), m.unsaved); err != nil {
		return 0, fmt.Errorf("save the certificate: %w", err)
	}
	m.unsaved = nil
	leaf, _, err := m.stored()
	if err != nil {
		return 0, err
	}
	m.Logger.Info("got a TLS certificate", "url", "https://"+m.Domain, "expires", leaf.NotAfter)
	return leaf.NotAfter.Sub(leaf.NotBefore), nil
}
