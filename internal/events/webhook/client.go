package webhook

import (
	"errors"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const (
	urlMax            = 2048
	responseHeaderMax = 64 << 10
)

// CheckURL returns an error unless text is an absolute HTTP or HTTPS URL. Private addresses are
// allowed, because the operator chooses the URL. The error does not quote it: it may hold a
// password or a token.
func CheckURL(text string) error {
	if len(text) > urlMax {
		return errors.New("the URL is longer than 2048 bytes")
	}
	u, err := url.Parse(text)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" {
		return errors.New("expected an http:// or https:// URL, such as https://example.com/parley")
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || port == 0) {
		return errors.New("the URL's port must be between 1 and 65535")
	}
	return nil
}

// NewClient returns a client for one endpoint, with at most conns connections. The timeout
// covers a whole request, including the response body. The client follows no redirect, limits
// the response headers and does not decompress. It honours HTTP_PROXY, HTTPS_PROXY and NO_PROXY.
func NewClient(timeout time.Duration, conns int) *http.Client {
	return &http.Client{
		Timeout:       timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment,
			// A dial outlives the request that started it, so it needs its own deadlines.
			DialContext:            (&net.Dialer{Timeout: timeout}).DialContext,
			TLSHandshakeTimeout:    timeout,
			ForceAttemptHTTP2:      true,
			HTTP2:                  &http.HTTP2Config{SendPingTimeout: 30 * time.Second}, // a timed-out request does not close a dead connection
			MaxConnsPerHost:        conns,
			MaxIdleConnsPerHost:    conns,
			IdleConnTimeout:        time.Minute,
			MaxResponseHeaderBytes: responseHeaderMax,
			DisableCompression:     true,
		},
	}
}

// WithoutURL removes the URL from an error of an http.Client, because its path or query may
// hold a token. The host and port may remain. It also removes what the error quotes of a
// malformed response, which can be long and can echo the URL.
func WithoutURL(err error) error {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err
	}
	if err == nil {
		return nil
	}
	if before, _, quotes := strings.Cut(err.Error(), `"`); quotes {
		return errors.New(strings.TrimRight(before, ": "))
	}
	return err
}
