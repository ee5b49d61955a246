package linkpreview

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"time"
)

const (
	redirectsMax = 3
	addressesMax = 3 // of one host that are tried
	userAgent    = "Mozilla/5.0 (compatible; ParleyLinkPreviewBot/1.0)"
)

var errUnusable = errors.New("the response cannot be used")

// get follows redirects, and passes a successful response to read. It avoids http.Client, which would add a Referer.
func (f *Fetcher) get(ctx context.Context, link, accept string, read func(*http.Response) error) error {
	for range 1 + redirectsMax {
		next, err := f.request(ctx, link, accept, read)
		if next == "" {
			return err
		}
		link = next
	}
	return errUnusable
}

// request sends one request. It returns the target of a redirect, or calls read.
func (f *Fetcher) request(ctx context.Context, link, accept string, read func(*http.Response) error) (next string, _ error) {
	u, err := f.guard.parse(link)
	if err != nil {
		return "", err
	}
	host := f.hosts.join(u.Hostname())
	defer f.hosts.leave(u.Hostname())
	if err := host.acquire(ctx); err != nil {
		return "", err
	}
	defer host.release()

	request := &http.Request{Method: http.MethodGet, URL: u, Header: http.Header{"Accept": {accept}, "User-Agent": {userAgent}}}
	response, err := f.transport.RoundTrip(request.WithContext(ctx))
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	switch response.StatusCode {
	case http.StatusOK:
		return "", read(response)
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		target, err := response.Location()
		if err != nil {
			return "", err
		}
		return target.String(), nil
	}
	return "", errUnusable
}

// connect opens the connection for one request. The transport continues a dial and its handshakes after the request
// was cancelled, so they need a deadline of their own.
func (f *Fetcher) connect(ctx context.Context, network, address string) (net.Conn, error) {
	deadline := time.Now().Add(f.timeout)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	dial := f.dialPublic
	if f.transport.Proxy != nil {
		dial = f.dial // the address is the proxy's
	}
	conn, err := dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	_ = conn.SetDeadline(deadline) // fails only if the connection is closed
	return conn, nil
}

// dialPublic resolves a host once and dials the addresses that it has checked, so a second DNS answer gains nothing.
func (f *Fetcher) dialPublic(ctx context.Context, network, address string) (conn net.Conn, _ error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := f.lookup(ctx, "ip", host)
	if err != nil || len(ips) == 0 || slices.ContainsFunc(ips, f.guard.refusesAddress) {
		return nil, errRefused
	}
	ips = ips[:min(len(ips), addressesMax)]
	for _, ip := range ips {
		attempt, cancel := context.WithTimeout(ctx, f.timeout/time.Duration(len(ips)))
		conn, err = f.dial(attempt, network, net.JoinHostPort(ip.Unmap().String(), port))
		cancel()
		if err == nil {
			break
		}
	}
	return conn, err
}
