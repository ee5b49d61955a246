package admin

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	mathrand "math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Object is an application's JSON object: a card or metadata. The numbers that it receives are of the type json.Number.
type Object = map[string]any

// Client calls the admin API. It is safe for concurrent use. Set its fields before the first call.
type Client struct {
	HTTP     *http.Client  // the default is http.DefaultClient; redirects are never followed
	Attempts int           // how often an idempotent request is sent at most; the default is 6
	Timeout  time.Duration // for each attempt, to which a feed's Wait is added; the default is 30 seconds
	Deadline time.Duration // for a request with all its attempts; the default is 10 seconds for each, and at least twice Timeout

	url, key string
	tenant   string // empty unless the client is from ForTenant
}

// New returns a client for a server's address, such as https://chat.example.com, and an API key.
func New(address, key string) *Client {
	return &Client{url: strings.TrimRight(address, "/"), key: strings.TrimSpace(key)}
}

// URL returns the server's address. A ticket's URL is relative to it.
func (c *Client) URL() string { return c.url }

const (
	longestWait           = time.Minute
	slowestBytesPerSecond = 16 << 10
)

func fetch[T any](ctx context.Context, c *Client, q call) (result T, err error) {
	err = c.do(ctx, q, func(body []byte) *Error {
		result = *new(T) // decoding would keep the fields of an earlier attempt
		return decodeResult(body, &result)
	})
	return result, err
}

// do sends a request, and repeats it if it is idempotent. Without read, it expects no content.
func (c *Client) do(ctx context.Context, q call, read func([]byte) *Error) error {
	if q.repeat == repeatKeyed && q.key == "" {
		q.key = rand.Text()
	}
	request, body, err := q.encode(c.url, c.key)
	if err != nil {
		return wrap("bad_request", err)
	}
	if c.tenant != "" && q.file == nil {
		request.Header.Set("Parley-Tenant", c.tenant)
	}
	attempts, timeout, extra := cmp.Or(c.Attempts, 6), cmp.Or(c.Timeout, 30*time.Second), q.extraTime(body)
	perAttempts := time.Duration(min(attempts, math.MaxInt16)) * 10 * time.Second // limited, so that it cannot overflow
	end := time.Now().Add(cmp.Or(c.Deadline, max(perAttempts, 2*timeout))).Add(extra)
	for attempt := 1; ; attempt++ {
		status, content, failure := c.send(ctx, request, body, min(timeout+extra, time.Until(end)))
		switch {
		case failure != nil:
		case read != nil:
			failure = read(content)
		case q.file == nil && status != http.StatusNoContent:
			failure = decodeResult(content, new(Object))
		}
		if failure == nil {
			return nil
		}
		failure.IdempotencyKey = q.key
		if c.Deadline == 0 { // the default leaves time for the pauses that the server asks for
			end = end.Add(failure.RetryAfter)
		}
		backoff := time.Second / 8 << min(attempt, 5)
		pause := max(failure.RetryAfter, backoff+mathrand.N(backoff))
		if !q.idempotent() || !failure.Temporary() || attempt >= attempts || pause > min(longestWait, time.Until(end)) {
			return failure
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			failure.cause = errors.Join(failure.cause, ctx.Err())
			return failure
		}
	}
}

func (c *Client) send(
	ctx context.Context, request *http.Request, body []byte, timeout time.Duration,
) (status int, content []byte, failure *Error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	request = request.Clone(ctx)
	if len(body) > 0 { // without GetBody, with which net/http itself would repeat any request that has an idempotency key
		request.Body, request.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	}
	client := *cmp.Or(c.HTTP, http.DefaultClient)
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	response, err := client.Do(request)
	if err != nil {
		if withURL, ok := errors.AsType[*url.Error](err); ok {
			err = withURL.Err // a ticket's URL is a secret
		}
		return 0, nil, noResponse(request, err)
	}
	defer func() { _ = response.Body.Close() }()
	content, err = io.ReadAll(response.Body)
	if err != nil {
		return 0, nil, noResponse(request, err)
	}
	if warning := response.Header.Get("Parley-Warning"); warning != "" {
		warn(warning)
	}
	if response.StatusCode/100 != 2 {
		return 0, nil, refusal(response, content)
	}
	return response.StatusCode, content, nil
}

func noResponse(request *http.Request, cause error) *Error {
	failure := wrap("network", cause)
	failure.Detail = fmt.Sprintf("no response from %s://%s: %v", request.URL.Scheme, request.URL.Host, cause)
	return failure
}
