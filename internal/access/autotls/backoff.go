package autotls

import (
	"crypto/x509"
	"net/http"
	"strconv"
	"time"
)

const (
	// The pause after a failure doubles, because authorities suspend a name after too many failed validations.
	retryMin = time.Minute
	retryMax = 24 * time.Hour

	retryAfterMax = 7 * 24 * time.Hour
	lastingPause  = 4 * retryMin // follows the third failure
)

// backoff spaces orders.
type backoff struct {
	until   time.Time // no order starts before it
	step    time.Duration
	lasting bool // the failure is not a brief one
}

// fail starts a pause of at least asked, and returns it. Valid is the certificate in use, or nil.
func (b *backoff) fail(valid *x509.Certificate, asked time.Duration) time.Duration {
	b.step = min(max(2*b.step, retryMin), retryMax)
	pause := b.step
	if valid != nil { // do not sleep through the last hours
		pause = min(pause, max(time.Until(valid.NotAfter)/2, time.Hour))
	}
	pause = max(pause, asked)
	b.until, b.lasting = time.Now().Add(pause), b.lasting || pause >= lastingPause
	return pause
}

// retryAfter is a transport that keeps the longest Retry-After of an order's refused requests, which the errors of acmez lack.
type retryAfter struct{ pause time.Duration }

// RoundTrip implements http.RoundTripper.
func (a *retryAfter) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := http.DefaultTransport.RoundTrip(r)
	if err != nil || response.StatusCode < http.StatusBadRequest {
		return response, err
	}
	header := response.Header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(header, 10, 64); err == nil {
		a.pause = max(a.pause, time.Duration(min(seconds, uint64(retryAfterMax/time.Second)))*time.Second)
	} else if date, err := http.ParseTime(header); err == nil {
		a.pause = max(a.pause, min(time.Until(date), retryAfterMax))
	}
	return response, nil
}
