package main

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/node"
)

func TestAssistantAnswers(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	config := node.Config{
		Data:        t.TempDir(),
		Listen:      "127.0.0.1:0",
		AdminListen: "127.0.0.1:0",
		Dev:         true,
		Logger:      slog.New(slog.DiscardHandler),
	}
	config.Chat.Engine.Partitions, config.Chat.Engine.HeadSize, config.Media.ReserveBytes = 8, 1<<20, 1<<20
	n, err := node.Open(config)
	check(err)
	defer func() { check(n.Close()) }()
	ctx, cancel := context.WithTimeout(t.Context(), server.Patience)
	defer cancel()
	address := strings.TrimPrefix(n.URL(), "http://")
	url := "ws://" + address + "/ws"

	token, err := server.DevToken(ctx, address, "assistant")
	check(err)
	ended := make(chan error)
	go func() { ended <- run(ctx, url, token, standIn{time.Millisecond}) }()
	defer func() {
		cancel()
		check(<-ended)
	}()

	ann, err := client.Open(client.Options{URL: url, Token: func(ctx context.Context) (string, error) {
		return server.DevToken(ctx, address, "ann")
	}})
	check(err)
	defer func() { check(ann.Close()) }()
	room, err := ann.CreateDirect(ctx, "assistant")
	testenv.Eventually(t, "the assistant's login", func() bool {
		if errors.Is(err, parley.UnknownUser) {
			room, err = ann.CreateDirect(ctx, "assistant")
		}
		return !errors.Is(err, parley.UnknownUser)
	})
	check(err)
	_, err = ann.SendText(room.ID, "Hello?")
	check(err)
	for range ann.Events(ctx) {
		messages, _, err := ann.Messages(room.ID, parley.SeqRange{From: 2})
		if check(err); len(messages) == 0 || messages[0].Streaming {
			continue
		}
		if m := messages[0]; m.Text() != "You wrote “Hello?”. "+explanation || m.ReplyTo != 1 {
			t.Errorf("the answer is %+v", m)
		}
		return
	}
	t.Fatal("no answer")
}
