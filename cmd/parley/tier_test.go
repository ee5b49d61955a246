package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/node"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

// TestTier has a server with messages of last year move them to its archive, and say so.
func TestTier(t *testing.T) {
	dir, archive := filepath.Join(t.TempDir(), "data"), t.TempDir()
	past := time.Now().Add(-800 * 24 * time.Hour)
	s, err := chat.Open(vfs.Default, dir, chat.Options{Engine: engine.Options{Partitions: 8, HeadSize: 1 << 20, ScrubEvery: -1, Now: func() time.Time { return past }}})
	if err != nil {
		t.Fatal(err)
	}
	writer := parley.Identity{User: parley.UserID{1}}
	if err := s.CreateDirects(t.Context(), 0, [2]parley.UserID{{1}, {2}}); err != nil {
		t.Fatal(err)
	}
	room, stream := parley.DirectConversation(0, parley.UserID{1}, parley.UserID{2}), s.NewStream()
	for n := range segment.PageMessages {
		if _, err := s.Send(t.Context(), writer, parley.Draft{Conversation: room, Stream: stream, Number: parley.Number(n + 1), Kind: parley.KindText, Body: []byte("long ago")}); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if out, code := output(t, "tier", "plan", "--data", dir); code != 1 || strings.Contains(out, "TIER") {
		t.Errorf("without a server: %d, %q", code, out)
	}

	c := node.Config{Data: dir, Listen: "127.0.0.1:0", Dev: true}
	c.Chat.Engine.HeadSize, c.Chat.Engine.ArchiveAfter = 1<<20, 400*24*time.Hour
	if c.Chat.Engine.Archive, err = object.Open(archive); err != nil {
		t.Fatal(err)
	}
	n, err := node.Open(c)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	picture := filepath.Join(t.TempDir(), "tiers.svg")
	for _, step := range []struct {
		args []string
		want []string
	}{
		{[]string{"run"}, nil},
		{[]string{"plan"}, []string{"cold  ", "already archived"}},
		{[]string{"stats", "--per-day", "1000000", "--svg", picture}, []string{"cold      1        50", "after 5 years of 1000000 messages a day: "}},
	} {
		out, code := output(t, append(append([]string{"tier"}, step.args...), "--data", dir)...)
		if code != 0 {
			t.Errorf("%v: %d, %q", step.args, code, out)
		}
		for _, want := range step.want {
			if !strings.Contains(out, want) {
				t.Errorf("%v says %q, without %q", step.args, out, want)
			}
		}
	}
	if b, err := os.ReadFile(picture); err != nil || !strings.Contains(string(b), "cold: ") {
		t.Errorf("the picture: %v, %.100q", err, b)
	}
}
