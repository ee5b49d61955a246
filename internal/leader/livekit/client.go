// Package livekit is a client of the LiveKit media server: its room API, which is JSON over HTTP, and its tokens.
// For development it can also run that server as a child process.
package livekit

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync/atomic"
	"time"
)

const (
	requestTimeout  = 3 * time.Second
	replyMax        = 32 << 20 // bytes
	idleConnections = 32

	// emptySeconds is how long LiveKit keeps an empty room. Parley deletes it earlier.
	emptySeconds = 60
)

var (
	// ErrUnreachable says that a request got no answer from LiveKit.
	ErrUnreachable = errors.New("LiveKit is unreachable")

	errNoRoom = errors.New("the room does not exist")
)

// Client calls one LiveKit deployment. It is safe for concurrent use.
type Client struct {
	http     *http.Client
	fixed    *endpoint // nil with a launcher
	launcher *launcher

	failing atomic.Bool
	failed  chan struct{} // wakes Watch
}

func newClient() *Client {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: idleConnections, IdleConnTimeout: time.Minute}
	return &Client{http: &http.Client{Transport: transport, Timeout: requestTimeout}, failed: make(chan struct{}, 1)}
}

// endpoint returns nil while a development server does not run.
func (c *Client) endpoint() *endpoint {
	if c.launcher != nil {
		return c.launcher.running.Load()
	}
	return c.fixed
}

// Close stops a development server, and closes idle connections. It accepts a nil receiver.
func (c *Client) Close() {
	if c == nil {
		return
	}
	if c.launcher != nil {
		c.launcher.stop()
	}
	c.http.CloseIdleConnections()
}

// Ready returns nil if LiveKit answers and accepts the key. It starts a development server that does not run.
func (c *Client) Ready(ctx context.Context) error {
	if c.launcher != nil {
		return c.launcher.start(ctx, c.http)
	}
	_, err := c.Rooms(ctx, absentRoom)
	return err
}

// CreateRoom creates a room, unless it exists.
func (c *Client) CreateRoom(ctx context.Context, name string) error {
	in := object{"name": name, "empty_timeout": emptySeconds, "departure_timeout": emptySeconds}
	return c.call(ctx, "CreateRoom", object{"roomCreate": true}, in, &struct{}{})
}

// DeleteRoom disconnects the participants of a room, and makes its tokens useless. The room may be missing.
func (c *Client) DeleteRoom(ctx context.Context, name string) error {
	return allowMissing(c.call(ctx, "DeleteRoom", object{"roomCreate": true}, object{"room": name}, &struct{}{}))
}

// Rooms returns those of the named rooms that exist, or without names all rooms.
func (c *Client) Rooms(ctx context.Context, names ...string) ([]string, error) {
	counts, err := c.Counts(ctx, names...)
	return slices.Collect(maps.Keys(counts)), err
}

// Counts is like Rooms, with the number of participants in each. LiveKit updates that only every 5 seconds.
func (c *Client) Counts(ctx context.Context, names ...string) (map[string]int, error) {
	var out struct {
		Rooms []struct {
			Name      string
			SnakeCase int `json:"num_participants"` // Protobuf's JSON allows both names
			CamelCase int `json:"numParticipants"`
		}
	}
	err := c.call(ctx, "ListRooms", object{"roomList": true}, object{"names": names}, &out)
	counts := make(map[string]int, len(out.Rooms))
	for _, room := range out.Rooms {
		counts[room.Name] = max(room.SnakeCase, room.CamelCase)
	}
	return counts, allowMissing(err)
}

// Participants returns the identities in a room. A missing room has none.
func (c *Client) Participants(ctx context.Context, room string) (identities []string, err error) {
	var out struct{ Participants []struct{ Identity string } }
	err = c.call(ctx, "ListParticipants", object{"roomAdmin": true, "room": room}, object{"room": room}, &out)
	for _, p := range out.Participants {
		identities = append(identities, p.Identity)
	}
	return identities, allowMissing(err)
}

// Ticket returns the URL and the token with which a client joins a room. Other participants see the name.
func (c *Client) Ticket(room, identity, name string) (url, token string, err error) {
	e := c.endpoint()
	if e == nil {
		return "", "", ErrUnreachable
	}
	token, err = e.sign(identity, name, object{"roomJoin": true, "room": room, "canPublishData": false})
	return e.url, token, err
}

// absentRoom is a name that no call has.
const absentRoom = "parley-check"

// Check returns an error unless LiveKit accepts the key, and refuses a token for a missing room.
func (c *Client) Check(ctx context.Context) error {
	if c.launcher != nil {
		return nil
	}
	if err := c.Ready(ctx); err != nil {
		return err
	}
	_, token, err := c.Ticket(absentRoom, "check", "")
	if err != nil {
		return err
	}
	switch status, body, err := c.send(ctx, http.MethodGet, c.fixed.api+"/rtc/validate", token, nil); {
	case err != nil, status == http.StatusNotFound:
		return err
	case status == http.StatusOK:
		return errors.New("LiveKit creates missing rooms, so users could reopen an ended call; set its room.auto_create to false")
	default:
		return fmt.Errorf("LiveKit answers /rtc/validate with status %d: %.200q", status, body)
	}
}

type object = map[string]any

func allowMissing(err error) error {
	if errors.Is(err, errNoRoom) {
		return nil
	}
	return err
}

// call sends one request of the room API with a token that has only the given grant.
func (c *Client) call(ctx context.Context, method string, grant, in object, out any) (err error) {
	defer func() { c.observe(err) }()
	e := c.endpoint()
	if e == nil {
		return errNoRoom
	}
	token, err := e.sign("", "", grant)
	if err != nil {
		return err
	}
	request, _ := json.Marshal(in) // strings and numbers cannot fail
	status, body, err := c.send(ctx, http.MethodPost, e.api+"/twirp/livekit.RoomService/"+method, token, request)
	var failure struct{ Code string }
	switch {
	case err != nil:
		return err
	case status == http.StatusOK && json.Unmarshal(body, out) == nil:
		return nil
	case status == http.StatusUnauthorized: // the body may quote the token
		return fmt.Errorf("LiveKit refuses the key %q; check --livekit-key-file and the clocks of both servers", e.key)
	case json.Unmarshal(body, &failure) == nil && failure.Code == "not_found": // a proxy's 404 says nothing about the room
		return errNoRoom
	}
	return fmt.Errorf("LiveKit answers %s with status %d: %.200q", method, status, body)
}

func (c *Client) send(ctx context.Context, method, url, token string, request []byte) (status int, body []byte, err error) {
	r, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(request))
	if err != nil {
		return 0, nil, err
	}
	r.Header.Set("Authorization", "Bearer "+token)
	r.Header.Set("Content-Type", "application/json")
	r.Header["Idempotency-Key"] = nil // has net/http retry on a connection that LiveKit closed while it was idle
	response, err := c.http.Do(r)
	if err == nil {
		body, err = io.ReadAll(io.LimitReader(response.Body, replyMax))
		_ = response.Body.Close()
	}
	if err != nil {
		return 0, nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	return response.StatusCode, body, nil
}
