package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/bench/sockets"
	"github.com/parleychat/parley/internal/base/timing"
)

// roomID is the external ID of the room of ShapeRoom.
const roomID = "bench"

// roomCrews shares the viewers out among the client processes. Those of the first one write.
func (o *GatewayOptions) roomCrews() []sockets.Options {
	all := make([]sockets.Options, o.Clients)
	for i := range all {
		first, end := o.Users*i/o.Clients, o.Users*(i+1)/o.Clients
		all[i] = sockets.Options{
			Serves: sockets.Chat, Room: roomID, First: first, Users: end - first, Members: end - first, Channel: true, Network: i + 1,
			Answered: true, InFlight: 1, Size: o.Size, Together: true, Heedless: o.Heedless, Dialing: max(1, 128/o.Clients), Seed: o.Seed,
		}
	}
	all[0].Rate = o.Rate
	return all
}

// roomBackend does the part of an application's backend.
type roomBackend struct {
	server  *Server
	key, id string
	trolls  [3]string // their tokens
}

func createRoom(ctx context.Context, s *Server) (*roomBackend, error) {
	create := exec.CommandContext(ctx, s.program, "key", "create", "bench", "--scope", "conversations,messages", "--data", s.data)
	var said tail
	create.Stderr = &said
	key, err := create.Output()
	if err != nil {
		return nil, fmt.Errorf("create an API key: %w: %s", err, &said)
	}
	const room = `{"kind": "channel", "title": "Benchmark", "external_id": "` + roomID + `",
		"controls": {"public": true, "permissions": {"send": "member"}}}`
	b := &roomBackend{server: s, key: strings.TrimSpace(string(key))}
	var created struct {
		ID string `json:"id"`
	}
	err = b.call(ctx, b.key, http.MethodPost, "/admin/conversations", room, &created)
	b.id = created.ID
	return b, err
}

// admin makes a request about the room.
func (b *roomBackend) admin(ctx context.Context, method, path, body string) error {
	return b.call(ctx, b.key, method, "/admin/conversations/"+b.id+path, body, nil)
}

// call makes a REST request, and repeats it while a rate limit refuses it. result may be nil.
func (b *roomBackend) call(ctx context.Context, bearer, method, path, body string, result any) error {
	for {
		request, err := http.NewRequestWithContext(ctx, method, b.server.public("http", "/v1"+path), strings.NewReader(body))
		if err != nil {
			return err
		}
		request.Header = http.Header{"Authorization": {"Bearer " + bearer}, "Content-Type": {"application/json"}}
		response, err := b.server.do(request)
		if err != nil {
			return err
		}
		text, err := io.ReadAll(response.Body)
		switch err := errors.Join(err, response.Body.Close()); {
		case err != nil:
			return fmt.Errorf("%s %s: %w", method, path, err)
		case response.StatusCode == http.StatusTooManyRequests:
			timing.Sleep(ctx, time.Second/2)
		case response.StatusCode >= http.StatusMultipleChoices:
			return fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
		case result == nil:
			return nil
		default:
			return json.Unmarshal(text, result)
		}
	}
}

// failOver kills the leader's node. It returns the command that has all clients reconnect to the others.
func (r *gatewayRun) failOver(ctx context.Context) (command string, err error) {
	leader, err := r.nodes.leader(ctx)
	if err != nil {
		return "", err
	}
	err = nodes{leader}.kill()
	r.nodes = slices.DeleteFunc(r.nodes, func(s *Server) bool { return s == leader })
	r.server = r.nodes[0]
	command = "move"
	for _, s := range r.nodes {
		command += " " + s.address
	}
	return command, err
}
