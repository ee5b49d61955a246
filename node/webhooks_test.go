package node

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

const (
	webhookSecret    = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
	webhookSecretNew = "whsec_ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4"
)

// webhookRequest is what a webhookReceiver got, and what it answered.
type webhookRequest struct {
	Headers map[string]string `json:"headers"`
	Body    string            `json:"body"`
	status  int
	events  []webhookEvent
}

type webhookEvent struct {
	ID, Type string
	Data     struct{ Text, Redacted string }
}

// webhookReceiver records requests. With the status 0 it never answers.
type webhookReceiver struct {
	url    string
	status atomic.Int64

	mu  sync.Mutex
	got []webhookRequest
}

func newWebhookReceiver(t *testing.T, status int64) *webhookReceiver {
	r := &webhookReceiver{}
	r.status.Store(status)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, err := io.ReadAll(q.Body)
		if err != nil {
			return // the node was closed
		}
		got := webhookRequest{Headers: map[string]string{}, Body: string(body), status: int(r.status.Load())}
		for name := range q.Header {
			got.Headers[strings.ToLower(name)] = q.Header.Get(name)
		}
		if err := json.Unmarshal(body, &got.events); err != nil {
			t.Errorf("%v in %s", err, body)
		}
		r.mu.Lock()
		r.got = append(r.got, got)
		r.mu.Unlock()
		if got.status == 0 {
			<-q.Context().Done()
			return
		}
		w.WriteHeader(got.status)
	}))
	t.Cleanup(server.Close)
	r.url = server.URL
	return r
}

func (r *webhookReceiver) endpoint(name string, types ...string) Webhook {
	return Webhook{Name: name, URL: r.url, Secret: webhookSecret, Types: types}
}

func (r *webhookReceiver) requests() []webhookRequest {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.got)
}

// accepted returns each accepted event's text, or else its redaction, or else its type.
func (r *webhookReceiver) accepted() (list []string) {
	for _, q := range r.requests() {
		for _, e := range q.events {
			if what := e.Data.Text + e.Data.Redacted; q.status == http.StatusOK && what != "" {
				list = append(list, what)
			} else if q.status == http.StatusOK {
				list = append(list, e.Type)
			}
		}
	}
	return list
}

// expect waits until the receiver has accepted exactly these events.
func (r *webhookReceiver) expect(t *testing.T, want ...string) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprint(want), func() bool { return len(r.accepted()) >= len(want) })
	if got := r.accepted(); !slices.Equal(got, want) {
		t.Fatalf("received %q, want %q", got, want)
	}
}

func webhookStats(n *Node, name string) events.ConsumerStats {
	all := n.consumers.hub.Stats().Consumers
	return all[slices.IndexFunc(all, func(s events.ConsumerStats) bool { return s.Name == name })]
}

func withWebhooks(list ...Webhook) func(*Config) { return func(c *Config) { c.Webhooks = list } }

// webhookGroup is a group that the user ann acts in through the REST API.
type webhookGroup struct {
	t           *testing.T
	node        *Node
	token, path string
}

func newWebhookGroup(t *testing.T, n *Node, tenant int) *webhookGroup {
	g := &webhookGroup{t: t, node: n}
	_, g.token = askToken(t, n, "application/json", fmt.Sprintf(`{"user":"ann","tenant":%d}`, tenant))
	g.path = "/conversations/" + g.field("id", askHTTP(t, n, g.token, "POST /conversations", `{"kind":"group","title":"Lunch"}`))
	return g
}

func (g *webhookGroup) field(name string, object []byte) string {
	g.t.Helper()
	var fields map[string]any
	if err := json.Unmarshal(object, &fields); err != nil {
		g.t.Fatal(err)
	}
	return fmt.Sprint(fields[name])
}

func (g *webhookGroup) do(method, path, body string) []byte {
	g.t.Helper()
	return askHTTP(g.t, g.node, g.token, method+" "+g.path+path, body)
}

func (g *webhookGroup) send(text string) (path string) {
	g.t.Helper()
	return "/messages/" + g.field("seq", g.do("POST", "/messages", `{"text":`+strconv.Quote(text)+`}`))
}

func TestWebhookRetryOmitsDeletedText(t *testing.T) {
	t.Parallel()
	r := newWebhookReceiver(t, http.StatusServiceUnavailable)
	g := newWebhookGroup(t, start(t, t.TempDir(), withWebhooks(r.endpoint("", "message.*"))), 0)
	message := g.send("regrettable")
	testenv.Eventually(t, "the first attempt", func() bool { return len(r.requests()) > 0 })
	g.do("DELETE", message+"?everyone=true", "")
	first, before := r.requests()[0], len(r.requests())
	testenv.Eventually(t, "a retry with a later timestamp", func() bool {
		all := r.requests()
		last := all[len(all)-1]
		return len(all) > before && last.events[0].Data.Redacted != "" && last.Headers["webhook-timestamp"] > first.Headers["webhook-timestamp"]
	})
	r.status.Store(http.StatusOK)
	if err := g.node.consumers.hub.Replay(t.Context(), "webhook", ""); err != nil { // ends the backoff
		t.Fatal(err)
	}
	r.expect(t, "deleted", "parley.message.deleted.v1")
	all := r.requests()
	for _, q := range all[:len(all)-1] {
		if q.Headers["webhook-id"] != first.Headers["webhook-id"] || q.events[0].ID != first.events[0].ID {
			t.Errorf("retry %v differs from %v", q, first)
		}
	}
	if id := first.Headers["webhook-id"]; first.events[0].Data.Text != "regrettable" || all[len(all)-1].Headers["webhook-id"] == id {
		t.Errorf("first request %v, last request %v", first, all[len(all)-1])
	}
}

func TestWebhooksAreIndependentAndFiltered(t *testing.T) {
	t.Parallel()
	all, seventh, stalling := newWebhookReceiver(t, http.StatusOK), newWebhookReceiver(t, http.StatusOK), newWebhookReceiver(t, 0)
	dead := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	t.Cleanup(dead.Close)
	n := start(t, t.TempDir(), withWebhooks(
		Webhook{Name: "dead", URL: dead.URL, Secret: webhookSecret},
		Webhook{Name: "stalling", URL: stalling.url, Secret: webhookSecret, Timeout: 5 * time.Minute},
		Webhook{Name: "seventh", URL: seventh.url, Secret: webhookSecret, Types: []string{"message.created"}, Tenants: []parley.TenantID{7}},
		all.endpoint(""),
	))
	ours, theirs := newWebhookGroup(t, n, 0), newWebhookGroup(t, n, 7)
	testenv.Eventually(t, "both faults", func() bool { return len(stalling.requests()) > 0 && webhookStats(n, "webhook:dead").Failures > 0 })
	ours.send("ours")
	theirs.send("theirs")
	const user, group = "parley.user.created.v1", "parley.conversation.created.v1"
	all.expect(t, user, group, user, group, "ours", "theirs")
	seventh.expect(t, "theirs")
}

func TestWebhookSuspensionReplayAndRestart(t *testing.T) {
	t.Parallel()
	dir, r := t.TempDir(), newWebhookReceiver(t, http.StatusGone)
	endpoint := r.endpoint("crm", "message.created")
	endpoint.BatchSize = 2
	g := newWebhookGroup(t, start(t, dir, withWebhooks(endpoint)), 0)
	replay := func(cursor string, published uint64) {
		t.Helper()
		if err := g.node.consumers.hub.Replay(t.Context(), "webhook:crm", cursor); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, "the replay", func() bool { return webhookStats(g.node, "webhook:crm").Published == published })
	}
	g.send("a")
	testenv.Eventually(t, "the suspension", func() bool { return webhookStats(g.node, "webhook:crm").Suspended })
	g.send("b")
	g.send("c")
	r.status.Store(http.StatusOK)
	replay("", 3)
	replay(events.Oldest, 6)
	r.expect(t, "a", "b", "c", "a", "b", "c")
	for i, q := range r.requests() {
		if len(q.events) > 2 || (q.status == http.StatusGone) != (i == 0) {
			t.Errorf("request %d has %d events and the status %d", i, len(q.events), q.status)
		}
	}

	r.status.Store(http.StatusInternalServerError)
	g.send("pending")
	if err := g.node.Close(); err != nil {
		t.Fatal(err)
	}
	moved := newWebhookReceiver(t, http.StatusOK)
	g.node = start(t, dir, withWebhooks(moved.endpoint("crm", "message.created")))
	g.send("new")
	moved.expect(t, "pending", "new")
}

func TestInvalidWebhooksStopTheStart(t *testing.T) {
	t.Parallel()
	dir, r := t.TempDir(), newWebhookReceiver(t, http.StatusOK)
	var many []Webhook
	for i := range 33 {
		many = append(many, r.endpoint(strconv.Itoa(i)))
	}
	for want, list := range map[string][]Webhook{
		"more than 32 webhooks":            many,
		`named "webhook:a"`:                {r.endpoint("a"), r.endpoint("a")},
		"webhook: secret: no secret found": {{URL: r.url}},
	} {
		c := Config{Data: dir, Listen: "127.0.0.1:0", Dev: true, Logger: quiet(), Webhooks: list}
		c.Chat.Engine.Partitions, c.Chat.Engine.HeadSize = 8, 1<<20
		if _, err := Open(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// webhookModules returns the directory of the npm packages that check webhooks.
func webhookModules(t *testing.T) string {
	t.Helper()
	testenv.Require(t, "node", "tools/js/node_modules/standardwebhooks")
	dir, err := filepath.Abs("../tools/js/node_modules")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// causeEveryEvent produces every type and field, apart from a gap, message.expired and conversation.unread.
func causeEveryEvent(t *testing.T, g *webhookGroup, key string) {
	admin := func(what, body string) []byte { return askHTTP(t, g.node, key, what, body) }
	admin("POST /admin/users", `{"users":[{"user":"bob"},{"user":"cem","name":"Cem"},{"user":"shop","service":true}]}`)
	ann, cem := connectGroupDevice(t, g.node, "ann", 1), connectGroupDevice(t, g.node, "cem", 1)
	createRoom(&wire.Create{Peer: "cem"}, ann, cem)
	ann.seal(cem)
	cem.must(cem.callAction(ann.startCall(), wire.CallAction_CALL_ACTION_DECLINE))
	cem.must(cem.handshake(createGroup, ann)) // a reset
	if err := errors.Join(ann.conn.Close(), cem.conn.Close()); err != nil {
		t.Fatal(err)
	}
	admin("POST /admin/conversations", `{"as":"ann","kind":"channel","title":"News","external_id":"news","metadata":{"a":1}}`)
	admin("POST /admin/messages", `{"from":"bob","users":["ann"],"text":"direct"}`)
	_, bob := askToken(t, g.node, "application/json", `{"user":"bob"}`)
	askHTTP(t, g.node, bob, "PUT /blocks/ann", "")
	admin("POST /admin/messages", `{"from":"ann","users":["bob"],"text":"blocked"}`)
	askHTTP(t, g.node, bob, "DELETE /blocks/ann", "")
	g.do("POST", "/members", `{"users":["bob"]}`)
	g.do("POST", "/members", `{"users":["cem"],"share_history":true}`)
	g.do("PUT", "/members/bob/role", `{"role":"admin"}`)
	g.do("PATCH", "", `{"title":"Dinner","description":"Where?","picture":"x","metadata":{"b":2},"policy":{"members_add":true}}`)
	seq := g.field("seq",
		g.do("POST", "/messages", `{"text":"\"Grüße\"\n<🍕>","reply_to":1,"forwarded":true,"mentions":["bob"],"metadata":{"c":[3]}}`))
	g.do("PATCH", "/messages/"+seq, `{"text":"edited"}`)
	admin("PATCH /admin"+g.path+"/messages/"+seq, `{"text":"corrected"}`)
	g.do("PUT", "/messages/"+seq+"/reaction", `{"emoji":"👍"}`)
	g.do("DELETE", "/messages/"+seq+"/reaction", "")
	poll := "/messages/" + g.field("seq",
		g.do("POST", "/messages", `{"text":"Lunch?","card":{"type":"poll","question":"Lunch?","options":["Yes","No"]}}`))
	g.do("PUT", poll+"/pin", "")
	g.do("DELETE", poll+"/pin", "")
	g.do("PUT", poll+"/vote", `{"options":[1]}`)
	g.do("POST", poll+"/close-poll", "")
	file := fileOver()
	ticket := g.do("POST", "/media", fmt.Sprintf(`{"size":%d,"type":"image/gif","sha256":"%x"}`, len(file), sha256.Sum256(file)))
	if status, _, body := do(t, "PUT", g.node.URL()+g.field("url", ticket), file, ""); status != http.StatusCreated {
		t.Fatalf("upload: %d %s", status, body)
	}
	described := base64.StdEncoding.EncodeToString([]byte(`{"caption":"Menu","files":[{"kind":"image","name":"menu.gif"}]}`))
	picture := g.do("POST", "/messages", `{"kind":"image","data":"`+described+`","media":["`+g.field("media", ticket)+`"]}`)
	admin("POST /admin"+g.path+"/messages",
		`{"after":`+g.field("seq", picture)+`,"messages":[{"from":"bob","at":"2024-05-01T12:00:00Z","text":"old"}]}`)
	askHTTP(t, g.node, bob, "PUT "+g.path+"/marks", `{"read":`+seq+`}`)
	askHTTP(t, g.node, bob, "POST "+g.path+"/reports", `{"messages":[`+seq+`],"reason":"spam"}`)
	g.do("DELETE", g.send("oops")+"?everyone=true", "")
	admin("POST /admin"+g.path+"/send",
		`{"from":"shop","text":"paid","notice":true,"silent":true,"mentions_everyone":true,"card":{"type":"shop.order"}}`)
	reply := g.field("seq", admin("POST /admin"+g.path+"/replies", `{"from":"ann","markdown":true,"thread_only":true,"thread":`+seq+`}`))
	admin("POST /admin"+g.path+"/replies/"+reply+"/finish", `{"text":"**half","failed":true}`)
	admin("PATCH /admin"+g.path+"/controls", `{"frozen":true,"locked":true,"slow_mode":1,"permissions":{"invite":"nobody"}}`)
	admin("PATCH /admin"+g.path+"/controls", `{"frozen":false}`)
	admin("POST /admin/conversations", `{"kind":"channel","title":"Final","controls":{"public":true}}`)
	g.do("PUT", "/members/cem/silence", `{"until":"2100-01-01T00:00:00Z"}`)
	g.do("DELETE", "/members/cem/silence", "")
	g.do("DELETE", "/members/cem", "")
	admin("PUT /admin"+g.path+"/bans/cem", "")
	admin("DELETE /admin"+g.path+"/bans/cem", "")
	admin("PUT /admin/users/cem/suspension", "")
	admin("DELETE /admin/users/cem/suspension", "")
	admin("DELETE /admin/conversations/"+g.field("id", admin("POST /admin/conversations", `{"as":"ann","kind":"group","title":"Old"}`)), "")
	admin("DELETE /admin/users/bob", "")
	g.do("PATCH", "", `{"timer":3600}`)
	g.send("disappearing")
}

// Two secrets sign the requests, as during a rotation.
func TestWebhooksPassIndependentLibrariesAndTheSchema(t *testing.T) {
	modules := webhookModules(t)
	t.Parallel()
	dir, r := t.TempDir(), newWebhookReceiver(t, http.StatusOK)
	key, err := auth.CreateAPIKey(dir, "test", 0, auth.Scopes...)
	if err != nil {
		t.Fatal(err)
	}
	endpoint := Webhook{URL: r.url, Secret: webhookSecret + "\n" + webhookSecretNew}
	n := start(t, dir, func(c *Config) {
		c.Webhooks, c.Events.RemindAfter, c.Calls = []Webhook{endpoint}, time.Millisecond, testCalls(t)
	})
	causeEveryEvent(t, newWebhookGroup(t, n, 0), key)
	askHTTP(t, n, key, "POST /admin/messages", `{"from":"shop","users":["ann"],"text":"unread"}`)
	testenv.Eventually(t, "a reminder", func() bool { return slices.Contains(r.accepted(), "parley.conversation.unread.v1") })
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	if err := start(t, dir, nil).Close(); err != nil { // without the outbox, which leaves a gap
		t.Fatal(err)
	}
	n = start(t, dir, func(c *Config) {
		c.Webhooks, c.Cluster.ExpireEvery = []Webhook{endpoint}, 20*time.Millisecond
		c.Chat.Engine.Now = func() time.Time { return time.Now().Add(2 * time.Hour) }
	})
	if err := n.consumers.hub.Replay(t.Context(), "webhook", events.Oldest); err != nil { // with redactions, this time
		t.Fatal(err)
	}
	testenv.Eventually(t, "the expiry", func() bool {
		return slices.Contains(r.accepted(), "parley.message.expired.v1") && slices.Contains(r.accepted(), "expired")
	})

	input, err := json.Marshal(map[string]any{"secrets": []string{webhookSecret, webhookSecretNew}, "requests": r.requests()})
	if err != nil {
		t.Fatal(err)
	}
	check := exec.CommandContext(t.Context(), "node", filepath.Join(modules, "../check-webhooks.mjs"))
	check.Stdin = bytes.NewReader(input)
	if out, err := check.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

func readManual(t *testing.T, path string) string {
	t.Helper()
	page, err := os.ReadFile("../" + path)
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

func TestWebhookManualListsEveryEventType(t *testing.T) {
	_, table, _ := strings.Cut(readManual(t, "docs/reference/events.md"), "## Event types")
	table, _, _ = strings.Cut(table, "\n#")
	var got, want []string
	for _, row := range regexp.MustCompile("(?m)^\\| `(.+?)`").FindAllStringSubmatch(table, -1) {
		got = append(got, "parley."+row[1]+".v1")
	}
	all, err := events.ParseFilter([]string{"*"})
	for kind := chat.MessageCreated; kind <= events.TypeMax && all.HasType(kind); kind++ {
		want = append(want, events.TypeName(kind))
	}
	slices.Sort(got)
	slices.Sort(want)
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("docs/reference/events.md lists %q, want %q (%v)", got, want, err)
	}
}

func TestWebhookReceiverFromTheManual(t *testing.T) {
	modules := webhookModules(t)
	t.Parallel()
	dir := t.TempDir()
	script := regexp.MustCompile("(?s)```js\n(.*?)```").FindStringSubmatch(readManual(t, "docs/backend/events.md"))[1]
	for name, text := range map[string]string{"receiver.mjs": script, "webhook.secret": webhookSecret + "\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(modules, filepath.Join(dir, "node_modules")); err != nil {
		t.Fatal(err)
	}
	receiver := exec.CommandContext(t.Context(), "node", "receiver.mjs")
	receiver.Dir, receiver.Env, receiver.Stderr = dir, append(os.Environ(), "PORT=0", "FORCE_COLOR=0"), os.Stderr
	stdout, err := receiver.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := receiver.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = receiver.Wait() }) // the test's context has killed it
	defer time.AfterFunc(2*late, func() { _ = receiver.Process.Kill() }).Stop()
	lines := bufio.NewScanner(stdout)
	if !lines.Scan() {
		t.Fatal("the receiver did not start")
	}
	url := "http://127.0.0.1:" + strings.TrimPrefix(lines.Text(), "port ")
	n := start(t, t.TempDir(),
		withWebhooks(Webhook{URL: url, Secret: webhookSecret}, Webhook{Name: "wrong", URL: url, Secret: webhookSecretNew}))
	newWebhookGroup(t, n, 0).send("Grüße 🍕")
	if !lines.Scan() || lines.Text() != "ann: Grüße 🍕" {
		t.Errorf("the receiver printed %q", lines.Text())
	}
	testenv.Eventually(t, "one success and one refusal", func() bool {
		return webhookStats(n, "webhook").Published == 3 && strings.Contains(webhookStats(n, "webhook:wrong").Error, "401")
	})
}
