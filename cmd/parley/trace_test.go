package main

import (
	"bytes"
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/access/auth"
)

// traced is what `parley trace` prints.
func traced(t *testing.T, args ...string) (string, error) {
	t.Helper()
	var out bytes.Buffer
	cmd := traceCommand()
	cmd.SetArgs(args)
	cmd.SetOut(&out)
	cmd.SetErr(&out)
	cmd.SilenceUsage = true
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err := cmd.ExecuteContext(ctx)
	return out.String(), err
}

// A message that was sent over HTTP has a way, too: it begins where it was asked for.
func TestTrace(t *testing.T) {
	t.Setenv(keyVariable, "") // who has followed docs/backend/rest.md has one
	server := newChatServer(t)
	key, err := auth.CreateAPIKey(server.config.Data, "test", 0, auth.ScopeConversations, auth.ScopeMessages)
	if err != nil {
		t.Fatal(err)
	}
	url := "http://" + server.config.Listen
	o := operator{url: url, key: key, out: &bytes.Buffer{}}
	if err := o.call(t.Context(), "POST", "/messages", map[string]any{"from": "news", "users": []string{"bob"}, "text": "x"}, ""); err == nil {
		t.Fatal("bob is known before he came")
	}
	if err := o.call(t.Context(), "POST", "/conversations", map[string]any{"as": "ann", "kind": "group", "title": "secret"}, ""); err != nil {
		t.Fatal(err)
	}
	id := regexp.MustCompile(`"id":"([0-9a-f-]+)"`).FindStringSubmatch(o.out.(*bytes.Buffer).String())[1]
	// The timings are recorded after the reply has left.
	var text string
	for end := time.Now().Add(time.Minute); !strings.Contains(text, " ms ") && time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if text, err = traced(t, "--url", url, "--key", key, id, "1"); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{"message 1 of " + id + ", from ann, ", "disk write started\n", "synced to disk\n", "recipients: 0, delivered: 0, read: 0\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	if strings.Contains(text, "secret") {
		t.Errorf("it tells what the message says:\n%s", text)
	}
	if text, err := traced(t, "--url", url, "--key", key, id, "2"); err == nil || !strings.Contains(err.Error(), "messages 1 to 1") {
		t.Errorf("a message to come: %v\n%s", err, text)
	}
	for _, args := range [][]string{{id}, {id, "0", "--key", key}, {id, "x", "--key", key}, {id, "1"}} {
		if _, err := traced(t, args...); !errors.Is(err, errUsage) {
			t.Errorf("%v: %v", args, err)
		}
	}
}
