package hook

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/wordlist"
	"github.com/parleychat/parley/internal/events/webhook"
)

const (
	callsMax    = 256      // requests to the endpoint at once
	responseMax = 64 << 10 // bytes
	reasonMax   = 512      // bytes

	logEvery = 10 * time.Second
)

// Options describe an endpoint. A URL needs Signer and Timeout. Without one, only Words are checked.
type Options struct {
	URL      string
	Signer   webhook.Signer
	Timeout  time.Duration // from the arrival of a message to the end of the response
	FailOpen bool          // store a message when the endpoint fails
	AllText  bool          // also ask about each Action
	LiveText bool          // see Gate.ShowsUnchecked
	Logger   *slog.Logger

	Words       *wordlist.File // may be nil
	ReportWords bool           // store and report a message with one of Words, instead of rejecting it
}

// Endpoint is the operator's HTTP endpoint.
type Endpoint struct {
	opts   Options
	client *http.Client
	calls  chan struct{} // holds a value for each call in flight

	allowed, rejected, failed, overloaded atomic.Uint64

	failing atomic.Bool // see Stats.Failing

	logged atomic.Int64 // when a failure was last logged, in Unix nanoseconds
}

// NewEndpoint returns an endpoint. It opens no connection yet.
func NewEndpoint(o Options) *Endpoint {
	return &Endpoint{opts: o, client: webhook.NewClient(o.Timeout, callsMax), calls: make(chan struct{}, callsMax)}
}

// Close closes the idle connections.
func (e *Endpoint) Close() { e.client.CloseIdleConnections() }

var (
	errBusy        = fmt.Errorf("%w: the moderation hook is busy; retry later", parley.Overloaded)
	errUnavailable = fmt.Errorf("%w: the moderation hook did not answer; retry later", parley.Unavailable)
	errLongRequest = fmt.Errorf("%w: the message is too large for the moderation hook", parley.TooLarge)

	errLongResponse = fmt.Errorf("the response is longer than %d bytes", responseMax)
	errBadRequest   = errors.New("the endpoint refused the request")
)

// ask returns nil if a message may be stored, and otherwise the refusal for its sender.
//
// Nothing that a sender can bring about may fail open: a full queue, a deadline that was used up
// by waiting, a 4xx status, a long response that quotes the message, or a cancelled request.
func (e *Endpoint) ask(ctx context.Context, arrived time.Time, id string, body []byte) error {
	deadline := arrived.Add(e.opts.Timeout)
	call, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	patience := e.opts.Timeout / 10
	if call.Err() != nil || !e.acquire(arrived.Add(patience)) {
		e.overloaded.Add(1)
		return errBusy
	}
	late := time.Since(arrived) > patience
	refusal, err := e.post(call, id, body)
	<-e.calls
	if ctx.Err() == nil {
		e.failing.Store(err != nil)
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(refusal, parley.Overloaded), err != nil && late && !time.Now().Before(deadline):
		e.overloaded.Add(1)
		return errBusy
	case refusal != nil:
		e.rejected.Add(1)
		return refusal
	case err == nil:
		e.allowed.Add(1)
		return nil
	}
	open := e.opts.FailOpen && !errors.Is(err, errLongResponse) && !errors.Is(err, errBadRequest)
	e.fail(err, open)
	if open {
		return nil
	}
	return errUnavailable
}

// acquire takes a place among the calls in flight. It waits only briefly: if calls started with
// little time left, a hanging endpoint would keep all of them from failing open.
func (e *Endpoint) acquire(until time.Time) bool {
	select {
	case e.calls <- struct{}{}:
		return true
	default:
	}
	select {
	case e.calls <- struct{}{}:
		return true
	case <-time.After(time.Until(until)):
		return false
	}
}

// post makes one call. The refusal is the endpoint's answer, and err says that it gave none.
func (e *Endpoint) post(ctx context.Context, id string, body []byte) (refusal, err error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, e.opts.URL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	q.Header.Set("Content-Type", "application/json")
	q.Header.Set("User-Agent", "Parley")
	q.Header["Idempotency-Key"] = nil // not sent; lets net/http retry if the endpoint just closed an idle connection
	if err := e.opts.Signer.Sign(q.Header, id, time.Now(), body); err != nil {
		return nil, err
	}
	r, err := e.client.Do(q)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(r.Body, responseMax+1))
	return outcome(r.StatusCode, text, err)
}

// outcome interprets a response for post. Its errors do not quote the body, which may quote a message.
func outcome(status int, text []byte, unread error) (refusal, err error) {
	v, class := parseVerdict(text), status/100
	switch {
	case status == http.StatusTooManyRequests:
		return errBusy, nil
	case status == http.StatusRequestEntityTooLarge:
		return errLongRequest, nil
	case class == 2 && len(text) > responseMax:
		return nil, errLongResponse
	case v.denied && (class == 2 || (class == 4 && status != http.StatusUnauthorized && status != http.StatusRequestTimeout)):
		return v.refusal(), nil
	case v.denied, class == 4:
		return nil, fmt.Errorf("%w with status %d", errBadRequest, status)
	case class != 2:
		return nil, fmt.Errorf("the endpoint returned status %d", status)
	case unread != nil:
		return nil, unread
	case !v.allowed:
		return nil, errors.New(`the response is not a JSON object with "allow": true or "allow": false`)
	}
	return nil, nil
}

// fail counts a failure, and logs at most one every logEvery.
func (e *Endpoint) fail(err error, open bool) {
	failures := e.failed.Add(1)
	if e.mayLog() {
		e.opts.Logger.Warn("moderation hook failed", "err", webhook.WithoutURL(err), "allowed_unchecked", open, "failures", failures)
	}
}

func (e *Endpoint) mayLog() bool {
	now, last := time.Now().UnixNano(), e.logged.Load()
	return now-last >= int64(logEvery) && e.logged.CompareAndSwap(last, now)
}
