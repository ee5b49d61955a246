package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/node"
)

func newEventsAdmin(t *testing.T, webhooks ...node.Webhook) (*chatServer, *adminClient) {
	t.Helper()
	server := newChatServer(t)
	server.end()
	server.config.Events.Feed, server.config.Webhooks = true, webhooks
	server.start()
	return server, connectAdmin(t, "http://"+server.config.Listen, server.config.Data)
}

// eventTexts returns the message texts in the output of "parley admin events".
func (a *adminClient) eventTexts(out string) (texts []string) {
	a.t.Helper()
	for line := range strings.Lines(out) {
		var event struct{ Data struct{ Text string } }
		a.decode(line, &event)
		texts = append(texts, event.Data.Text)
	}
	return texts
}

// followEvents runs "parley admin events --follow" until ctx ends.
func (a *adminClient) followEvents(ctx context.Context, out io.Writer, args ...string) <-chan error {
	root := rootCommand()
	root.SetArgs(append([]string{"admin", "--url", a.url, "--key", a.key, "events", "--follow"}, args...))
	root.SetOut(out)
	root.SetErr(io.Discard)
	ended := make(chan error, 1)
	go func() { ended <- root.ExecuteContext(ctx) }()
	return ended
}

func TestAdminEvents(t *testing.T) {
	var deliveries atomic.Int32
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { deliveries.Add(1) }))
	t.Cleanup(receiver.Close)
	_, a := newEventsAdmin(t, node.Webhook{Name: "crm", URL: receiver.URL, Secret: "whsec_" + strings.Repeat("c2VjcmV0", 4), BatchSize: 1})
	group, file := a.group(), filepath.Join(t.TempDir(), "cursor")
	const hostile = "\x1b[2J\u009b2J\x7f\u202e\u2028\nGrüße 👋"
	for _, text := range []string{hostile, "second"} {
		a.ok("send", text, "--from", "ann", "--conversation", group)
		out := a.ok("events", "--types", "message.created,member.*", "--cursor-file", file)
		if got := a.eventTexts(out); !slices.Equal(got, []string{text}) || strings.ContainsFunc(strings.TrimSuffix(out, "\n"), chatBad) {
			t.Errorf("after sending %q, the output is %q", text, out)
		}
	}
	stored, err := os.ReadFile(file)
	if err == nil { // as an editor on Windows saves it
		err = os.WriteFile(file, []byte("\ufeff"+strings.TrimSpace(string(stored))+"\r\n"), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if out := a.ok("events", "--cursor", "oldest", "--cursor-file", file) + a.ok("events", "--cursor", "now"); out != "" {
		t.Errorf("events were printed again: %q", out)
	}
	if got := a.eventTexts(a.ok("events")); len(got) != 6 { // three users, the group and two messages
		t.Errorf("the whole feed has %q", got)
	}

	a.fails("unknown event type", "events", "--follow", "--types", "message.sent")
	a.fails("invalid cursor", "events", "--follow", "--cursor", "yesterday")
	a.fails("not a cursor file", "events", "--cursor-file", t.TempDir())
	a.fails("--cursor-file", "events", "--cursor-file", filepath.Join(t.TempDir(), "missing", "cursor"))
	a.fails(`no event consumer named "a/b"`, "events", "replay", "a/b", "--cursor", "now")
	for _, args := range [][]string{
		{"--cursor", ""},
		{"--cursor-file", ""},
		{"--url", "example"},
		{"--key", ""},
		{"replay", "x", "--cursor", ""},
	} {
		t.Setenv(keyVariable, "")
		if _, _, err := a.run("", append([]string{"events"}, args...)...); !errors.Is(err, errUsage) {
			t.Errorf("%q: got %v, want a usage error", args, err)
		}
	}

	published := func(want int) func() bool {
		return func() bool {
			return strings.Contains(a.ok("events", "consumers"), fmt.Sprintf(`"published":%d,`, want))
		}
	}
	testenv.Eventually(t, "the deliveries", published(6))
	a.ok("events", "replay", "webhook:crm", "--cursor", "oldest")
	testenv.Eventually(t, "the replay", published(12))
	if n := deliveries.Load(); n != 12 {
		t.Errorf("the webhook got %d requests, want 12", n)
	}
}

func TestAdminEventsFollowsARestart(t *testing.T) {
	server, a := newEventsAdmin(t)
	group, file, out := a.group(), filepath.Join(t.TempDir(), "cursor"), &talker{}
	a.ok("send", "too early", "--from", "ann", "--conversation", group)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := a.followEvents(ctx, out, "--cursor", "now", "--cursor-file", file)
	testenv.Eventually(t, "the first cursor", func() bool { _, err := os.Stat(file); return err == nil })
	for _, text := range []string{"before", "after"} {
		if text == "after" {
			server.end()
			server.start()
			http.DefaultClient.CloseIdleConnections()
		}
		a.ok("send", text, "--from", "ann", "--conversation", group)
		testenv.Eventually(t, text, func() bool { return strings.Contains(out.text(), text) })
	}
	stop()
	if err, got := <-ended, a.eventTexts(out.text()); err != nil || !slices.Equal(got, []string{"before", "after"}) {
		t.Errorf("printed %q and ended with %v", got, err)
	}

	// A closed pipe is noticed both by a write and while there is nothing to write.
	for _, cursor := range []string{"oldest", "now"} {
		r, w, err := os.Pipe()
		err = errors.Join(err, r.Close())
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(<-a.followEvents(t.Context(), w, "--cursor", cursor), w.Close()); err != nil {
			t.Errorf("from %s into a closed pipe: %v", cursor, err)
		}
	}
}

func TestAdminEventsRetriesOnlyTemporaryFailures(t *testing.T) {
	responses := []struct {
		status int
		body   string
	}{
		{http.StatusServiceUnavailable, "starting"},
		{http.StatusTooManyRequests, `{"code":1001,"name":"overloaded"}`},
		{http.StatusOK, `{"events":[{"id":"1"}],"cursor":"a"}`},
		{http.StatusOK, `{"events":[{"id":"2"}],`}, // cut off
		{http.StatusOK, `{"events":[{"id":"2"}],"cursor":"b"}`},
		{http.StatusUnauthorized, `{"code":3001,"name":"bad_token"}`},
	}
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		i := min(int(requests.Add(1)), len(responses)) - 1
		if want := []string{"oldest", "oldest", "oldest", "a", "a", "b"}[i]; r.URL.Query().Get("cursor") != want {
			t.Errorf("request %d is %s, want the cursor %s", i, r.URL, want)
		}
		if strings.HasSuffix(responses[i].body, ",") {
			w.Header().Set("Content-Length", "1000")
		}
		w.WriteHeader(responses[i].status)
		_, _ = fmt.Fprint(w, responses[i].body)
	}))
	defer server.Close()
	a := &adminClient{t: t, url: server.URL, key: "key"}
	if out := a.fails("bad_token", "events", "--follow"); out != "{\"id\":\"1\"}\n{\"id\":\"2\"}\n" {
		t.Errorf("printed %q", out)
	}
}
