package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// What docs/backend/rest.md shows runs as it stands, but for the address, and prints what it
// says.
func TestRESTExamples(t *testing.T) {
	testenv.Require(t, "bash", "curl", "jq")
	page, err := os.ReadFile("../../docs/backend/rest.md")
	if err != nil {
		t.Fatal(err)
	}
	script, want := "", ""
	for _, block := range regexp.MustCompile("(?s)```(sh|text)\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		if block[1] == "sh" {
			script += block[2]
		} else {
			want += block[2]
		}
	}
	if want == "" {
		t.Fatal("the page has no examples")
	}
	if got := cloneOf(t, newChatServer(t))(script); got != want {
		t.Errorf("the examples print\n%s\nand the page says\n%s", got, want)
	}
}

// What docs/backend/authentication.md asks a server for runs as it stands, too: users are there who never
// logged in, and one who is shut out hears it at once.
func TestAuthExamples(t *testing.T) {
	testenv.Require(t, "bash", "curl", "jq")
	page, err := os.ReadFile("../../docs/backend/authentication.md")
	if err != nil {
		t.Fatal(err)
	}
	var asks []string
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		if strings.Contains(block[1], "$URL") {
			asks = append(asks, block[1])
		}
	}
	if len(asks) != 2 {
		t.Fatalf("%d examples, want one that brings users and one that shuts one out", len(asks))
	}
	server := newChatServer(t)
	ann := startTalker(t, chatFlags{as: "u7f3a", url: server.url()})
	ann.sees("* online")
	cloneOf(t, server)(strings.Join(asks, ""))
	if err := <-ann.done; !errors.Is(err, client.ErrRevoked) {
		t.Errorf("ann ended with %v", err)
	}
	cat := startTalker(t, chatFlags{as: "cat", url: server.url()})
	cat.sees("* online")
	cat.types("/to u91c2")
	cat.sees("[u91c2] open")
	cat.leaves()
}

// cloneOf makes a folder like a clone in which the server was started. What it returns runs
// a script there, and returns what that prints.
func cloneOf(t *testing.T, s *chatServer) func(script string) string {
	t.Helper()
	folder := t.TempDir()
	if err := os.Symlink(s.config.Data, filepath.Join(folder, "data")); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	if err := server.Link(filepath.Join(folder, "bin")); err != nil {
		t.Fatal(err)
	}
	return func(script string) string {
		t.Helper()
		const address = "127.0.0.1:8080"
		if !strings.Contains(script, address) {
			t.Fatal("the examples ask no server")
		}
		shell := exec.CommandContext(ctx, "bash", "-c", "set -euo pipefail\n"+strings.ReplaceAll(script, address, s.config.Listen))
		shell.Dir = folder
		var said strings.Builder
		shell.Stderr = &said
		got, err := shell.Output()
		if err != nil {
			t.Errorf("%v: %s", err, said.String())
		}
		return string(got)
	}
}
