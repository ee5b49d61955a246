package controlapi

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

	"github.com/parleychat/parley/internal/base/timing"
)

// Request is an idempotent JSON request to the leader of a shard.
type Request struct {
	Method, Path string
	In, Out      any // In is nil for a GET
}

// RefusedError is a leader's answer to a request that it would refuse again.
type RefusedError string

// Error implements error.
func (e RefusedError) Error() string { return string(e) }

// Send repeats the request through an election, until ctx ends.
func (m Request) Send(ctx context.Context, dial Dial) error {
	for {
		again, err := m.attempt(ctx, dial)
		if !again {
			return err
		}
		if !timing.Sleep(ctx, 200*time.Millisecond) {
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}

func (m Request) attempt(ctx context.Context, dial Dial) (again bool, err error) {
	var body []byte
	if m.In != nil {
		body, err = json.Marshal(m.In)
		if err != nil {
			return false, err
		}
	}
	q, err := http.NewRequestWithContext(ctx, m.Method, "http://leader"+m.Path, bytes.NewReader(body))
	if err != nil {
		return false, err
	}
	conn, err := dial(ctx) // not in the transport, which would hide why no leader was reached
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
		return false, json.Unmarshal(answer, m.Out)
	case http.StatusBadRequest:
		return false, RefusedError(why)
	default:
		return r.StatusCode == http.StatusServiceUnavailable, fmt.Errorf("%s: %s", r.Status, why)
	}
}
