package bench

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/bench/sockets"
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

// createRoom does the part of an application's backend.
func createRoom(ctx context.Context, s *Server) error {
	create := exec.CommandContext(ctx, s.command.Path, "key", "create", "bench", "--scope", "conversations", "--data", s.data)
	var said tail
	create.Stderr = &said
	key, err := create.Output()
	if err != nil {
		return fmt.Errorf("create an API key: %w: %s", err, &said)
	}
	const room = `{"kind": "channel", "title": "Benchmark", "external_id": "` + roomID + `",
		"controls": {"public": true, "permissions": {"send": "member"}}}`
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.public("http", "/v1/admin/conversations"), strings.NewReader(room))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(key)))
	request.Header.Set("Content-Type", "application/json")
	response, err := s.do(request)
	if err != nil {
		return fmt.Errorf("create the room: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		reason, _ := io.ReadAll(io.LimitReader(response.Body, tailMax))
		return fmt.Errorf("create the room: %s: %s", response.Status, reason)
	}
	return nil
}

// failOver kills the leader's node. It returns the command that has all clients reconnect to the others.
func (r *gatewayRun) failOver(ctx context.Context) (command string, err error) {
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	leads := func(s *Server) bool { return s.metrics(ctx)["parley_replica_leader"] > 0 }
	i := slices.IndexFunc(r.nodes, leads)
	for i < 0 {
		if err := sleep(ctx, 100*time.Millisecond); err != nil {
			return "", fmt.Errorf("no node leads: %w", err)
		}
		i = slices.IndexFunc(r.nodes, leads)
	}
	err = nodes{r.nodes[i]}.kill()
	r.nodes = slices.Delete(r.nodes, i, i+1)
	r.server = r.nodes[0]
	command = "move"
	for _, s := range r.nodes {
		command += " " + s.address
	}
	return command, err
}
