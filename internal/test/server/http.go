package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

// Web is an HTTP client that keeps no connections, which would be stale after a restart.
var Web = &http.Client{Timeout: Patience, Transport: &http.Transport{DisableKeepAlives: true}}

// StatusError is a response with a status of 300 or above.
type StatusError struct {
	Code int
	Body string
}

// Error implements error.
func (e *StatusError) Error() string { return fmt.Sprintf("HTTP %d: %s", e.Code, e.Body) }

// Request decodes the JSON of a successful response into result, or copies the body if result is
// an io.Writer. The token, the body and the result may be empty.
func Request(ctx context.Context, client *http.Client, method, url, token, body string, result any) error {
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := client.Do(r)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(response.Body)
	err = errors.Join(err, response.Body.Close())
	if err != nil {
		return err
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		return &StatusError{response.StatusCode, string(text)}
	}
	if w, ok := result.(io.Writer); ok {
		_, err = w.Write(text)
	} else if result != nil {
		err = json.Unmarshal(text, result)
	}
	return err
}

// URL returns the base URL for HTTP requests.
func (p *Process) URL() string { return "http://" + p.Address }

// SocketURL returns the URL for WebSocket connections.
func (p *Process) SocketURL() string { return "ws://" + p.Address + "/ws" }

// Ready asks the readiness probe once. The process does not take that for a load balancer, which would delay its stop.
func (p *Process) Ready() error {
	return Request(context.Background(), Web, http.MethodGet, p.URL()+"/readyz?once", "", "", nil)
}

// AwaitReady waits until the readiness probe passes.
func (p *Process) AwaitReady() error { return p.await(p.Ready) }

// AdminURL returns the base URL of the admin port.
func (p *Process) AdminURL() (string, error) {
	if p.Admin != "" {
		return p.Admin, nil
	}
	if p.Args[0] == "gateway" {
		return p.AwaitLog(`metrics and profiles.* at=(\S+)`)
	}
	return p.AwaitLog(`metrics and profiles"? at=(\S+)`) // not that of a child, which has a process name in between
}

// Metric returns the value of a series, or for a name without labels the sum over all labels.
func (p *Process) Metric(name string) (sum float64, err error) {
	admin, err := p.AdminURL()
	if err != nil {
		return 0, err
	}
	var page strings.Builder
	if err := Request(context.Background(), Web, http.MethodGet, admin+"/metrics", "", "", &page); err != nil {
		return 0, err
	}
	missing := fmt.Errorf("%s has no metric %s", p.Name, name)
	for line := range strings.Lines(page.String()) {
		if strings.HasPrefix(line, name+" ") || strings.HasPrefix(line, name+"{") {
			value, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndex(line, " "):]), 64)
			if err != nil {
				return 0, err
			}
			sum, missing = sum+value, nil
		}
	}
	return sum, missing
}

// DevToken asks the development server at HOST:PORT for a user's token.
func DevToken(ctx context.Context, address, user string) (string, error) {
	var reply struct{ Token string }
	err := Request(ctx, Web, http.MethodPost, "http://"+address+"/v1/dev/token", "", fmt.Sprintf(`{"user":%q}`, user), &reply)
	return reply.Token, err
}

// Token signs a user's token with the development key of a data directory. It needs no server.
func Token(data, user string) (string, error) {
	key, _, err := auth.LoadOrCreateDevelopmentKey(data)
	if err != nil {
		return "", err
	}
	return auth.Sign(key, auth.Claims{Tenant: parley.DefaultTenant, Subject: user, Expires: time.Now().Add(24 * time.Hour)})
}
