package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/test/strict"
)

// importLine is a message with further fields. Its timestamp is the given second of a day.
func importLine(from string, second int, text string, fields ...string) string {
	return fmt.Sprintf(`{"from":%q,"at":%d,"text":%q%s}`+"\n",
		from, 1714521600+second, text, strings.Join(append([]string{""}, fields...), ","))
}

// eachMessage calls f with the text of each user message: "text>quoted" for a reply to one of
// the 1,000 messages before it, and "" for a deleted message.
func (a *adminClient) eachMessage(conversation string, f func(string)) {
	a.t.Helper()
	var recent [1000]string
	for after, last := uint64(0), uint64(1); after < last; {
		var page struct {
			To, Last uint64
			Messages []struct {
				Seq        uint64
				Kind, Text string
				ReplyTo    uint64 `json:"reply_to"`
			}
		}
		a.request(a.key, fmt.Sprintf("GET /admin/conversations/%s/messages?limit=200&after=%d", conversation, after), "", &page)
		for _, m := range page.Messages {
			recent[m.Seq%1000] = m.Text
			if m.ReplyTo != 0 {
				f(m.Text + ">" + recent[m.ReplyTo%1000])
			} else if m.Kind != "system" {
				f(m.Text)
			}
		}
		after, last = page.To, page.Last
		time.Sleep(2 * time.Millisecond) // the rate limit of an API key
	}
}

func (a *adminClient) wantMessages(conversation string, want ...string) {
	a.t.Helper()
	defer strict.Check(a.t)
	var got []string
	a.eachMessage(conversation, func(text string) { got = append(got, text) })
	if !slices.Equal(got, want) {
		a.t.Errorf("the conversation has %d messages %.400s, want %d %.400s",
			len(got), fmt.Sprintf("%q", got), len(want), fmt.Sprintf("%q", want))
	}
}

// imports runs an import. Its output, notices and error together must contain each of want,
// and it must fail only if one of them starts with "error: ".
func (a *adminClient) imports(conversation, input string, want ...string) {
	a.t.Helper()
	out, notices, err := a.run(input, "import", conversation)
	all := out + notices
	if err != nil {
		all += "error: " + err.Error()
	}
	missing := slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(all, w) })
	if missing || (err != nil) != slices.ContainsFunc(want, func(w string) bool { return strings.HasPrefix(w, "error: ") }) {
		a.t.Errorf("got %q, want %q", all, want)
	}
}

// through returns a client whose requests pass a proxy. For each batch of an import, the proxy
// calls batch with the batch's number and a function that forwards the request.
func (a *adminClient) through(batch func(n int32, w http.ResponseWriter, forward func(http.ResponseWriter))) *adminClient {
	a.t.Helper()
	target, err := url.Parse(a.url)
	if err != nil {
		a.t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	var batches atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			proxy.ServeHTTP(w, r)
			return
		}
		batch(batches.Add(1), w, func(w http.ResponseWriter) { proxy.ServeHTTP(w, r) })
	}))
	a.t.Cleanup(server.Close)
	return &adminClient{t: a.t, url: server.URL, key: a.key}
}

func TestImportChecksEverythingFirst(t *testing.T) {
	a := newAdminClient(t)
	group := a.group()
	var lines, want []string
	for i := range 1200 {
		lines, want = append(lines, importLine("ann", i, fmt.Sprint(i))), append(want, fmt.Sprint(i))
	}
	broken := slices.Clone(lines)
	broken[1099] = `{"from":"ann","at":"2024-13-01T00:00:00Z","text":"x"}` + "\n"
	a.imports(group, strings.Join(broken, ""), "error: nothing was imported", `line 1100: "at" is "2024-13-01T00:00:00Z"`)
	a.imports(group, "", `{"imported":0}`, "warning: the input has no messages")
	a.wantMessages(group)
	a.imports(group, strings.Join(lines, ""), `{"imported":1200}`)
	a.imports(group, "["+strings.ReplaceAll(strings.Join(lines, ","), `":`, "\":\r\n ")+"]", `{"imported":1200}`, "0 stored, 1200 already")
	a.wantMessages(group, want...)
}

func TestImportAgainAfterChanges(t *testing.T) {
	a := newAdminClient(t)
	group, ann := a.group(), a.token("ann")
	ok, one, two, three := importLine("ann", 0, "ok"), importLine("ann", 1, "one"), importLine("bob", 2, "two"), importLine("ann", 3, "three")
	a.imports(group, ok+ok+one+two+three, `{"imported":5}`)
	a.imports(group, importLine("ann", 0, "new")+ok+ok+ok+two+three, "2 stored, 4 already")
	a.wantMessages(group, "ok", "ok", "one", "two", "three", "new", "ok")

	a.imports(group, ok+ok+one+importLine("bob", 2, "too")+three,
		"line 4: warning: skipped, because it was imported as message 5 with different content")
	a.request(ann, "PATCH /conversations/"+group+"/messages/4", `{"text":"edited"}`, nil)
	a.imports(group, one, "0 stored, 1 already")
	for _, seq := range []string{"5", "6", "7"} {
		a.request(a.key, "DELETE /admin/conversations/"+group+"/messages/"+seq, "", nil)
	}
	a.imports(group, one+two+three, "line 2: warning: skipped",
		"line 3: warning: skipped, because it was imported as message 6 and then deleted")

	// A deleted message that was never imported does not account for a line.
	a.request(ann, "POST /conversations/"+group+"/messages", `{"text":"live"}`, nil)
	a.request(a.key, "DELETE /admin/conversations/"+group+"/messages/9", "", nil)
	a.imports(group, ok+ok+ok+importLine("ann", 9, "last"), "1 stored, 3 already")
	a.wantMessages(group, "ok", "ok", "edited", "", "", "", "ok", "", "last")
}

func TestImportRepliesQuoteTheirLine(t *testing.T) {
	a := newAdminClient(t)
	group := a.group()
	file := importLine("ann", 0, "hi") + importLine("zed", 1, "stranger") + importLine("bob", 2, "question") + importLine("ann", 3, "other") +
		importLine("ann", 4, "answer", `"reply_to":4`) + importLine("bob", 5, "welcome", `"reply_to":3`) +
		importLine("bob", 6, "thanks", `"reply_to":6`)
	busy := a.through(func(n int32, w http.ResponseWriter, forward func(http.ResponseWriter)) {
		if n == 2 {
			if _, _, err := a.run("", "send", "live", "--from", "bob", "--conversation", group); err != nil {
				t.Error(err)
			}
		}
		forward(w)
	})
	busy.imports(group, file, `{"imported":5}`, "line 2: rejected: unknown_user",
		"line 6: rejected: it replies to a line that was rejected", "error: rejected 2")
	a.imports(group, strings.Replace(file, "zed", "u55", 1), `{"imported":7}`)
	a.wantMessages(group, "hi", "question", "other", "live", "answer>question", "thanks>answer", "stranger", "welcome>stranger")

	group = a.group()
	a.ok("send", "live", "--from", "bob", "--conversation", group)
	a.imports(group, importLine("ann", 0, "a", `"reply_to":2`)+importLine("ann", 1, "b", `"reply_to":4`),
		`line 2: rejected: "reply_to" is 4`, "error: rejected 1")
	a.imports(group, importLine("ann", 2, "c", `"id":2`)+importLine("bob", 3, "d", `"id":3`, `"reply_to":2.0`), `"id" is not stored`)
	a.wantMessages(group, "live", "a>live", "c", "d>c")
}

func TestImportDropsBrokenLinks(t *testing.T) {
	a := newAdminClient(t)
	group := a.group()
	file := importLine("ann", 0, "a", `"id":"m2"`, `"reply_to":"m1"`) + importLine("ann", 1, "b", `"id":"m3"`, `"mentions":["zed","bob"]`) +
		importLine("ann", 2, "c", `"id":"m4"`, `"reply_to":"m3"`)
	a.imports(group, file, `{"imported":3}`,
		`line 1: warning: importing it without "reply_to"`, `line 2: warning: stored without`, `["zed"]`)
	a.imports(group, file, "0 stored, 3 already")
	a.wantMessages(group, "a", "b", "c>b")
	var page struct{ Messages []struct{ Mentions []string } }
	a.request(a.token("bob"), "GET /conversations/"+group+"/messages", "", &page)
	if got := fmt.Sprint(page.Messages); !strings.Contains(got, "{[bob]}") {
		t.Errorf("the mentions are %s, want that of bob", got)
	}
}

func TestImportSurvivesLostResponses(t *testing.T) {
	a := newAdminClient(t)
	group := a.group()
	file := importLine("ann", 0, "a") + importLine("bob", 1, "b", `"reply_to":2`) + importLine("ann", 2, "c", `"reply_to":3`)
	a.through(func(n int32, w http.ResponseWriter, forward func(http.ResponseWriter)) {
		if n != 2 {
			forward(w)
			return
		}
		forward(httptest.NewRecorder())
		http.Error(w, `{"code":1003,"name":"unavailable"}`, http.StatusServiceUnavailable)
	}).imports(group, file, "error: the import stopped after 1 of 3 messages; run it again")

	// A second run overtakes the first.
	a.through(func(_ int32, w http.ResponseWriter, forward func(http.ResponseWriter)) {
		a.imports(group, file, "1 stored, 2 already")
		forward(w)
	}).imports(group, file, "error: the import stopped", "another request has imported message 4")
	a.wantMessages(group, "a", "b>a", "c>b")
}

func TestImportFileWithFlags(t *testing.T) {
	server := newChatServer(t)
	narrow, err := auth.CreateAPIKey(server.config.Data, "import", parley.DefaultTenant, auth.ScopeMessages)
	if err != nil {
		t.Fatal(err)
	}
	a := connectAdmin(t, "http://"+server.config.Listen, server.config.Data)
	group, file := a.group(), filepath.Join(t.TempDir(), "old.json")
	if err := os.WriteFile(file, []byte(`{"from":"ann","at":"01.05.2024 14:00","text":"Gr`+"\xfc\xdf"+`e"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	a.fails("line 1: byte 0xFC is not UTF-8", "import", group, file)
	out, notices, err := a.run("", "import", group, file, "--key", narrow,
		"--encoding", "cp1252", "--timezone", "+02:00", "--date-order", "dmy", "--progress")
	if err != nil || out != "{\"imported\":1}\n" || !strings.Contains(notices, "importing") {
		t.Errorf("got %q, %q, %v", out, notices, err)
	}
	a.imports(group, importLine("ann", 12*3600, "Grüße"), "0 stored, 1 already")
	a.wantMessages(group, "Grüße")
}

func TestImportIsQuietAndKeepsFormerMembers(t *testing.T) {
	a := newAdminClient(t)
	group, ann, bob := a.group(), a.token("ann"), a.token("bob")
	wantUnread := func(token string, want int) {
		t.Helper()
		var badge struct{ Unread int }
		if a.request(token, "GET /badge", "", &badge); badge.Unread != want {
			t.Errorf("%d unread, want %d", badge.Unread, want)
		}
	}
	a.ok("remove", group, "u55")
	a.request(bob, "POST /conversations/"+group+"/messages", `{"text":"live"}`, nil)
	a.imports(group, importLine("u55", 0, "a", `"metadata":{"n": 12345678901234567890}`)+
		importLine("u55", 1, "x", `"metadata":{"n":"`+strings.Repeat("x", parley.MetadataMax)+`"}`)+
		importLine("u55", 2, "b")+importLine("ann", 3, "c"),
		"line 2: rejected: too_large", "error: rejected 1")
	a.wantMessages(group, "live", "a", "b", "c")
	wantUnread(bob, 0)
	var page json.RawMessage
	a.request(bob, "GET /conversations/"+group+"/messages", "", &page)
	if !strings.Contains(string(page), `"metadata":{"n":12345678901234567890}`) {
		t.Errorf("no metadata in %s", page)
	}

	// The REST default and --notify leave messages unread, and a quiet import does not hide them.
	a.request(a.key, "POST /admin/conversations/"+group+"/messages",
		`{"after":6,"messages":[{"from":"ann","at":"2024-05-02T00:00:00Z","text":"d"}]}`, nil)
	if _, _, err := a.run(importLine("ann", 4, "e"), "import", group, "--notify"); err != nil {
		t.Fatal(err)
	}
	wantUnread(bob, 2)
	a.imports(group, importLine("u55", 5, "f"))
	wantUnread(bob, 3)
	wantUnread(ann, 4) // ann never read "live", so a, b and f are unread too
}
