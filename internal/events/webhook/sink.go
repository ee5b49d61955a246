package webhook

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/events"
)

// The media types of the batched and the structured content mode of CloudEvents.
const (
	batchType      = "application/cloudevents-batch+json; charset=utf-8"
	structuredType = "application/cloudevents+json; charset=utf-8"
)

// The status is the whole answer. The response body is read only so that the connection can be
// used again, and no further than this.
const (
	drainMax     = 64 << 10
	drainTimeout = time.Second
)

// sink posts each batch to one URL.
type sink struct {
	url        string
	structured bool // each event is a request
	signer     Signer
	client     *http.Client

	hubs sync.Map // of the contexts that have published and not ended
}

// Publish implements events.Sink.
func (s *sink) Publish(ctx context.Context, b *events.Batch) error {
	if _, known := s.hubs.LoadOrStore(ctx, true); !known {
		context.AfterFunc(ctx, func() { // it ends with its hub
			s.hubs.Delete(ctx)
			s.client.CloseIdleConnections()
		})
	}
	if !s.structured {
		return s.post(ctx, b.ID, batchType, jsonArray(b.Events))
	}
	for i := range b.Events { // one command can have two
		if err := s.post(ctx, string(b.Events[i].ID), structuredType, bytes.Clone(b.Events[i].JSON)); err != nil {
			return err
		}
	}
	return nil
}

// post keeps the body, because the transport may read it after Do returns.
func (s *sink) post(ctx context.Context, id, contentType string, body []byte) error {
	attempt, cancel := context.WithCancel(ctx)
	defer cancel()
	request, err := http.NewRequestWithContext(attempt, http.MethodPost, s.url, bytes.NewReader(body))
	if err != nil {
		return WithoutURL(err)
	}
	request.Header.Set("Content-Type", contentType)
	request.Header.Set("User-Agent", "Parley")
	if err := s.signer.Sign(request.Header, id, time.Now(), body); err != nil {
		return err
	}
	response, err := s.client.Do(request)
	if os.IsTimeout(err) {
		return fmt.Errorf("no response within %v", s.client.Timeout)
	} else if err != nil {
		return WithoutURL(err)
	}
	defer time.AfterFunc(drainTimeout, cancel).Stop()
	_, _ = io.CopyN(io.Discard, response.Body, drainMax)
	_ = response.Body.Close()
	return outcome(response, time.Now())
}

func jsonArray(list []events.Event) []byte {
	size := 2
	for i := range list {
		size += len(list[i].JSON) + 1
	}
	body := append(make([]byte, 0, size), '[')
	for i := range list {
		if i > 0 {
			body = append(body, ',')
		}
		body = append(body, list[i].JSON...)
	}
	return append(body, ']')
}

// outcome returns nil for a success. Its errors hold no text from the endpoint.
func outcome(r *http.Response, now time.Time) error {
	if r.StatusCode/100 == 2 {
		return nil
	}
	err := errors.New(strings.TrimSpace(fmt.Sprintf("the endpoint returned %d %s", r.StatusCode, http.StatusText(r.StatusCode))))
	switch {
	case r.StatusCode == http.StatusGone:
		return fmt.Errorf("%w: %w", events.ErrGone, err)
	case r.StatusCode == http.StatusRequestEntityTooLarge:
		err = fmt.Errorf("%w: %w", events.ErrTooLarge, err)
	case r.StatusCode/100 == 3:
		err = fmt.Errorf("%w; redirects are not followed, so configure the final URL", err)
	}
	if after := retryAfter(r.Header.Get("Retry-After"), now); after > 0 {
		return &events.RetryAfterError{Err: err, After: after}
	}
	return err
}

// retryAfter reads seconds or an HTTP date. It returns 0 for anything else.
func retryAfter(header string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(header); err == nil {
		return at.Sub(now)
	}
	return 0
}
