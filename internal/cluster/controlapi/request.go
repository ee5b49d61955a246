package controlapi

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/routing/link"
)

const (
	// AskLeaderMax limits AskLeader. It covers an election and a restart of the leader's layers.
	AskLeaderMax = 5 * time.Second

	// LeaderWait is how long an operator's command waits for the cluster to have a leader.
	LeaderWait = 15 * time.Second

	// dialTimeout is how long one request through Transport looks for the leader.
	dialTimeout = 4 * time.Second
)

// Dial connects to a server, or to the leader of a shard.
type Dial = func(context.Context) (net.Conn, error)

// Ask makes one request without a body on a new connection. A status other than 200 is an error.
func Ask(ctx context.Context, dial Dial, method, path string) (*http.Response, error) {
	transport := &http.Transport{
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
		DisableKeepAlives: true,
	}
	q, err := http.NewRequestWithContext(ctx, method, "http://store"+path, nil)
	if err != nil {
		return nil, err
	}
	r, err := transport.RoundTrip(q)
	if err != nil {
		return nil, err
	}
	if r.StatusCode != http.StatusOK {
		why, _ := io.ReadAll(io.LimitReader(r.Body, 4<<10))
		return nil, errors.Join(errors.New(strings.TrimSpace(string(why))), r.Body.Close())
	}
	return r, nil
}

// AskServer asks the server that has a data directory open, on its socket for tools.
func AskServer(ctx context.Context, data, method, path string) (*http.Response, error) {
	return Ask(ctx, link.ToolsDialer(data), method, path)
}

// IsAway reports whether a request failed because no server is listening.
func IsAway(err error) bool {
	_, unreached := errors.AsType[*net.OpError](err)
	return unreached
}

// AskLeader sends one request without a body to a shard's leader, and decodes the JSON answer.
func AskLeader(ctx context.Context, dial Dial, method, path string, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, AskLeaderMax)
	defer cancel()
	response, err := Ask(ctx, func(context.Context) (net.Conn, error) { return dial(ctx) }, method, path)
	if err != nil {
		return err
	}
	return errors.Join(json.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(answer), response.Body.Close())
}

// Transport dials for each request, so that each reaches the current leader.
func Transport(dial Dial) *http.Transport {
	return &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		return dial(ctx)
	}}
}

// Unavailable answers a request that the caller should repeat.
func Unavailable(w http.ResponseWriter, why string) {
	w.Header().Set("Retry-After", "1")
	http.Error(w, why, http.StatusServiceUnavailable)
}
