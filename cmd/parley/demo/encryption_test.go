package demo

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/e2ee"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/node"
)

func TestPeopleAnswerEncryptedAndKeepTheirKeys(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Timeout(3*time.Minute))
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, w := filled(t, small())
	w.Lively = w.Lively[:1]
	peer, quiet, keys := w.Lively[0], slog.New(slog.DiscardHandler), e2ee.NewMemory()
	n, err := node.Open(node.Config{Data: dir, Listen: "127.0.0.1:0", Dev: true, Logger: quiet})
	must(err)
	defer func() { must(n.Close()) }()
	o := LiveOptions{
		URL:    strings.Replace(n.URL(), "http", "ws", 1) + "/ws",
		Token:  tokens(n.URL()),
		Keys:   t.TempDir(),
		Pace:   80,
		Logger: quiet,
	}
	c, err := client.Open(client.Options{
		URL: o.URL, Logger: quiet, Encryption: keys,
		Token: func(ctx context.Context) (string, error) { return o.Token(ctx, w.Main) },
	})
	must(err)
	defer func() { must(c.Close()) }()
	room, err := c.CreateDirect(ctx, peer)
	must(err)
	must(c.Describe(ctx, room.ID, client.GroupChange{Encrypt: true}))

	// run starts the simulated user, and returns the safety number once they have answered.
	run := func() string {
		living, stop := context.WithCancel(ctx)
		gone := make(chan error, 1)
		go func() { gone <- Live(living, w, o) }()
		defer func() { stop(); must(<-gone) }()
		before, err := c.Conversation(room.ID)
		must(err)
		for ; ctx.Err() == nil; time.Sleep(500 * time.Millisecond) { // the first may be sent before they have keys
			_, err := c.SendText(room.ID, "Are you there?")
			must(err)
			v, err := c.Conversation(room.ID)
			must(err)
			messages, _, err := c.Messages(room.ID, parley.SeqRange{From: before.Last, To: v.Last})
			must(err)
			for _, m := range messages {
				if m.From == peer && m.Seq > max(before.Last, v.EncryptedSince) && m.Text() != "" {
					number, err := keys.SafetyNumber(room.ID, peer)
					must(err)
					return number
				}
			}
		}
		t.Fatal("no answer")
		return ""
	}
	if first, second := run(), run(); first != second {
		t.Errorf("the safety number changed from %s to %s with a restart", first, second)
	}
}
