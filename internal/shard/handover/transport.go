package handover

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

const (
	// keptMax limits the bytes of all bodies that a Transport keeps. Further requests are sent only once.
	keptMax = 64 << 20
	// repeatAfter separates two attempts.
	repeatAfter = 50 * time.Millisecond
	// pollAttempts limits the attempts of a request for FeedPath.
	pollAttempts = 3
)

// FeedPath is the route whose requests wait for events. A leader cannot wait for them, but they
// only read, so one that fails is sent a second time. It is sent a third time if a leader has failed that too, because
// a rolling restart can change the leader twice within one wait.
const FeedPath = "/v1/admin/events"

var errRefused = errors.New("the shard's leader is changing")

// Transport repeats the requests that a leader has refused without executing them.
type Transport struct {
	Next http.RoundTripper
	// Hold is how long a request is repeated after its first refusal.
	Hold time.Duration
	// Stream passes bodies on as they arrive. Only requests without one are then repeated.
	Stream bool

	kept atomic.Int64
}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body == nil || r.Body == http.NoBody {
		if r.URL.Path == FeedPath {
			return t.poll(r)
		}
		return t.repeat(r, nil)
	}
	size := r.ContentLength
	if size <= 0 { // unknown
		size = bodyMax
	}
	if t.Stream || size > bodyMax {
		return t.once(r)
	}
	defer t.kept.Add(-size)
	if t.kept.Add(size) > keptMax {
		return t.once(r)
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, bodyMax+1))
	if err == nil && len(body) > bodyMax { // the leader names the limit
		long := *r
		long.Body = struct {
			io.Reader
			io.Closer
		}{io.MultiReader(bytes.NewReader(body), r.Body), r.Body}
		return t.once(&long)
	}
	if err := errors.Join(err, r.Body.Close()); err != nil {
		return nil, err
	}
	return t.repeat(r, body)
}

// repeat does not set Request.GetBody. With it, net/http would resend any request with an Idempotency-Key
// after a broken connection, also to the routes that ignore that header.
func (t *Transport) repeat(r *http.Request, body []byte) (*http.Response, error) {
	var refused time.Time
	for {
		attempt := *r
		if body != nil {
			attempt.Body = io.NopCloser(bytes.NewReader(body))
		}
		response, err := t.once(&attempt)
		if !errors.Is(err, errRefused) {
			return response, err
		}
		if refused.IsZero() {
			refused = time.Now()
		} else if time.Since(refused) >= t.Hold {
			return nil, err
		}
		select {
		case <-time.After(repeatAfter):
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}
}

func (t *Transport) once(r *http.Request) (*http.Response, error) {
	response, err := t.Next.RoundTrip(r)
	if err != nil || response.Header.Get(refusedHeader) == "" {
		return response, err
	}
	_, _ = io.CopyN(io.Discard, response.Body, 1<<10) // so that the connection is reused
	return nil, errors.Join(errRefused, response.Body.Close())
}

// poll sends a request for FeedPath.
func (t *Transport) poll(r *http.Request) (*http.Response, error) {
	for attempt := 1; ; attempt++ {
		response, err := t.repeat(r, nil)
		switch {
		case err != nil && attempt == 1:
		case err == nil && response.StatusCode == http.StatusServiceUnavailable && attempt < pollAttempts:
			_ = response.Body.Close() // the next response replaces it
		default:
			return response, err
		}
	}
}
