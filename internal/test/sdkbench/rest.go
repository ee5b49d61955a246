package main

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/test/server"
)

// restMax ends the loop within an API key's burst, so that it does not measure the rate limit.
const restMax = 1900

// backend sends through the REST API, one message after the other on one connection.
type backend struct {
	web                    *http.Client
	url, key, conversation string
}

// newBackend creates an API key on a server, and a conversation of two users who stay offline.
func newBackend(ctx context.Context, s *server.Process, data string, via transport) (*backend, error) {
	create := exec.CommandContext(ctx, s.Binary, "key", "create", "bench", "--data", data, "--scope", "users,conversations,messages")
	key, err := create.Output()
	if err != nil {
		return nil, fmt.Errorf("create an API key: %w", err)
	}
	b := &backend{web: via.web(true), url: via.url("http", s), key: strings.TrimSpace(string(key))}
	err = server.Await(func() error { // a new key takes up to a second
		return b.post(ctx, "users", `{"users": [{"user": "ann"}, {"user": "bob"}]}`, nil)
	})
	if err != nil {
		return nil, err
	}
	var created struct{ ID string }
	err = b.post(ctx, "conversations", `{"as": "ann", "kind": "group", "title": "Orders", "members": ["bob"]}`, &created)
	b.conversation = created.ID
	return b, err
}

func (b *backend) post(ctx context.Context, path, body string, result any) error {
	return server.Request(ctx, b.web, http.MethodPost, b.url+"/v1/admin/"+path, b.key, body, result)
}

// loop sends until a time or restMax, and returns the messages per second.
func (b *backend) loop(ctx context.Context, until time.Time) (float64, error) {
	began, sent := time.Now(), 0
	for ; sent < restMax && time.Now().Before(until); sent++ {
		var answer struct{ Messages []struct{ Seq uint64 } }
		body := fmt.Sprintf(`{"from": "ann", "conversation": %q, "text": %q}`, b.conversation, filler())
		if err := b.post(ctx, "messages", body, &answer); err != nil {
			return 0, fmt.Errorf("send over REST: %w", err)
		}
		if len(answer.Messages) != 1 || answer.Messages[0].Seq == 0 {
			return 0, fmt.Errorf("send over REST: message %d was not stored", sent+1)
		}
	}
	return float64(sent) / time.Since(began).Seconds(), nil
}
