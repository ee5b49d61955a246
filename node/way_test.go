package node

import (
	"encoding/json"
	"io"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

const secret = "nobody but bob reads this"

// talk has ann send bob a message, which he acknowledges, and returns the conversation.
func talk(t *testing.T, ofAnn, ofBob server) string {
	t.Helper()
	defer strict.Check(t)
	ann, bob := connect(t, ofAnn, "ann", wire.Binary), connect(t, ofBob, "bob", wire.JSON)
	bob.ask(&wire.Request{Profiles: &wire.GetProfiles{}}) // the store has heard of his session
	room := ann.direct("bob")
	if m := ann.send(room, ann.conn.Welcome().Stream, 1, secret); m.Sent == nil {
		t.Fatalf("receipt = %v", m)
	}
	bob.await(strict.Marker+"the message", func(m *wire.ServerMessage) bool { return m.Message != nil && m.Message.Text == secret })
	bob.ask(&wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: room, Delivered: 1}}}})
	return parley.ConversationID(room).String()
}

func askWay(t *testing.T, at server, key, conversation, message string) (status int, body string) {
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), "GET", at.URL()+"/v1/admin/conversations/"+conversation+"/messages/"+message+"/way", nil)
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("Authorization", "Bearer "+key)
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Body.Close() }()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return r.StatusCode, string(b)
}

func wayOf(t *testing.T, at server, key, conversation string) (w rest.Way) {
	t.Helper()
	status, b := askWay(t, at, key, conversation, "1")
	if status != http.StatusOK {
		t.Fatalf("%d %s", status, b)
	}
	if strings.Contains(b, secret) {
		t.Errorf("the message is shown: %s", b)
	}
	if err := json.Unmarshal([]byte(b), &w); err != nil {
		t.Fatal(err)
	}
	return w
}

func apiKey(t *testing.T, n *Node, tenant parley.TenantID, scope auth.Scope) string {
	t.Helper()
	key, err := auth.CreateAPIKey(n.config.Data, "test", tenant, scope)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// ms is when a step was, and fails where there is none.
func ms(t *testing.T, w *rest.Way, step string) float64 {
	t.Helper()
	for _, s := range w.Steps {
		if s.Step == step {
			return s.Ms
		}
	}
	t.Fatalf("no step %q in %+v", step, w.Steps)
	return 0
}

// An operator sees when a message was where, and who has it. What the histograms add up
// is the same.
func TestWayOfMessage(t *testing.T) {
	n := start(t, t.TempDir(), nil)
	began := time.Now()
	conversation := talk(t, n, n)
	w := wayOf(t, n, apiKey(t, n, 0, auth.ScopeConversations), conversation)
	if w.From != "ann" || w.Members != 2 || w.Delivered != 1 || w.Read != 0 || len(w.Missing) != 0 || w.Sockets != "known" {
		t.Errorf("%+v", w)
	}
	last := 0.0
	for _, s := range w.Steps {
		if s.Ms < last || s.At.Before(began.Add(-time.Second)) || s.At.After(time.Now().Add(time.Second)) {
			t.Errorf("step %+v after %v ms", s, last)
		}
		last = s.Ms
	}
	readers := map[string]bool{}
	for _, l := range w.Left {
		readers[l.User] = l.Receipt
		if l.Ms < ms(t, &w, "applied") {
			t.Errorf("left before it was applied: %+v of %+v", l, w)
		}
	}
	if receipt, ok := readers["ann"]; len(w.Left) != 2 || w.Sessions != 2 || !ok || !receipt || readers["bob"] {
		t.Errorf("left for %+v", w.Left)
	}
	s := n.Stats()
	for _, c := range []struct {
		stage    *timing.Histogram
		from, to string
	}{
		{&s.Gateway.Stages.In, "reading", "read"}, {&s.Engine.Stages.Admission, "decoded", "proposed"},
		{&s.Engine.Stages.Log, "proposed", "writing"}, {&s.Engine.Stages.Sync, "writing", "durable"},
		{&s.Engine.Stages.Apply, "durable", "applied"}, {&s.Engine.Stages.Tell, "applied", "told"},
	} {
		took := ms(t, &w, c.to) - ms(t, &w, c.from)
		if c.stage.Count != 1 || math.Abs(c.stage.Sum.Seconds()*1e3-took) > 0.002 {
			t.Errorf("from %s to %s it took %.3f ms; the histogram has %d messages and %v", c.from, c.to, took, c.stage.Count, c.stage.Sum)
		}
	}
	if out := s.Gateway.Stages.Out; out.Count < 2 || out.Sum <= 0 || out.Sum > time.Since(began)*time.Duration(out.Count) {
		t.Errorf("writes took %v, of %d frames", out.Sum, out.Count)
	}
}

// The message is there after a restart, and its times are not.
func TestWayIsForgotten(t *testing.T) {
	testenv.SkipSlow(t)
	dir := t.TempDir()
	n := start(t, dir, nil)
	conversation := talk(t, n, n)
	key := apiKey(t, n, 0, auth.ScopeConversations)
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	n = start(t, dir, nil)
	if w := wayOf(t, n, key, conversation); len(w.Steps) != 0 || w.Sockets != "unknown" || w.From != "ann" || w.Delivered != 1 {
		t.Errorf("%+v", w)
	}
}

// With gateways the way through the store is known, and what the sockets did is not.
func TestWayThroughGateways(t *testing.T) {
	dir := t.TempDir()
	n := start(t, dir, split)
	one, two := startGateway(t, dir, "1", "127.0.0.1:0"), startGateway(t, dir, "2", "127.0.0.1:0")
	conversation := talk(t, one, two)
	w := wayOf(t, one, apiKey(t, n, 0, auth.ScopeConversations), conversation)
	if w.Sockets != "elsewhere" || len(w.Left) != 0 || w.Steps[0].Step != "decoded" || ms(t, &w, "told") <= 0 || w.Delivered != 1 {
		t.Errorf("%+v", w)
	}
}

// Who has no key with the scope learns nothing, not even whether there is such a message.
func TestWayIsForOperators(t *testing.T) {
	strict.Test(t)
	n := start(t, t.TempDir(), nil)
	conversation := talk(t, n, n)
	_, ann := askToken(t, n, "application/json", `{"user":"ann"}`)
	for _, c := range []struct {
		who, key, message string
		status            int
	}{
		{"nobody", "", "1", http.StatusUnauthorized},
		{"the author", ann, "1", http.StatusUnauthorized},
		{"a key that reads what users see", apiKey(t, n, 0, auth.ScopeRead), "1", http.StatusForbidden},
		{"a key of another tenant", apiKey(t, n, 7, auth.ScopeConversations), "1", http.StatusNotFound},
		{"an operator, of a message to come", apiKey(t, n, 0, auth.ScopeConversations), "2", http.StatusUnprocessableEntity},
	} {
		status, b := askWay(t, n, c.key, conversation, c.message)
		if status != c.status || strings.Contains(b, "bob") {
			t.Errorf("%s: %d %s, want %d", c.who, status, b, c.status)
		}
	}
}
