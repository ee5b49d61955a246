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
	"net/http"
	"strings"
	"time"

	"golang.org/x/net/idna"

	"github.com/parleychat/parley/internal/base/timing"
)

// LetsEncrypt is the directory URL of Let's Encrypt's production service.
const LetsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"

const (
	checkEvery     = time.Hour // a timer does not follow a clock that is set, or a machine that is suspended
	orderTimeout   = 5 * time.Minute
	requestTimeout = time.Minute

	shortLifetime = 10 * 24 * time.Hour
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
	Dir       string // in the data directory; holds the keys and certificates
	Logger    *slog.Logger

	unsaved []byte // a certificate that could not be written; authorities issue only a few in a week
	advice  advice
	retry   backoff
}

// Run renews the certificate whenever it is due, until ctx ends. Prepare must precede it, and the listeners must be open.
func (m *Manager) Run(ctx context.Context) {
	for {
		m.refreshAdvice(ctx)
		if m.untilOrder() <= 0 {
			m.attempt(ctx)
		}
		if ctx.Err() != nil {
			return
		}
		m.reportStatus()
		if !timing.Sleep(ctx, min(m.untilOrder(), time.Until(m.advice.next), checkEvery)) {
			return
		}
	}
}

func (m *Manager) untilOrder() time.Duration {
	return max(time.Until(m.due()), time.Until(m.retry.until))
}

// due returns when to renew the certificate, or zero if there is none for these settings. The authority can only bring that forward.
func (m *Manager) due() time.Time {
	leaf, current, err := m.stored()
	if err != nil || !current {
		return time.Time{}
	}
	lifetime := leaf.NotAfter.Sub(leaf.NotBefore)
	due := leaf.NotAfter.Add(-lifetime / 3)
	if lifetime < shortLifetime {
		due = leaf.NotAfter.Add(-lifetime / 2)
	}
	if m.advice.HasWindow() && m.advice.SelectedTime.Before(due) {
		return m.advice.SelectedTime
	}
	return due
}

// attempt renews the certificate, and sets the earliest time of the next order.
func (m *Manager) attempt(ctx context.Context) {
	var asked retryAfter
	lifetime, err := m.renew(ctx, &asked)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		pause := m.retry.fail(m.valid(), asked.pause)
		m.Logger.Error("cannot get a TLS certificate; the previous one, if any, stays in use",
			"domain", m.Domain, "retry_in", pause, "err", err)
		return
	}
	m.advice = advice{}
	m.refreshAdvice(ctx)
	pause := time.Hour
	if time.Until(m.due()) <= 0 { // by a clock that is far ahead, every new certificate is due at once
		pause = 48 * time.Hour
	}
	m.retry = backoff{until: time.Now().Add(min(lifetime/3, pause))}
}

func (m *Manager) renew(ctx context.Context, transport http.RoundTripper) (lifetime time.Duration, err error) {
	if m.unsaved == nil {
		ctx, cancel := context.WithTimeout(ctx, orderTimeout)
		defer cancel()
		m.Logger.Info("requesting a TLS certificate", "domain", m.Domain, "from", m.Directory)
		m.unsaved, err = m.order(ctx, transport)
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
