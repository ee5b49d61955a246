package node

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/wire"
)

// streamed names a streamed reply in a test.
type streamed struct {
	room []byte
	seq  uint64
}

func (d *device) placeholder(room []byte, number uint32) *wire.Request {
	q := d.text(room, number, "")
	q.Send.Streaming = true
	return q
}

func (d *device) startReply(room []byte, number uint32) streamed {
	d.t.Helper()
	m := d.ask(d.placeholder(room, number))
	wantCode(d.t, m, parley.OK)
	return streamed{room, m.Sent.Seq}
}

func (r streamed) add(offset int, text string) *wire.Request {
	return &wire.Request{AppendText: &wire.AppendText{Conversation: r.room, Seq: r.seq, Offset: uint32(offset), Text: text}}
}

func (r streamed) finish(text string) *wire.Request {
	return &wire.Request{FinishText: &wire.FinishText{Conversation: r.room, Seq: r.seq, Text: text}}
}

func (r streamed) edit(text string) *wire.Request {
	return &wire.Request{Edit: &wire.Edit{Conversation: r.room, Seq: r.seq, Text: text}}
}

func (r streamed) stop() *wire.Request {
	return &wire.Request{StopText: &wire.StopText{Conversation: r.room, Seq: r.seq}}
}

func (r streamed) get() *wire.Request {
	return &wire.Request{GetText: &wire.GetText{Conversation: r.room, Seq: r.seq}}
}

func (r streamed) delete() *wire.Request {
	return &wire.Request{Delete: &wire.Delete{Conversation: r.room, Ranges: []*wire.SeqRange{{From: r.seq, To: r.seq}}, ForEveryone: true}}
}

func (d *device) gets(q *wire.Request, want parley.Code) *wire.ServerMessage {
	d.t.Helper()
	m := d.ask(q)
	wantCode(d.t, m, want)
	return m
}

func (d *device) stored(r streamed) *wire.Message {
	d.t.Helper()
	return d.gets(&wire.Request{History: &wire.History{Conversation: r.room, From: r.seq, To: r.seq}}, parley.OK).Page.Items[0].Message
}

// wantEnded waits until a reply is stored with a text, and not as an edit.
func (d *device) wantEnded(r streamed, text string) {
	d.t.Helper()
	testenv.Eventually(d.t, "the end of the reply", func() bool { return !d.stored(r).Streaming })
	if m := d.stored(r); m.Text != text || m.EditedAt != 0 {
		d.t.Fatalf("the reply is %v, want %q without an edit", m, text)
	}
}

// wantParts checks the hints so far. Those of an append that was answered precede the reply to any later request.
func (d *device) wantParts(want ...string) {
	d.t.Helper()
	d.ask(&wire.Request{Badge: &wire.GetBadge{}})
	var got []string
	d.told = slices.DeleteFunc(d.told, func(m *wire.ServerMessage) bool {
		if p := m.TextPart; p != nil {
			got = append(got, fmt.Sprint(p.Offset, ":", p.Text))
		}
		return m.TextPart != nil
	})
	if !slices.Equal(got, want) {
		d.t.Fatalf("hints = %q, want %q", got, want)
	}
}

func (d *device) groupOf(members ...string) []byte {
	d.t.Helper()
	return d.gets(&wire.Request{Create: &wire.Create{Title: "help", Members: members}}, parley.OK).State.Conversation
}

func wantSound(t *testing.T, n *Node) {
	t.Helper()
	defer strict.Check(t)
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	if report, err := verify.Folder(vfs.Default, n.config.Data, nil); err != nil || len(report.Flaws) > 0 {
		t.Fatalf("verify: %v, %+v", err, report)
	}
}

func TestStreamedReplyReachesOnlyItsReaders(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	n := start(t, t.TempDir(), func(c *Config) { c.Chat.EditWindow, c.Cluster.StreamTimeout = time.Second, time.Hour })
	users := map[string]*device{}
	for _, name := range []string{"ann", "bob", "blocker", "idle", "late", "leaver", "stranger"} {
		users[name] = connect(t, n, name, wire.JSON)
	}
	ann, bob := users["ann"], users["bob"]
	room := ann.groupOf("bob", "blocker", "idle", "leaver")
	users["blocker"].gets(&wire.Request{Block: &wire.Block{User: "ann"}}, parley.OK)
	r := ann.startReply(room, 1)
	ann.gets(&wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: room, Add: []string{"late"}}}, parley.OK)
	for _, name := range []string{"bob", "blocker", "late", "leaver"} {
		users[name].watch(room)
	}
	ann.gets(r.add(0, "Grüße"), parley.OK)
	ann.gets(&wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: room, Remove: []string{"leaver"}}}, parley.OK)
	ann.gets(r.add(0, "Grüße"), parley.OK) // a retry
	ann.gets(r.add(4, "ße, "), parley.OK)
	bob.wantParts("0:Grüße", "7:, ")
	users["leaver"].wantParts("0:Grüße")
	for _, name := range []string{"blocker", "idle", "late", "stranger"} {
		users[name].wantParts()
	}
	for name, want := range map[string]string{"idle": "Grüße, ", "blocker": ""} {
		if got := users[name].gets(r.get(), parley.OK).TextPart.Text; got != want {
			t.Errorf("%s reads %q, want %q", name, got, want)
		}
	}
	for name, want := range map[string]parley.Code{"late": parley.TooLate, "leaver": parley.NotMember, "stranger": parley.NotMember} {
		users[name].gets(r.get(), want)
		users[name].gets(r.stop(), want)
	}
	if !bob.stored(r).Streaming || users["leaver"].stored(r).Streaming {
		t.Error("want the reply to be streaming for members only")
	}

	users["blocker"].gets(r.stop(), parley.OK)
	if a := ann.gets(r.add(9, ""), parley.OK).Appended; a.Stop || a.Size != 9 {
		t.Fatalf("before a reader's stop: %v", a)
	}
	bob.gets(r.stop(), parley.OK)
	if a := ann.gets(r.add(9, ""), parley.OK).Appended; !a.Stop {
		t.Fatalf("after a reader's stop: %v", a)
	}

	plain := streamed{room, ann.gets(ann.text(room, 2, "later"), parley.OK).Sent.Seq}
	for i := 0; ann.ask(plain.edit(fmt.Sprint(i))).Error == nil; i++ { // until the edit window has closed
		time.Sleep(50 * time.Millisecond)
	}
	ann.gets(r.finish("Grüße, Bob"), parley.OK)
	ann.gets(r.finish("Grüße, Bob"), parley.OK)
	ann.gets(r.finish("another text"), parley.TooLate)
	ann.gets(r.add(9, "more"), parley.TooLate)
	a := bob.await("the text", func(m *wire.ServerMessage) bool { return m.Amendment.GetSeq() == r.seq }).Amendment
	if a.Body.GetText() != "Grüße, Bob" || a.EditedAt != 0 {
		t.Errorf("push = %v", a)
	}
	bob.wantEnded(r, "Grüße, Bob")
	users["leaver"].wantEnded(r, "")
	if e := bob.gets(&wire.Request{Edits: &wire.GetEdits{Conversation: room, Seq: r.seq}}, parley.OK).Edits; len(e.Bodies) != 1 {
		t.Errorf("edit history = %v", e)
	}
	wantSound(t, n)
}

func TestStreamedReplyRefusesBadInput(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), func(c *Config) { c.Chat.BodyMax, c.Cluster.StreamTimeout = 100, time.Hour })
	ann, bob := connect(t, n, "ann", wire.Binary), connect(t, n, "bob", wire.Binary)
	room := bob.groupOf("ann")
	withText := ann.placeholder(room, 1)
	withText.Send.Text = "hello"
	ann.gets(withText, parley.BadRequest)

	r := ann.startReply(room, 1)
	ann.gets(r.add(0, "hello"), parley.OK)
	ann.gets(r.add(6, "x"), parley.WrongOffset)
	ann.gets(r.add(1<<32-1, "x"), parley.WrongOffset)
	ann.gets(r.add(2, "LLO"), parley.BadRequest)
	ann.gets(r.add(5, strings.Repeat("x", 96)), parley.TooLarge)
	ann.gets(r.finish(strings.Repeat("x", 101)), parley.TooLarge)
	ann.gets(r.edit("early"), parley.NotAllowed)
	bob.gets(r.add(5, "x"), parley.NotAllowed)
	bob.gets(r.finish("x"), parley.NotAllowed)
	ann.gets(r.finish("hello"), parley.OK)
	ann.gets(r.edit("hello again"), parley.OK)
	if m := bob.stored(r); m.EditedAt == 0 || m.Text != "hello again" {
		t.Errorf("after an edit: %v", m)
	}

	var open []streamed
	for number := range uint32(8) {
		open = append(open, ann.startReply(room, number+2))
	}
	ann.gets(ann.placeholder(room, 10), parley.TooLarge)
	bob.gets(open[0].delete(), parley.OK)
	ann.gets(open[0].add(0, "x"), parley.TooLate)
	ann.gets(open[0].finish("x"), parley.TooLate)
	bob.gets(open[0].get(), parley.TooLate)

	removed := ann.startReply(room, 10)
	ann.gets(removed.add(0, "so far"), parley.OK)
	bob.gets(&wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: room, Remove: []string{"ann"}}}, parley.OK)
	ann.gets(removed.add(6, " and more"), parley.NotMember)
	ann.gets(removed.finish("anything"), parley.NotMember)

	direct := ann.direct("bob")
	secret := ann.startReply(direct, 1)
	ann.gets(secret.add(0, "plain"), parley.OK)
	bob.gets(&wire.Request{Describe: &wire.Describe{Conversation: direct, Encrypt: true}}, parley.OK)
	ann.gets(secret.finish("plain"), parley.Encrypted)
	ann.gets(ann.placeholder(direct, 2), parley.Encrypted)
	bob.wantEnded(removed, "so far")
	bob.wantEnded(secret, "")
	wantSound(t, n)
}

func TestAbandonedReplyEnds(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := start(t, dir, nil)
	ann, _ := connect(t, n, "ann", wire.Binary), connect(t, n, "bob", wire.Binary)
	room := ann.direct("bob")
	r := ann.startReply(room, 1)
	ann.gets(r.add(0, "lost with the server"), parley.OK)
	wantSound(t, n)

	n = start(t, dir, func(c *Config) { c.Cluster.StreamTimeout = 300 * time.Millisecond })
	ann, bob := connect(t, n, "ann", wire.Binary), connect(t, n, "bob", wire.Binary)
	bob.wantEnded(r, "")
	for number := uint32(1); ; number++ { // on a slow machine, the timeout can precede the append
		r = ann.startReply(room, number)
		if ann.ask(r.add(0, "so far")).Error == nil {
			break
		}
	}
	bob.wantEnded(r, "so far")
	ann.gets(r.finish("so far, and the rest"), parley.TooLate)
	wantSound(t, n)
}

func TestStreamedRepliesStoreAtMostThreeRecords(t *testing.T) {
	t.Parallel()
	replies, parts := testenv.Depth(22, 22, 1000), 200 // by edits, the 21st reply fails
	n := start(t, t.TempDir(), func(c *Config) { c.Gateway.RequestsPerSecond, c.Gateway.UserRequestsPerSecond = 1<<20, 1<<20 })
	ann, bob := connect(t, n, "ann", wire.Binary), connect(t, n, "bob", wire.Binary)
	room := ann.direct("bob")
	question := streamed{room, bob.gets(bob.text(room, 1, "a question"), parley.OK).Sent.Seq}
	bob.watch(room)
	before := n.Stats().Engine.Applied
	for i := range replies {
		r, text := ann.startReply(room, uint32(i+1)), ""
		for j := range parts {
			part := fmt.Sprint("wörd ", j, " ")
			ann.gets(r.add(len(text), part), parley.OK)
			text += part
		}
		if got := bob.gets(r.get(), parley.OK).TextPart.Text; got != text {
			t.Fatalf("reply %d so far is %q, want %q", i, got, text)
		}
		ann.gets(r.finish(text), parley.OK)
		bob.wantEnded(r, text)
		ann.told, bob.told = nil, nil
	}
	records := n.Stats().Engine.Applied - before
	if t.Logf("%d replies of %d parts: %d records", replies, parts, records); records > uint64(3*replies) {
		t.Errorf("want at most %d records", 3*replies)
	}
	bob.gets(question.edit("a better question"), parley.OK)
	wantSound(t, n)
}

func TestHookChecksTheFinalTextOfAReply(t *testing.T) {
	t.Parallel()
	for _, live := range []bool{false, true} {
		m := startModerated(t, func(c *Config) { c.Hook.LiveText, c.Cluster.StreamTimeout = live, time.Hour })
		key := apiKey(t, m.Node, 0, auth.ScopeMessages)
		ann, bob, room := m.pair()
		bob.watch(room)
		r := ann.startReply(room, 1)
		ann.gets(r.add(0, "bad start"), parley.OK)
		if shown := bob.gets(r.get(), parley.OK).TextPart.Text; (shown != "") != live {
			t.Errorf("with LiveText %v, a reader gets %q", live, shown)
		}
		if live {
			bob.wantParts("0:bad start")
		}
		bob.wantParts()
		m.saw("")
		ann.gets(r.finish("good end"), parley.OK)
		ann.gets(r.finish("good end"), parley.OK)
		if call := m.saw("good end")[0]; call.Type != "parley.hook.send.v1" {
			t.Errorf("the hook got %+v", call)
		}
		bob.wantEnded(r, "good end")

		r = ann.startReply(room, 2)
		ann.gets(r.add(0, "bad"), parley.OK)
		ann.gets(r.finish("bad end"), parley.Rejected)
		m.saw("", "bad end")
		bob.wantEnded(r, "")

		bob.told = nil
		path := fmt.Sprintf("POST /admin/conversations/%v/replies/%d", parley.ConversationID(room), ann.startReply(room, 3).seq)
		askHTTP(t, m.Node, key, path+"/append", `{"offset":0,"text":"bad, but trusted"}`)
		bob.wantParts("0:bad, but trusted")
		askHTTP(t, m.Node, key, path+"/finish", `{"text":"bad, but trusted"}`)
		m.saw("")

		m.setDown(true) // so it allows nothing
		if got := ann.ask(ann.placeholder(room, 4)); got.Error == nil {
			t.Errorf("a placeholder was stored without the hook's consent: %v", got)
		}
	}
}

func TestFreezeAndSilenceEndOpenReplies(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), func(c *Config) { c.Cluster.StreamTimeout = time.Hour })
	key, err := auth.CreateAPIKey(n.config.Data, "test", 0, auth.Scopes...)
	if err != nil {
		t.Fatal(err)
	}
	ann, bob := connect(t, n, "ann", wire.Binary), connect(t, n, "bob", wire.Binary)
	direct, group := ann.direct("bob"), ann.groupOf("bob")
	frozen, silenced, other := bob.startReply(direct, 1), bob.startReply(group, 1), ann.startReply(group, 1)
	bob.gets(frozen.add(0, "one"), parley.OK)
	bob.gets(silenced.add(0, "two"), parley.OK)
	askHTTP(t, n, key, fmt.Sprintf("PATCH /admin/conversations/%v/controls", parley.ConversationID(direct)), `{"frozen":true}`)
	askHTTP(t, n, key, fmt.Sprintf("PUT /admin/conversations/%v/members/bob/silence", parley.ConversationID(group)),
		`{"until":"2100-01-01T00:00:00Z"}`)
	ann.wantEnded(frozen, "one")
	ann.wantEnded(silenced, "two")
	ann.gets(other.add(0, "three"), parley.OK)
}

func TestEventOfAReplyThatSpansTwoSegments(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), func(c *Config) { c.Events.Feed, c.Cluster.StreamTimeout = true, time.Hour })
	flush := func() {
		if err := n.service.Engine().Checkpoint(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	ann, _ := connect(t, n, "ann", wire.Binary), connect(t, n, "bob", wire.Binary)
	r := ann.startReply(ann.direct("bob"), 1)
	flush()
	ann.gets(r.finish("the answer"), parley.OK)
	flush()
	key, err := auth.CreateAPIKey(n.config.Data, "test", 0, auth.Scopes...)
	if err != nil {
		t.Fatal(err)
	}
	feed := askHTTP(t, n, key, "GET /admin/events?types=message.*", "")
	if !strings.Contains(string(feed), "the answer") {
		t.Errorf("the event lacks the final text: %s", feed)
	}
}

func TestBackendStreamsEditsAndTypes(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), func(c *Config) { c.Events.Feed, c.Cluster.StreamTimeout = true, time.Hour })
	key, err := auth.CreateAPIKey(n.config.Data, "test", 0, auth.Scopes...)
	if err != nil {
		t.Fatal(err)
	}
	ask := func(what, body string, into any) {
		t.Helper()
		if b := askHTTP(t, n, key, what, body); into != nil && json.Unmarshal(b, into) != nil {
			t.Fatalf("%s: %s", what, b)
		}
	}
	bob, _ := connect(t, n, "bob", wire.Binary), connect(t, n, "assistant", wire.Binary)
	room := bob.groupOf("assistant")
	path := fmt.Sprint("/admin/conversations/", parley.ConversationID(room))
	bob.watch(room)

	ask("POST "+path+"/typing", `{"from":"assistant"}`, nil)
	bob.await("typing", func(m *wire.ServerMessage) bool { return m.Typing.GetActive() && m.Typing.User == "assistant" })

	var state struct {
		Seq  uint64
		Size int
		Stop bool
	}
	ask("POST "+path+"/replies", `{"from":"assistant","reply_to":1,"metadata":{"model":"m"}}`, &state)
	r, reply := streamed{room, state.Seq}, fmt.Sprint(path, "/replies/", state.Seq)
	bob.gets(r.stop(), parley.OK)
	if ask("POST "+reply+"/append", `{"offset":0,"text":"Héllo"}`, &state); state.Size != 6 || !state.Stop {
		t.Errorf("after an append: %+v", state)
	}
	bob.wantParts("0:Héllo")
	ask("POST "+reply+"/finish", `{"text":"Héllo!"}`, nil)
	ask("POST "+reply+"/finish", `{"text":"Héllo!"}`, nil)
	bob.wantEnded(r, "Héllo!")

	bob.gets(&wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: room, Remove: []string{"assistant"}}}, parley.OK)
	ask(fmt.Sprint("PATCH ", path, "/messages/", r.seq), `{"text":"Corrected"}`, nil)
	if m := bob.stored(r); m.Text != "Corrected" || m.EditedAt == 0 {
		t.Errorf("after the backend's edit: %v", m)
	}

	var feed struct {
		Events []struct {
			Type string
			Data struct {
				Actor    struct{ User string }
				Text     string
				ReplyTo  int `json:"reply_to"`
				Metadata map[string]string
			}
		}
	}
	ask("GET /admin/events?types=message.*", "", &feed)
	want := "[{parley.message.created.v1 {{assistant} Héllo! 1 map[model:m]}} {parley.message.edited.v1 {{assistant} Corrected 0 map[]}}]"
	if got := fmt.Sprint(feed.Events); got != want {
		t.Errorf("events = %s\nwant %s", got, want)
	}
	wantSound(t, n)
}

func TestNotificationHasTheFinalTextOfAReply(t *testing.T) {
	t.Parallel()
	w := openNotifyWorld(t, NotifyConfig{After: time.Millisecond, UnreadAfter: -1})
	bob := w.phone("bob")
	room := w.direct("bob")
	r := w.ann.startReply(room[:], 1)
	w.drain()
	w.want("bob", bob)
	w.ann.gets(r.finish("the answer"), parley.OK)
	w.drain()
	w.want("bob", bob, "bob: the answer")
}

func TestExpiredReplyEnds(t *testing.T) {
	t.Parallel()
	var later atomic.Int64
	n := start(t, t.TempDir(), func(c *Config) {
		c.Chat.Engine.Now = func() time.Time { return time.Now().Add(time.Duration(later.Load())) }
		c.Cluster.ExpireEvery, c.Cluster.StreamTimeout = 10*time.Millisecond, time.Hour
	})
	ann, bob := connect(t, n, "ann", wire.Binary), connect(t, n, "bob", wire.Binary)
	room := ann.direct("bob")
	ann.gets(&wire.Request{Describe: &wire.Describe{Conversation: room, Timer: new(uint32(3600))}}, parley.OK)
	r := ann.startReply(room, 1)
	ann.gets(r.add(0, "soon gone"), parley.OK)
	later.Store(int64(2 * time.Hour))
	bob.await("the expiry", func(m *wire.ServerMessage) bool { return m.Expired != nil })
	bob.gets(r.get(), parley.TooLate)
	ann.gets(r.add(9, "!"), parley.TooLate)
	ann.gets(r.finish("soon gone"), parley.TooLate)
	if open := (chat.Streamed{Service: n.service}).Open(); len(open) > 0 {
		t.Errorf("open replies = %+v", open)
	}
	wantSound(t, n)
}
