package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/testenv"
)

func openApp(t *testing.T, n server, user string) *client.Client {
	t.Helper()
	_, token := askToken(t, n, "application/json", `{"user":"`+user+`"}`)
	c, err := client.Open(client.Options{
		URL: "ws" + strings.TrimPrefix(n.URL(), "http") + "/ws", Logger: quiet(),
		Token: func(context.Context) (string, error) { return token, nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	testenv.Eventually(t, "a login", func() bool { return c.User() != "" })
	return c
}

// awaitReply reads events until one shows a reply with a text. No event may show what is not a prefix of it.
func awaitReply(ctx context.Context, t *testing.T, c *client.Client, seq parley.Seq, text string, streaming bool) {
	t.Helper()
	for e := range c.Events(ctx) {
		var messages []client.Message
		switch e := e.(type) {
		case client.Received:
			messages = e.Messages
		case client.Amended:
			messages = e.Messages
		}
		for _, m := range messages {
			switch {
			case m.Seq != seq:
			case !strings.HasPrefix(text, m.Text()) || !m.EditedAt.IsZero():
				t.Fatalf("%s sees %+v, want a prefix of %q", c.User(), m, text)
			case m.Text() == text && m.Streaming == streaming:
				return
			}
		}
	}
	t.Fatalf("%s never sees %q with streaming=%v", c.User(), text, streaming)
}

// streamThrough streams a reply to a reader from the start and to one who joins in the middle, and calls interrupt after that.
func streamThrough(t *testing.T, n server, interrupt func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*late)
	defer cancel()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ann, bob := openApp(t, n, "ann"), openApp(t, n, "bob")
	check(nil, openApp(t, n, "cem").Close())
	room, err := ann.CreateGroup(ctx, "help", "bob", "cem")
	check(nil, err)
	check(bob.Watch(ctx, room.ID))
	w, err := ann.StreamReply(ctx, room.ID, client.Extras{})
	check(nil, err)
	write := func(from, to int) {
		for i := from; i < to; i++ {
			part := fmt.Appendf(nil, "🙂%d ", i)
			check(w.Write(part[:2])) // in the middle of a character
			check(w.Write(part[2:]))
		}
	}
	write(0, 100)
	awaitReply(ctx, t, bob, w.Seq(), w.Text(), true)
	cem := openApp(t, n, "cem")
	check(cem.Watch(ctx, room.ID))
	awaitReply(ctx, t, cem, w.Seq(), w.Text(), true)

	interrupt()
	write(100, 200)
	for _, reader := range []*client.Client{bob, cem} {
		awaitReply(ctx, t, reader, w.Seq(), w.Text(), true)
	}
	testenv.Eventually(t, "the stop", func() bool { // a new leader does not know of an earlier request
		check(nil, cem.StopReply(ctx, room.ID, w.Seq()))
		select {
		case <-w.Done():
			return true
		case <-time.After(100 * time.Millisecond):
			return false
		}
	})
	if _, err := w.Write([]byte("more")); !errors.Is(err, client.ErrReplyStopped) {
		t.Fatalf("Write after a stop = %v", err)
	}
	check(nil, w.Finish(ctx))
	for _, reader := range []*client.Client{ann, bob, cem} {
		awaitReply(ctx, t, reader, w.Seq(), w.Text(), false)
	}
}

func TestReaderJoinsInTheMiddleOfAReply(t *testing.T) {
	t.Parallel()
	streamThrough(t, start(t, t.TempDir(), nil), func() {})
}

func TestLeaderIsKilledInTheMiddleOfAReply(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	w := startTrio(t, func(_ int, c *ReplicaConfig) { c.Cluster.StreamTimeout = time.Hour })
	leader := w.leader()
	streamThrough(t, w.nodes[(leader+1)%3], func() {
		w.transfer(leader) // it may have changed on a busy machine
		w.kill(leader)
		w.leader(leader)
	})
}

func TestShardsSplitInTheMiddleOfAReply(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	w := startShards(t, 1, 2, func(_ int, c *ReplicaConfig) { c.Cluster.StreamTimeout = time.Hour })
	streamThrough(t, w.nodes[0], func() {
		w.split(2)
		w.split(6)
		w.awaitShards(4)
	})
}

func TestReplyEndsWithItsWriter(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), func(c *Config) { c.Cluster.StreamTimeout = time.Hour })
	bob := openApp(t, n, "bob")
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for name, end := range map[string]func(*client.Client, *client.ReplyWriter) error{
		"finish": func(_ *client.Client, w *client.ReplyWriter) error { return w.Finish(canceled) },
		"fail":   func(_ *client.Client, w *client.ReplyWriter) error { return w.Fail(canceled) },
		"close":  func(c *client.Client, _ *client.ReplyWriter) error { return c.Close() },
	} {
		ann := openApp(t, n, "ann")
		room, err := ann.CreateGroup(t.Context(), name, "bob")
		if err != nil {
			t.Fatal(err)
		}
		w, err := ann.StreamReply(t.Context(), room.ID, client.Extras{})
		if err != nil {
			t.Fatal(err)
		}
		_, err = w.Write([]byte(name))
		if err := errors.Join(err, end(ann, w)); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		testenv.Eventually(t, "the reply's end after "+name, func() bool {
			m, _, _ := bob.Messages(room.ID, parley.SeqRange{From: w.Seq(), To: w.Seq()})
			return len(m) == 1 && !m[0].Streaming && m[0].Text() == name && m[0].Failed == (name != "finish")
		})
	}
}
