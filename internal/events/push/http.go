package push

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const (
	responseMax = 16 << 10 // for the headers, and for the body
	connectTime = 5 * time.Second
)

// newTransport returns a transport for HTTP/1.1 without a proxy. Providers call it directly,
// not through an http.Client, so no redirect is followed.
func newTransport(dialer net.Dialer) *http.Transport {
	dialer.Timeout = connectTime
	t := &http.Transport{
		DialContext: dialer.DialContext, TLSHandshakeTimeout: connectTime,
		MaxResponseHeaderBytes: responseMax, DisableCompression: true,
		MaxIdleConns: 256, MaxIdleConnsPerHost: 32, IdleConnTimeout: time.Minute,
		Protocols: new(http.Protocols),
		HTTP2:     &http.HTTP2Config{SendPingTimeout: 30 * time.Second, PingTimeout: 10 * time.Second},
	}
	t.Protocols.SetHTTP1(true)
	return t
}

// serviceTransport returns a transport for a service whose URL only the operator can set.
func serviceTransport() *http.Transport {
	t := newTransport(net.Dialer{})
	t.Proxy, t.IdleConnTimeout = http.ProxyFromEnvironment, time.Hour
	t.Protocols.SetHTTP2(true)
	return t
}

// serviceURL checks a URL that credentials are sent to, and returns it without a final slash.
func serviceURL(what, address string) (string, error) {
	u, err := url.Parse(address)
	if err == nil && u.Host != "" && u.User == nil && u.RawQuery == "" {
		ip, _ := netip.ParseAddr(u.Hostname()) // the zero Addr for a name
		if u.Scheme == "https" || (u.Scheme == "http" && (ip.IsLoopback() || u.Hostname() == "localhost")) {
			return strings.TrimSuffix(address, "/"), nil
		}
	}
	return "", fmt.Errorf("%s must be an https:// URL, or http:// on loopback, without a password or query", what)
}

// exchange sends one request for a client library and keeps the response, because the
// libraries hide headers, read bodies without a limit and put URLs into errors.
type exchange struct {
	transport http.RoundTripper
	prepare   func(*http.Request) *http.Request // optional

	status int // 0 without a response
	header http.Header
	body   []byte
	err    error // of the connection
}

// RoundTrip implements http.RoundTripper.
func (x *exchange) RoundTrip(r *http.Request) (*http.Response, error) {
	if x.prepare != nil {
		r = x.prepare(r)
	}
	response, err := x.transport.RoundTrip(r)
	if err != nil {
		x.err = err
		if secret := r.URL.RequestURI(); len(secret) > 1 && strings.Contains(err.Error(), secret) {
			x.err = errors.New("malformed response") // it quotes the request
		}
		return nil, x.err
	}
	// The status decides, even if the body is cut off.
	x.status, x.header = response.StatusCode, response.Header
	x.body, _ = io.ReadAll(io.LimitReader(response.Body, responseMax))
	_ = response.Body.Close()
	return &http.Response{StatusCode: x.status, Status: response.Status, Body: io.NopCloser(bytes.NewReader(x.body))}, nil
}

// Do implements webpush.HTTPClient.
func (x *exchange) Do(r *http.Request) (*http.Response, error) { return x.RoundTrip(r) }

// client returns a client that follows no redirects, since it never sees their Location.
func (x *exchange) client() *http.Client { return &http.Client{Transport: x} }

// outcome classifies the response in the way that all providers share. The reason is the
// provider's error code, if any.
func (x *exchange) outcome(reason string) outcome {
	switch {
	case errors.Is(x.err, errPrivate) || errors.Is(x.err, errPlainHTTP):
		return outcome{result: Blocked, detail: x.err.Error()}
	case x.err != nil:
		return outcome{result: Retried, detail: x.err.Error()}
	case x.status == 0:
		return outcome{result: Rejected, detail: "the request could not be built"}
	case x.status/100 == 2:
		return outcome{result: Sent}
	}
	o := outcome{result: Rejected, detail: strings.TrimSpace(fmt.Sprintf("status %d %s", x.status, reason))}
	if x.status == http.StatusTooManyRequests || x.status == http.StatusRequestTimeout || x.status >= 500 {
		o.result, o.wait = Retried, retryAfter(x.header.Get("Retry-After"), time.Now())
	}
	return o
}

// retryAfter reads a Retry-After header, in seconds or as a date. It returns 0 for anything else.
func retryAfter(value string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(value); err == nil {
		return max(at.Sub(now), 0)
	}
	return 0
}
