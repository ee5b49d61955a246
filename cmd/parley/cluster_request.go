package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/shard"
)

// metaRequest is an idempotent JSON request to the leader of a shard, by default the meta shard.
type metaRequest struct {
	shard        shard.ID
	method, path string
	in, out      any // in is nil for a GET
}

// send repeats the request through an election.
func (m metaRequest) send(ctx context.Context, c *peer.Client) error {
	for {
		again, err := m.attempt(ctx, c)
		if !again {
			return err
		}
		if !peer.Sleep(ctx, 200*time.Millisecond) {
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}

func (m metaRequest) attempt(ctx context.Context, c *peer.Client) (again bool, err error) {
	var body []byte
	if m.in != nil {
		body, err = json.Marshal(m.in)
		if err != nil {
			return false, err
		}
	}
	q, err := http.NewRequestWithContext(ctx, m.method, "http://leader"+m.path, bytes.NewReader(body))
	if err != nil {
		return false, err
	}
	conn, err := c.DialLeader(ctx, m.shard) // not in the transport, which would hide why no leader was reached
	if err != nil {
		return false, err
	}
	defer func() { _ = conn.Close() }()
	transport := &http.Transport{
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		DisableKeepAlives: true,
	}
	r, err := transport.RoundTrip(q)
	if err != nil {
		return true, err
	}
	answer, err := io.ReadAll(io.LimitReader(r.Body, 16<<20))
	if err := errors.Join(err, r.Body.Close()); err != nil {
		return true, err
	}
	switch why := strings.TrimSpace(string(answer)); r.StatusCode {
	case http.StatusOK:
		return false, json.Unmarshal(answer, m.out)
	case http.StatusBadRequest:
		return false, usagef("%s", why)
	default:
		return r.StatusCode == http.StatusServiceUnavailable, fmt.Errorf("%s: %s", r.Status, why)
	}
}
