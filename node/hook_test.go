package node

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

var hookSecret = "whsec_" + strings.Repeat("c2VjcmV0", 5)

type hookCall struct {
	ID, Type string
	Data     map[string]any
}

// moderator is an endpoint in front of a node. It rejects texts that start with "bad", and holds
// those that start with "slow" until release is closed.
type moderator struct {
	*Node
	t       *testing.T
	dir     string
	release chan struct{}

	mu    sync.Mutex
	calls []hookCall
	down  bool
}

func startModerated(t *testing.T, change func(*Config)) *moderator {
	t.Helper()
	m := &moderator{t: t, dir: t.TempDir(), release: make(chan struct{})}
	endpoint := httptest.NewServer(m)
	t.Cleanup(endpoint.Close)
	m.Node = start(t, m.dir, func(c *Config) {
		c.Hook = HookConfig{URL: endpoint.URL, Secret: hookSecret, Timeout: HookTimeoutMax}
		if change != nil {
			change(c)
		}
	})
	return m
}

func (m *moderator) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var call hookCall
	if body, err := io.ReadAll(r.Body); err != nil || json.Unmarshal(body, &call) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	m.mu.Lock()
	m.calls = append(m.calls, call)
	down := m.down
	m.mu.Unlock()
	text, _ := call.Data["text"].(string)
	if strings.HasPrefix(text, "slow") {
		select {
		case <-m.release:
		case <-r.Context().Done():
		}
	}
	if down {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"allow": !strings.HasPrefix(text, "bad"), "reason": "no <" + text + ">"})
}

func (m *moderator) setDown(down bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.down = down
}

// saw checks the texts of the calls since it was last called, and returns the calls.
func (m *moderator) saw(want ...string) []hookCall {
	m.t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	calls := m.calls
	m.calls = nil
	var got []string
	for _, c := range calls {
		text, _ := c.Data["text"].(string)
		got = append(got, text)
	}
	if !slices.Equal(got, want) {
		m.t.Fatalf("the endpoint saw %q, want %q", got, want)
	}
	return calls
}

func (m *moderator) until(what string, is func() bool) {
	m.t.Helper()
	testenv.Await(m.t, func() error {
		if is() {
			return nil
		}
		return fmt.Errorf("waiting for %s: %+v", what, m.router.Stats().Hook)
	})
}

// pair connects ann and bob, and creates their direct conversation.
func (m *moderator) pair() (ann, bob *device, room []byte) {
	ann, bob = connect(m.t, m, "ann", wire.Binary), connect(m.t, m, "bob", wire.JSON)
	bob.ask(&wire.Request{Badge: &wire.GetBadge{}})
	return ann, bob, ann.direct("bob")
}

func wantCode(t *testing.T, m *wire.ServerMessage, want parley.Code) {
	t.Helper()
	if got := parley.Code(m.GetError().GetCode()); got != want {
		t.Fatalf("got %v, want %v", m, want)
	}
}

func storedTexts(d *device, room []byte) (texts []string) {
	for _, item := range d.ask(&wire.Request{History: &wire.History{Conversation: room}}).GetPage().GetItems() {
		texts = append(texts, item.GetMessage().GetText())
	}
	return texts
}

func TestHookWithTheGoSDK(t *testing.T) {
	t.Parallel()
	m := startModerated(t, nil)
	_, bob, room := m.pair()
	id, token := parley.ConversationID(room), tokenOf(t, m, `{"user":"ann"}`)
	ann, err := client.Open(client.Options{
		URL: "ws" + strings.TrimPrefix(m.URL(), "http"), Logger: quiet(), BackoffMin: time.Millisecond,
		Token: func(context.Context) (string, error) { return token, nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ann.Close() }()
	file, err := ann.Upload(t.Context(), id, "image/gif", strings.NewReader("GIF89a parley"))
	if err != nil {
		t.Fatal(err)
	}
	send := func(texts ...string) {
		for _, text := range texts {
			var extras client.Extras
			if strings.HasSuffix(text, "file") {
				extras.Media = []parley.MediaID{file}
			}
			if _, err := ann.SendWith(id, parley.KindText, []byte(text), extras); err != nil {
				t.Fatal(err)
			}
		}
	}
	settled := func(rejected int, stored ...string) {
		t.Helper()
		m.until("the outbox to settle", func() bool {
			return !slices.ContainsFunc(ann.Drafts(id), func(d client.Draft) bool { return d.Status == client.Queued })
		})
		failed := ann.Drafts(id)
		for _, d := range failed {
			if d.Code != parley.Rejected || d.Reason != "no <"+string(d.Body)+">" {
				t.Errorf("draft %q failed with %v, %q", d.Body, d.Code, d.Reason)
			}
		}
		if got := storedTexts(bob, room); len(failed) != rejected || !slices.Equal(got, stored) {
			t.Fatalf("%d drafts failed, and the history is %q", len(failed), got)
		}
	}

	texts := []string{"slow 1", "bad 2", "bad 3", "4 file", "5", "bad 6 file", "7", "bad 8"}
	send(texts...)
	m.until("all sends to be pipelined", func() bool { return m.router.Stats().Hook.Queue == len(texts) })
	close(m.release)
	settled(4, "slow 1", "4 file", "5", "7")
	m.saw(texts...)
	if _, err := ann.MediaURL(t.Context(), id, file); err != nil {
		t.Errorf("the attachment of an allowed message: %v", err)
	}
	if err := ann.EditText(t.Context(), id, 1, "bad edit"); !errors.Is(err, parley.Rejected) {
		t.Errorf("edit: %v", err)
	}

	if testing.Short() { // the SDK waits two seconds
		return
	}
	m.setDown(true)
	send("bad 9", "10")
	m.until("a failure", func() bool { return m.router.Stats().Hook.Failed > 0 })
	m.setDown(false)
	settled(5, "slow 1", "4 file", "5", "7", "10")
}

func TestHookSeesOnlyNewValidMessages(t *testing.T) {
	t.Parallel()
	m := startModerated(t, func(c *Config) { c.Chat.BodyMax = 100 })
	ann, bob, room := m.pair()
	eve := connect(t, m, "eve", wire.Binary)
	with := func(change func(*wire.Send)) *wire.ServerMessage {
		s := &wire.Send{Conversation: room, Stream: 7, Number: 3, Kind: wire.Kind_KIND_TEXT, Text: "x"}
		change(s)
		return ann.ask(&wire.Request{Send: s})
	}
	edit := func(d *device, seq uint64, text string) *wire.ServerMessage {
		return d.ask(&wire.Request{Edit: &wire.Edit{Conversation: room, Seq: seq, Text: text}})
	}

	wantCode(t, ann.send(room, 7, 1, "bad"), parley.Rejected)
	wantCode(t, ann.send(room, 7, 1, "bad"), parley.Rejected)
	first := ann.send(room, 7, 1, "one").GetSent()
	wantCode(t, with(func(s *wire.Send) {
		s.Number, s.Kind, s.Text, s.Data = 2, wire.Kind_KIND_CIPHERTEXT, "", []byte{0xff}
		s.ReplyTo, s.Forwarded, s.Mentions, s.Metadata = 1, true, []string{"bob"}, `{"a":1}`
	}), parley.OK)
	wantCode(t, edit(ann, 1, "uno"), parley.OK)
	calls := m.saw("bad", "bad", "one", "", "uno")
	if calls[0].ID != calls[1].ID || calls[1].ID == calls[2].ID {
		t.Errorf("only a retry may have the same ID: %v", calls[:3])
	}
	users, err := m.service.Users(0, []string{"ann", "bob"})
	if err != nil {
		t.Fatal(err)
	}
	id := parley.ConversationID(room)
	common := fmt.Sprintf(`"tenant":0,"conversation":"%v","conversation_kind":"direct","actor":{"id":"%v","user":"ann"}`, id, users[0])
	for i, text := range []string{
		fmt.Sprintf(`{"type":"parley.hook.send.v1","data":{%s,"kind":"ciphertext","data":"/w==","reply_to":1,"forwarded":true,`+
			`"mentions":[{"id":"%v","user":"bob"}],"metadata":{"a":1}}}`, common, users[1]),
		fmt.Sprintf(`{"type":"parley.hook.edit.v1","data":{%s,"kind":"text","text":"uno","seq":1,"message_id":"%v"}}`,
			common, parley.MessageIDOf(id, 1)),
	} {
		want := hookCall{ID: calls[3+i].ID}
		if err := json.Unmarshal([]byte(text), &want); err != nil || !reflect.DeepEqual(calls[3+i], want) {
			t.Errorf("got %v, want %v (%v)", calls[3+i], want, err)
		}
	}

	m.setDown(true)
	if again := ann.send(room, 7, 1, "one").GetSent(); again.GetSeq() != 1 || again.GetAt() != first.GetAt() {
		t.Errorf("a repeat got %v, the original %v", again, first)
	}
	wantCode(t, edit(ann, 1, "uno"), parley.OK)
	wantCode(t, ann.send(room, 7, 1, "other"), parley.NumberReused)
	wantCode(t, ann.send(room, 7, 2, "other"), parley.NumberReused)
	if e := ann.send(room, 7, 4, "x").GetError(); e.GetExpected() != 3 {
		t.Errorf("a skipped number got %v", e)
	}
	wantCode(t, eve.send(room, 7, 1, "x"), parley.NotMember)
	wantCode(t, ann.send(room, 0, 0, "x"), parley.BadRequest)
	wantCode(t, ann.send(room, 7, 3, strings.Repeat("x", 101)), parley.TooLarge)
	wantCode(t, with(func(s *wire.Send) { s.ReplyTo = 99 }), parley.BadRequest)
	wantCode(t, with(func(s *wire.Send) { s.Metadata = "[" }), parley.BadRequest)
	wantCode(t, with(func(s *wire.Send) { s.Media = [][]byte{room} }), parley.NoMedia)
	wantCode(t, edit(eve, 1, "x"), parley.NotMember)
	wantCode(t, edit(bob, 1, "x"), parley.NotAllowed)
	wantCode(t, edit(ann, 99, "x"), parley.BadRequest)
	wantCode(t, edit(ann, 1, strings.Repeat("x", 101)), parley.TooLarge)
	wantCode(t, ann.ask(&wire.Request{
		Delete: &wire.Delete{Conversation: room, Ranges: []*wire.SeqRange{{From: 2, To: 2}}, ForEveryone: true},
	}), parley.OK)
	wantCode(t, edit(ann, 2, "x"), parley.TooLate)
	m.saw()
	wantCode(t, ann.send(room, 7, 3, "three"), parley.Unavailable)
	wantCode(t, edit(ann, 1, "eins"), parley.Unavailable)
	m.saw("three", "eins")

	m.setDown(false)
	for stream := range uint64(8) {
		wantCode(t, ann.send(room, (stream+2)<<32, 1, "x"), parley.OK)
	}
	m.saw(slices.Repeat([]string{"x"}, 8)...)
	wantCode(t, ann.send(room, 7, 1, "bad"), parley.ResendUnknown)
	wantCode(t, bob.ask(&wire.Request{Block: &wire.Block{User: "ann"}}), parley.OK)
	wantCode(t, bob.send(room, 7, 1, "x"), parley.NotAllowed)
	m.saw()
	if s := m.Stats().Cluster.Hook; s.Allowed != 11 || s.Rejected != 2 || s.Failed != 2 || s.Overloaded != 0 {
		t.Errorf("%+v", s)
	}
}

// A session takes over a stream whose first send is still at the endpoint. Its second send is out
// of order when it arrives, and new once the first is stored. The only worker stays free.
func TestHookWithTwoSessionsOnOneStream(t *testing.T) {
	t.Parallel()
	m := startModerated(t, func(c *Config) { c.Cluster.Workers = 1 })
	phone, bob, room := m.pair()
	laptop := connect(t, m, "ann", wire.Binary)
	queued := 0
	write := func(d *device, number uint32, text string) func() *wire.ServerMessage {
		queued++
		id := uint32(100 + queued)
		send := &wire.Send{Conversation: room, Stream: 7, Number: number, Kind: wire.Kind_KIND_TEXT, Text: text}
		if err := d.conn.Write(&wire.Request{Id: id, Send: send}); err != nil {
			t.Fatal(err)
		}
		m.until("the send to be queued", func() bool { return m.router.Stats().Hook.Queue == queued })
		return func() *wire.ServerMessage {
			return d.await(text, func(r *wire.ServerMessage) bool { return r.ReplyTo == id })
		}
	}
	write(phone, 1, "slow")
	repeat, second, third := write(laptop, 1, "slow"), write(laptop, 2, "bad"), write(laptop, 3, "bad too")

	wantCode(t, bob.send(room, 7, 1, "hi"), parley.OK)
	wantCode(t, laptop.ask(&wire.Request{Sync: &wire.Sync{}}), parley.OK)
	wantCode(t, laptop.ask(&wire.Request{
		Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: room, Delivered: 1, Read: 1}}},
	}), parley.OK)
	if got := storedTexts(laptop, room); !slices.Equal(got, []string{"hi"}) {
		t.Fatalf("history while the endpoint hangs: %q", got)
	}

	close(m.release)
	if r := repeat(); r.GetSent().GetSeq() != 2 {
		t.Errorf("the repeat got %v", r)
	}
	wantCode(t, second(), parley.Rejected)
	wantCode(t, third(), parley.RetryInOrder)
	if s := m.router.Stats().Hook; s.Allowed != 2 || s.Rejected != 1 {
		t.Errorf("%+v", s)
	}
}

func TestHookOverREST(t *testing.T) {
	t.Parallel()
	var key string
	m := startModerated(t, func(c *Config) {
		var err error
		key, err = auth.CreateAPIKey(c.Data, "test", 0, auth.Scopes...)
		if err != nil {
			t.Fatal(err)
		}
	})
	_, bob, room := m.pair()
	ann, path := tokenOf(t, m, `{"user":"ann"}`), "/conversations/"+parley.ConversationID(room).String()
	ask := func(method, below, idempotencyKey, body string, status int, part string) {
		t.Helper()
		q, err := http.NewRequestWithContext(t.Context(), method, m.URL()+"/v1"+path+"/messages"+below, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		q.Header.Set("Authorization", "Bearer "+ann)
		q.Header.Set("Idempotency-Key", idempotencyKey)
		r, err := http.DefaultClient.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = r.Body.Close() }()
		if b, err := io.ReadAll(r.Body); err != nil || r.StatusCode != status || !strings.Contains(string(b), part) {
			t.Fatalf("%s %s: %d %s (%v), want %d with %s", method, body, r.StatusCode, b, err, status, part)
		}
	}
	var up struct{ Media, URL string }
	file := []byte("GIF89a parley")
	ticket := askHTTP(t, m.Node, ann, "POST "+path+"/media",
		fmt.Sprintf(`{"size":%d,"type":"image/gif","sha256":"%x"}`, len(file), sha256.Sum256(file)))
	if err := json.Unmarshal(ticket, &up); err != nil {
		t.Fatal(err)
	}
	do(t, "PUT", m.URL()+up.URL, file, "")
	numbered := `{"text":"three","stream":"7","number":1,"media":["` + up.Media + `"]}`

	ask("POST", "", "", `{"text":"bad"}`, 403, `"name":"rejected"`)
	ask("POST", "", "k", `{"text":"bad"}`, 403, `"detail":"no `)
	ask("POST", "", "", `{"text":"bad","stream":"7","number":1}`, 403, `"code":2015`)
	ask("POST", "", "", `{"text":"one"}`, 200, `"seq":1`)
	ask("POST", "", "k", `{"text":"two"}`, 200, `"seq":2`)
	ask("POST", "", "", numbered, 200, `"seq":3`)
	ask("PATCH", "/1", "", `{"text":"bad"}`, 403, `"rejected"`)
	ask("PATCH", "/1", "", `{"text":"uno"}`, 204, "")
	if got := m.saw("bad", "bad", "bad", "one", "two", "three", "bad", "uno")[5].Data["media"]; !reflect.DeepEqual(got, []any{up.Media}) {
		t.Errorf("media is %v", got)
	}
	askHTTP(t, m.Node, ann, "GET "+path+"/media/"+up.Media, "")

	m.setDown(true)
	ask("POST", "", "k", `{"text":"two"}`, 200, `"seq":2`)
	ask("POST", "", "k", `{"text":"bad"}`, 409, `"number_reused"`)
	ask("POST", "", "", numbered, 200, `"seq":3`)
	ask("POST", "", "", `{"text":"x","reply_to":99}`, 422, "reply_to")
	askHTTP(t, m.Node, key, "POST /admin/messages", `{"from":"ann","users":["bob"],"text":"bad, but from the backend"}`)
	m.saw()
	ask("POST", "", "l", `{"text":"x"}`, 503, `"unavailable"`)
	if got := storedTexts(bob, room); !slices.Equal(got, []string{"uno", "two", "three", "bad, but from the backend"}) {
		t.Errorf("the history is %q", got)
	}
}

func TestHookFailsOpenAndStops(t *testing.T) {
	t.Parallel()
	m := startModerated(t, func(c *Config) { c.Hook.FailOpen, c.DrainTimeout = true, time.Millisecond })
	ann, _, room := m.pair()
	m.setDown(true)
	wantCode(t, ann.send(room, 7, 1, "bad"), parley.OK)

	testenv.SkipSlow(t)
	slowSend := &wire.Send{Conversation: room, Stream: 7, Number: 2, Kind: wire.Kind_KIND_TEXT, Text: "slow"}
	if err := ann.conn.Write(&wire.Request{Id: 99, Send: slowSend}); err != nil {
		t.Fatal(err)
	}
	m.until("the call", func() bool { return m.router.Stats().Hook.InFlight == 1 })
	if err := errors.Join(ann.conn.Close(), m.Close()); err != nil {
		t.Fatal(err)
	}
	if got := storedTexts(connect(t, start(t, m.dir, nil), "bob", wire.Binary), room); !slices.Equal(got, []string{"bad"}) {
		t.Errorf("after a shutdown during a call the history is %q", got)
	}
}

func TestHookEndpointOfTheManual(t *testing.T) {
	t.Parallel()
	testenv.Require(t, "node")
	page, err := os.ReadFile("../docs/backend/moderation.md")
	if err != nil {
		t.Fatal(err)
	}
	_, script, _ := strings.Cut(string(page), "```js\n")
	script, _, _ = strings.Cut(script, "```")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "hook.secret"), []byte(hookSecret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("node", "--input-type=module")
	cmd.Dir, cmd.Env, cmd.Stdin, cmd.Stderr = dir, append(os.Environ(), "PORT=0"), strings.NewReader(script), os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	url, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	url = strings.TrimSpace(url)
	if status, _, _ := do(t, "POST", url, []byte("{}"), ""); status != http.StatusUnauthorized {
		t.Errorf("an unsigned request got status %d", status)
	}
	m := startModerated(t, func(c *Config) { c.Hook.URL = url })
	ann, _, room := m.pair()
	if e := ann.send(room, 7, 1, "Best Casino 🎰").GetError(); e.GetName() != "rejected" ||
		e.GetMessage() != "Gambling ads are not allowed." {
		t.Errorf("got %v", e)
	}
	captioned := &wire.Send{Conversation: room, Stream: 7, Number: 1, Kind: wire.Kind_KIND_IMAGE, Data: []byte(`{"caption":"casino"}`)}
	wantCode(t, ann.ask(&wire.Request{Send: captioned}), parley.Rejected)
	wantCode(t, ann.send(room, 7, 1, "héllo"), parley.OK)
}

func TestHookConfigErrors(t *testing.T) {
	const url = "https://hook.invalid/"
	for want, c := range map[string]HookConfig{
		"hook URL":        {URL: "hook.invalid", Secret: hookSecret},
		"no secret found": {URL: url},
		"must be between": {URL: url, Secret: hookSecret, Timeout: time.Minute},
	} {
		if err := new(sendHook).build(&Config{Hook: c}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", c, err, want)
		}
	}
}
