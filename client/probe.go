package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/parleychat/parley"
)

// ErrWebSocketBlocked reports, in Connection.Err, that the server is reachable by HTTP but a proxy or firewall blocks WebSockets.
// The client keeps trying.
var ErrWebSocketBlocked = errors.New("client: a proxy or firewall blocks WebSockets")

// upgradeRequired begins the server's answer to a request without an upgrade, in all releases.
const upgradeRequired = "WebSocket upgrade is required"

// upgradeBlocked reports whether a handshake failed because of something between the client and the server.
func (c *Client) upgradeBlocked(refusal *HandshakeError) bool {
	switch refusal.Status {
	case http.StatusUpgradeRequired: // the upgrade was stripped
		return strings.HasPrefix(refusal.Body, upgradeRequired)
	case http.StatusHTTPVersionNotSupported: // as by a proxy that speaks HTTP/1.0
		return strings.HasPrefix(refusal.Body, "WebSocket requires")
	case http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusNotImplemented:
		return !isServerReason(refusal.Body) && c.reachesServer()
	}
	return false
}

// isServerReason reports whether the body of a refusal is the server's own.
func isServerReason(body string) bool {
	for code := parley.Code(1000); code < 4000; code++ {
		if body == code.String() {
			return true
		}
	}
	return strings.HasPrefix(body, "TLS must be terminated")
}

// reachesServer reports whether the server itself answers a plain HTTP request.
func (c *Client) reachesServer() bool {
	u, err := parseURL(c.o.URL)
	if err != nil {
		return false
	}
	u.Scheme = strings.Replace(u.Scheme, "ws", "http", 1)
	ctx, cancel := context.WithTimeout(c.stopping, firstHandshakeMax)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return false
	}
	transport := &http.Transport{DialContext: c.o.dial, TLSClientConfig: c.o.TLS, DisableKeepAlives: true}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return false
	}
	defer func() { _ = response.Body.Close() }()
	body, _ := io.ReadAll(io.LimitReader(response.Body, int64(len(upgradeRequired))))
	return string(body) == upgradeRequired
}
