package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/parleychat/parley"
)

// fileURL resolves a ticket's URL, or another HTTP route of the server.
func (c *Client) fileURL(ctx context.Context, at string) (string, error) {
	server, err := parseURL(c.o.URL)
	if err != nil {
		return "", err
	}
	server.Scheme = "http" + strings.TrimPrefix(server.Scheme, "ws")
	u, err := url.Parse(at)
	if err != nil || at == "" {
		return "", fmt.Errorf("client: reply has no valid file URL: %w", parley.Unavailable)
	}
	if u.Host == "" {
		base, err := c.findBase(ctx, server)
		if err != nil {
			return "", err
		}
		if base != nil {
			server, u.Path, u.RawPath = base, strings.TrimPrefix(u.Path, "/"), ""
		}
	}
	return server.ResolveReference(u).String(), nil
}

// findBase returns the URL below which the server's /v1/ is, or nil if that is not known. With a WebSocket at /chat/ws, a proxy
// can have it below /chat/ or at the root, so the first call asks both.
func (c *Client) findBase(ctx context.Context, server *url.URL) (*url.URL, error) {
	prefixed, root := server.ResolveReference(&url.URL{Path: "./"}), server.ResolveReference(&url.URL{Path: "/"})
	if prefixed.Path == root.Path {
		return root, nil
	}
	if base := c.base.Load(); base != nil {
		return base, nil
	}
	var failed error
	for _, base := range []*url.URL{prefixed, root} {
		found, err := c.servesFiles(ctx, base)
		if found {
			c.base.Store(base)
			return base, nil
		}
		if err != nil {
			failed = fmt.Errorf("client: find the address of attachments: %w", err)
		}
	}
	return nil, failed
}

// servesFiles reports whether Parley answers below a URL. Every release refuses an invalid ticket in the same way.
func (c *Client) servesFiles(ctx context.Context, base *url.URL) (bool, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, base.JoinPath("v1/media/probe").String(), http.NoBody)
	if err != nil {
		return false, err
	}
	answer, err := c.transport(new(stallGuard)).RoundTrip(q)
	if err != nil {
		return false, err
	}
	defer func() { _ = answer.Body.Close() }() // it was only read
	var problem struct{ Code string }
	err = json.NewDecoder(io.LimitReader(answer.Body, 1<<10)).Decode(&problem)
	return err == nil && answer.StatusCode == http.StatusForbidden && problem.Code == parley.NotAllowed.String(), nil
}
