package apikeys

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/routing/link"
)

// keysTimeout limits how long a request for API keys is retried.
const keysTimeout = 15 * time.Second

// Client manages the API keys of a standalone server or of a cluster.
type Client struct {
	// Warn, unless it is nil, is called after a change that some shards have not confirmed.
	Warn func(message string)

	data   string          // of a standalone server
	leader *http.Transport // nil for a standalone server
}

// NewClient returns a client that reaches a cluster's leader with a dial function.
func NewClient(dialLeader func(context.Context) (net.Conn, error)) *Client {
	return &Client{leader: controlapi.Transport(dialLeader)}
}

// Open returns the client for a data directory. If that belongs to a cluster, its
// node must be running.
func Open(ctx context.Context, data string) (*Client, error) {
	if _, err := os.Stat(filepath.Join(data, replica.Dir)); err != nil && member.CheckMeta(data) == nil {
		return &Client{data: data}, nil //nolint:nilerr // reading the keys reports any other problem
	}
	ctx, cancel := context.WithTimeout(ctx, keysTimeout)
	defer cancel()
	c := NewClient(link.ToolsDialer(data))
	switch status, _, err := c.try(ctx, http.MethodGet, "", nil); {
	case err != nil:
		return nil, fmt.Errorf("%s belongs to a cluster, and its node does not answer; start it, or use --peers: %w", data, err)
	case status == http.StatusNotFound: // a standalone server, after an abandoned conversion
		return &Client{data: data}, nil
	}
	return c, nil
}

// Create adds a key and returns its text, which is not stored.
func (c *Client) Create(ctx context.Context, name string, tenant parley.TenantID, scopes ...auth.Scope) (string, error) {
	if c.leader == nil {
		return auth.CreateAPIKey(c.data, name, tenant, scopes...)
	}
	key, text, err := auth.NewAPIKey(name, tenant, scopes...)
	if err != nil {
		return "", err
	}
	body, err := json.Marshal(key)
	if err == nil {
		err = c.change(ctx, http.MethodPost, "", body, "rejects the key until it reaches shard 0")
	}
	return text, err
}

// List returns all keys.
func (c *Client) List(ctx context.Context) (keys []auth.APIKey, err error) {
	if c.leader == nil {
		return auth.ListAPIKeys(c.data)
	}
	body, err := c.call(ctx, http.MethodGet, "", nil)
	if err == nil {
		err = json.Unmarshal(body, &keys)
	}
	return keys, err
}

// Revoke deletes a key.
func (c *Client) Revoke(ctx context.Context, id string) error {
	if c.leader == nil {
		return auth.RevokeAPIKey(c.data, id)
	}
	return c.change(ctx, http.MethodDelete, "?id="+url.QueryEscape(id), nil,
		fmt.Sprintf("accepts the key until it reaches shard 0, for at most %v of running without it; repeat the command to check again",
			rest.KeyCopyMaxAge))
}

// change is call for a change of the keys. effect says what a shard without the change does.
func (c *Client) change(ctx context.Context, method, query string, body []byte, effect string) error {
	answer, err := c.call(ctx, method, query, body)
	if err != nil {
		return err
	}
	var change keysChange
	if err := json.Unmarshal(answer, &change); err != nil {
		return fmt.Errorf("read the leader's answer: %w", err)
	}
	if c.Warn != nil {
		for _, id := range change.Unconfirmed {
			c.Warn(fmt.Sprintf("shard %d has not confirmed the change, and %s", id, effect))
		}
	}
	return nil
}

// call repeats a request until a leader has accepted or refused it.
func (c *Client) call(ctx context.Context, method, query string, body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, keysTimeout)
	defer cancel()
	var cause error
	for {
		status, answer, err := c.try(ctx, method, query, body)
		if status == http.StatusOK {
			return answer, nil
		}
		if err == nil {
			err = errors.New(string(bytes.TrimSpace(answer)))
		}
		if status == http.StatusBadRequest {
			return nil, err
		}
		if cause == nil || ctx.Err() == nil {
			cause = err
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return nil, fmt.Errorf("no leader has confirmed the request; check `parley cluster status` and repeat it: %w", cause)
		}
	}
}

func (c *Client) try(ctx context.Context, method, query string, body []byte) (status int, answer []byte, err error) {
	q, err := http.NewRequestWithContext(ctx, method, "http://leader"+keysPath+query, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	r, err := c.leader.RoundTrip(q)
	if err != nil {
		return 0, nil, err
	}
	answer, err = io.ReadAll(io.LimitReader(r.Body, 4<<20))
	if err := errors.Join(err, r.Body.Close()); err != nil {
		return 0, nil, err
	}
	return r.StatusCode, answer, nil
}
