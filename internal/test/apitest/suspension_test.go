package apitest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// open starts the Go SDK on a store, with a new token for each connection.
func (b backend) open(name string, store client.Store) *client.Client {
	b.t.Helper()
	var tokens atomic.Int32
	c, err := client.Open(client.Options{
		URL: "ws" + strings.TrimPrefix(b.server.URL(), "http"), Store: store,
		Token: func(context.Context) (string, error) {
			r, err := b.try("POST /admin/tokens", object{"user": name, "ttl": 3600 + tokens.Add(1)})
			if err != nil {
				return "", err
			}
			return r.text("token"), nil
		},
	})
	check(b.t, err)
	b.t.Cleanup(func() { _ = c.Close() })
	return c
}

// held returns the texts that a device has of a conversation, or "gone".
func held(device *client.Client, c conversation) string {
	id, texts := parley.ConversationID(c.bytes()), []string{}
	if _, err := device.Conversation(id); err != nil {
		return "gone"
	}
	messages, _, _ := device.Messages(id, parley.SeqRange{From: 1, To: 100})
	for _, m := range messages {
		if m.Kind == parley.KindText {
			texts = append(texts, string(m.Body))
		}
	}
	return strings.Join(texts, " ")
}

func awaitHeld(t *testing.T, device *client.Client, c conversation, want string) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprintf("the device to have %q", want), func() bool {
		_, _ = device.History(t.Context(), parley.ConversationID(c.bytes()), parley.SeqRange{}) // it fails for what is gone
		return held(device, c) == want
	})
}

func TestSuspension(t *testing.T) {
	t.Parallel()
	for _, flags := range [][]string{devFlags, gatewayFlags} {
		b := newBackend(t, sharedServer(t, flags...))
		ann, bob, _ := b.trio()
		c, device, session := ann.direct(bob), b.open("bob", client.NewMemoryStore()), bob.connect(wire.Binary)
		ann.say(c, "before")
		awaitHeld(t, device, c, "before")
		_, cursor := b.feed("", "", "type")

		const path = " /admin/users/bob/suspension"
		b.must("PUT"+path, nil)
		b.must("PUT"+path, nil)
		session.awaitClose(wire.CloseSuspended)
		bob.call("GET /profile", nil).fails("suspended")
		bob.call("GET "+c.path("messages"), nil).fails("suspended")
		_, err := bob.dial(client.DialOptions{})
		if refused, ok := errors.AsType[*client.HandshakeError](err); !ok || refused.Status != http.StatusLocked {
			t.Errorf("a suspended user connects with %v", err)
		}
		equal(t, "the backend's view", b.get("/admin/users/bob").get("suspended"), true)
		equal(t, "the list of users", b.get("/admin/users").get("users.suspended"), list{true})
		ann.say(c, "meanwhile")
		b.must("POST /admin/messages", object{"from": "bob", "conversation": c, "text": "backend"})

		for refusals := 0; refusals < 3; { // with three different tokens, after which a bad token stops the client
			switch e := nextEvent(t, device).(type) {
			case client.Stopped:
				t.Fatalf("the client has stopped: %v", e.Err)
			case client.Connection:
				if errors.Is(e.Err, parley.Suspended) {
					refusals++
				}
			}
		}
		_, err = device.SendText(parley.ConversationID(c.bytes()), "queued")
		check(t, err)

		b.must("DELETE"+path, nil)
		b.must("DELETE"+path, nil)
		bob.get("/profile")
		awaitHeld(t, device, c, "before meanwhile backend queued")
		types, _ := b.feed(cursor, "types=user.*", "type")
		equal(t, "events", types, list{"parley.user.suspended.v1", "parley.user.reinstated.v1"})

		b.call("DELETE /admin/users/nobody/suspension", nil).fails("unknown_user")
		b.must("PUT /admin/users/newcomer/suspension", nil)
		caller{t, b.server, b.must("POST /admin/tokens", object{"user": "newcomer"}).text("token")}.call("GET /profile", nil).fails("suspended")
	}
}

func nextEvent(t *testing.T, c *client.Client) client.Event {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	e, err := c.Next(ctx)
	check(t, err)
	return e
}
