package autotls

import (
	"context"
	"errors"
	"time"

	"github.com/mholt/acmez/v3/acme"
)

const (
	adviceEvery    = 6 * time.Hour // unless the authority sends Retry-After
	adviceEveryMin = time.Minute
	adviceEveryMax = 12 * time.Hour

	adviceFailuresMax = 3
)

// advice is the authority's renewal information (ARI, RFC 9773) for the stored certificate.
type advice struct {
	acme.RenewalInfo
	next     time.Time // of the next request
	failures int       // in a row
}

// refreshAdvice asks the authority when to renew, if it is time to ask. After a failure, the last answer holds.
func (m *Manager) refreshAdvice(ctx context.Context) {
	a := &m.advice
	if time.Now().Before(a.next) {
		return
	}
	a.next = time.Now().Add(adviceEvery)
	leaf := m.valid()
	if leaf == nil {
		return
	}
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	info, err := m.client(nil).GetRenewalInfo(limited, leaf)
	if ctx.Err() != nil {
		return
	}
	if err != nil && !errors.Is(err, acme.ErrUnsupported) {
		a.failures++
		m.Logger.Warn("cannot ask the certificate authority when to renew the TLS certificate", "from", m.Directory, "err", err)
		return
	}
	a.failures = 0
	if info.RetryAfter != nil {
		a.next = time.Now().Add(min(max(time.Until(*info.RetryAfter), adviceEveryMin), adviceEveryMax))
	}
	if info.SameWindow(a.RenewalInfo) { // a new random time with every answer would favour the start of the window
		return
	}
	a.RenewalInfo = info
	if info.ExplanationURL != "" {
		m.Logger.Info("the certificate authority has set a renewal time", "at", info.SelectedTime, "explanation", info.ExplanationURL)
	}
}
