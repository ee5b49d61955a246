package e2ee

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/node"
	"github.com/parleychat/parley/wire"
)

// helpers are the programs that the test binary runs as, by the value of helperVariable.
var helpers = map[string]func() error{}

const helperVariable = "PARLEY_E2EE_HELPER"

func TestMain(m *testing.M) {
	if helper := helpers[os.Getenv(helperVariable)]; helper != nil {
		if err := helper(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	leak.Main(m)
}

var quiet = slog.New(slog.DiscardHandler)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually waits until f returns the empty string, and otherwise fails with its last result.
func eventually(t testing.TB, f func() string) {
	t.Helper()
	check(t, testenv.Poll(testenv.Patience, func() error {
		if problem := f(); problem != "" {
			return errors.New(problem)
		}
		return nil
	}))
}

func unless(ok bool, format string, args ...any) string {
	if ok {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

// world is a real server, and a clock that a test can move forward.
type world struct {
	t      testing.TB
	ctx    context.Context
	config node.Config
	node   *node.Node
	key    *auth.Key
	addr   atomic.Value // string
	ahead  atomic.Int64 // time.Duration
}

func serverConfig(dir string) node.Config {
	c := node.Config{Data: dir, Listen: "127.0.0.1:0", Dev: true, Logger: quiet}
	c.Chat.Engine.Partitions, c.Chat.Engine.HeadSize = 2, 1<<20
	c.Media.ReserveBytes = 1 << 20
	return c
}

func newWorld(t *testing.T, changes ...func(*node.Config)) *world {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*testenv.Patience)
	t.Cleanup(cancel)
	w := &world{t: t, ctx: ctx, config: serverConfig("")}
	w.config.Chat.Engine.Now = func() time.Time { return time.Now().Add(time.Duration(w.ahead.Load())) }
	w.config.Cluster.ExpireEvery = 20 * time.Millisecond
	for _, change := range changes {
		change(&w.config)
	}
	dir := t.TempDir()
	t.Cleanup(func() { check(t, w.node.Close()) })
	w.start(dir)
	return w
}

func (w *world) start(dir string) {
	var err error
	w.config.Data = dir
	w.node, err = node.Open(w.config)
	check(w.t, err)
	w.key, _, err = auth.LoadOrCreateDevelopmentKey(dir)
	check(w.t, err)
	w.addr.Store(strings.TrimPrefix(w.node.URL(), "http://"))
}

func (w *world) token(user string) string {
	token, err := auth.Sign(w.key, auth.Claims{Subject: user, Expires: time.Now().Add(time.Hour)})
	check(w.t, err)
	return token
}

// line is a device's network: a TCP proxy that records what the device sends, and can lose replies.
type line struct {
	w        *world
	listener net.Listener
	wg       sync.WaitGroup
	deaf     atomic.Bool // what the server sends is dropped
	down     atomic.Bool // connections are refused

	mu    sync.Mutex
	conns []net.Conn
	sent  []*bytes.Buffer // by the device, on each connection
	lose  func(*wire.Request) bool
}

func newLine(w *world) *line {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(w.t, err)
	l := &line{w: w, listener: listener}
	l.wg.Go(l.accept)
	w.t.Cleanup(func() {
		_ = listener.Close()
		l.cut()
		l.wg.Wait()
	})
	return l
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

func (l *line) accept() {
	for {
		device, err := l.listener.Accept()
		if err != nil {
			return
		}
		addr, _ := l.w.addr.Load().(string)
		server, err := net.Dial("tcp", addr)
		if err != nil {
			_ = device.Close()
			continue
		}
		record := &bytes.Buffer{}
		l.mu.Lock()
		l.conns, l.sent = append(l.conns, device, server), append(l.sent, record)
		l.mu.Unlock()
		if l.down.Load() {
			l.cut()
		}
		pipe := func(from net.Conn, to writerFunc) {
			_, _ = io.Copy(to, from)
			_, _ = device.Close(), server.Close()
		}
		tap := newTap()
		l.wg.Go(func() {
			pipe(device, func(b []byte) (int, error) {
				l.mu.Lock()
				record.Write(b)
				tap.request(b, l.lose)
				l.mu.Unlock()
				return server.Write(b)
			})
		})
		l.wg.Go(func() {
			pipe(server, func(b []byte) (int, error) {
				l.mu.Lock()
				if tap.succeeded(b) && l.lose != nil {
					l.deaf.Store(true)
				}
				l.mu.Unlock()
				if l.deaf.Load() {
					return len(b), nil
				}
				return device.Write(b)
			})
		})
	}
}

// loseReply makes the line deaf, until it is cut, when the server accepts a request that f selects.
// Earlier replies must arrive, because the device may need them before it can send that request.
func (l *line) loseReply(f func(*wire.Request) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lose = f
}

// cut ends the connections. The device connects again unless the line is down.
func (l *line) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		_ = c.Close()
	}
	l.conns, l.lose = nil, nil
	l.deaf.Store(false)
}

// carried reports whether the device ever sent this text, over HTTP or in a WebSocket frame.
func (l *line) carried(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, record := range l.sent {
		head, rest, _ := bytes.Cut(bytes.Clone(record.Bytes()), []byte("\r\n\r\n"))
		if bytes.Contains(rest, []byte(text)) {
			return true
		}
		for frames := (wire.Reassembler{Server: true}); bytes.HasPrefix(head, []byte("GET /ws")); {
			frame, n, err := frames.Next(rest)
			if err != nil || n == 0 {
				break
			}
			rest = rest[n:]
			if bytes.Contains(frame.Payload, []byte(text)) {
				return true
			}
		}
	}
	return false
}

// device is a client with stores that outlive it.
type device struct {
	*client.Client
	w     *world
	t     testing.TB
	user  string
	line  *line
	store client.Store
	enc   *Encryption // nil for a client without encryption
}

func (w *world) offline(user string) *device {
	d := &device{w: w, t: w.t, user: user, line: newLine(w), store: client.NewMemoryStore(), enc: NewMemory()}
	w.t.Cleanup(d.stop)
	return d
}

// device returns a new device that has published its keys.
func (w *world) device(user string) *device { return w.offline(user).online() }

// plainDevice returns a new device without encryption that has signed in.
func (w *world) plainDevice(user string) *device {
	d := w.offline(user)
	d.enc = nil
	d.start()
	eventually(w.t, func() string { return unless(d.User() != "", "%s does not sign in", user) })
	return d
}

func (d *device) options() client.Options {
	token := d.w.token(d.user)
	o := client.Options{
		URL: "ws://" + d.line.listener.Addr().String() + "/ws", Token: func(context.Context) (string, error) { return token, nil },
		Store: d.store, Logger: quiet, BackoffMin: 5 * time.Millisecond, BackoffMax: 100 * time.Millisecond, CloseWait: time.Millisecond,
	}
	if os.Getenv("PARLEY_TEST_LOG") != "" {
		o.Logger = slog.Default().With("user", d.user)
	}
	if d.enc != nil {
		o.Encryption = d.enc
	}
	return o
}

func (d *device) start(changes ...func(*client.Options)) {
	d.t.Helper()
	o := d.options()
	for _, change := range changes {
		change(&o)
	}
	var err error
	d.Client, err = client.Open(o)
	check(d.t, err)
}

func (d *device) online(changes ...func(*client.Options)) *device {
	d.t.Helper()
	d.start(changes...)
	check(d.t, d.enc.WaitPublished(d.w.ctx))
	return d
}

func (d *device) stop() {
	if d.Client != nil {
		_ = d.Close() // some tests make the store fail
	}
}

func (d *device) id() parley.DeviceID {
	d.enc.mu.Lock()
	defer d.enc.mu.Unlock()
	return d.enc.owner.Device
}

func (d *device) direct(peer string) parley.ConversationID {
	d.t.Helper()
	v, err := d.Create(d.w.ctx, client.NewConversation{Peer: peer, Encrypted: true})
	check(d.t, err)
	return v.ID
}

func (d *device) group(members ...string) parley.ConversationID {
	d.t.Helper()
	v, err := d.Create(d.w.ctx, client.NewConversation{Title: "Group", Members: members, Encrypted: true})
	check(d.t, err)
	return v.ID
}

func (d *device) queue(id parley.ConversationID, text string) client.Draft {
	d.t.Helper()
	draft, err := d.SendText(id, text)
	check(d.t, err)
	return draft
}

// outcome waits until a draft is sent or has failed.
func (d *device) outcome(draft client.Draft) client.Draft {
	d.t.Helper()
	eventually(d.t, func() string {
		var err error
		draft, err = d.Draft(draft.ID)
		check(d.t, err)
		return unless(draft.Status != client.Queued, "%s: draft %q stays queued", d.user, draft.Body)
	})
	return draft
}

func (d *device) sent(draft client.Draft) parley.Seq {
	d.t.Helper()
	draft = d.outcome(draft)
	check(d.t, draft.Err())
	return draft.Seq
}

func (d *device) say(id parley.ConversationID, text string) parley.Seq {
	d.t.Helper()
	return d.sent(d.queue(id, text))
}

func describe(m *client.Message) string {
	text := m.Text()
	switch {
	case m.Deleted:
		text = "<deleted>"
	case m.Unreadable != "":
		text += "<" + string(m.Unreadable) + ">"
	}
	for _, r := range m.Reactions {
		text += fmt.Sprintf(" %s%d", r.Emoji, r.Count)
		if r.Mine {
			text += "*"
		}
	}
	return text
}

// transcript returns the user messages of a conversation.
func (d *device) transcript(id parley.ConversationID) (texts []string, err error) {
	messages, err := d.History(d.w.ctx, id, parley.SeqRange{})
	for i := range messages {
		if messages[i].Kind != parley.KindSystem {
			texts = append(texts, describe(&messages[i]))
		}
	}
	return texts, err
}

// reads waits until a conversation has exactly these user messages.
func (d *device) reads(id parley.ConversationID, want ...string) {
	d.t.Helper()
	defer strict.Check(d.t)
	eventually(d.t, func() string {
		got, err := d.transcript(id)
		return unless(err == nil && slices.Equal(got, want), "%s reads %q, %v; want %q", d.user, got, err, want)
	})
}

// agree waits until devices are in the same epoch, and returns its status.
func agree(id parley.ConversationID, devices ...*device) (first Status) {
	t := devices[0].t
	t.Helper()
	eventually(t, func() string {
		problem := ""
		for i, d := range devices {
			check(t, d.enc.Wait(d.w.ctx, id))
			s, err := d.enc.Status(id)
			check(t, err)
			if i == 0 {
				first = s
			}
			problem += unless(s.Joined && len(s.Authenticator) > 0 && bytes.Equal(s.Authenticator, first.Authenticator),
				"%s: %+v, want %+v\n", d.user, s, first)
		}
		return problem
	})
	return first
}

// stores reports whether the key store has a plaintext that contains the text.
func (d *device) stores(text string) (found bool) {
	check(d.t, d.enc.vault.view(parley.ConversationID{}, func(t *txn) error {
		for _, table := range []byte{tableMessage, tableOutgoing} {
			for _, value := range t.scan([]byte{table}) {
				var p plaintext
				t.decode(value, &p)
				found = found || bytes.Contains(p.Content, []byte(text))
			}
		}
		return nil
	}))
	return found
}

func (d *device) forgets(text string) {
	d.t.Helper()
	eventually(d.t, func() string { return unless(!d.stores(text), "%s still stores %q", d.user, text) })
}

// raw is a connection that sends whatever a test wants.
type raw struct {
	*client.Conn
	t      testing.TB
	number uint32
}

func (w *world) dial(user string, id parley.DeviceID) *raw {
	addr, _ := w.addr.Load().(string)
	conn, err := client.Dial(w.ctx, "ws://"+addr+"/ws", client.DialOptions{Token: w.token(user), DeviceID: id})
	check(w.t, err)
	return &raw{Conn: conn, t: w.t}
}

func (w *world) raw(user string, id parley.DeviceID) *raw {
	r := w.dial(user, id)
	w.t.Cleanup(func() { _ = r.Close() })
	return r
}

func (r *raw) ask(q *wire.Request) *wire.ServerMessage {
	r.t.Helper()
	q.Id = 1
	check(r.t, r.Write(q))
	for {
		messages, err := r.Read()
		check(r.t, err)
		for _, m := range messages {
			if m.ReplyTo == q.Id && m.Error != nil {
				r.t.Fatal(m.Error)
			} else if m.ReplyTo == q.Id {
				return clone(m)
			}
		}
	}
}

func (r *raw) send(id parley.ConversationID, data []byte) {
	r.t.Helper()
	r.number++
	r.ask(&wire.Request{Send: &wire.Send{
		Conversation: id[:], Stream: r.Welcome().Stream, Number: r.number, Kind: wire.Kind_KIND_CIPHERTEXT, Data: data,
	}})
}

func (r *raw) message(id parley.ConversationID, seq parley.Seq) *wire.Message {
	r.t.Helper()
	return r.ask(&wire.Request{History: &wire.History{Conversation: id[:], From: uint64(seq), To: uint64(seq)}}).Page.Items[0].Message
}

func (r *raw) group(id parley.ConversationID) *wire.Group {
	r.t.Helper()
	return r.ask(&wire.Request{Group: &wire.GetGroup{Conversation: id[:]}}).Group
}

// awaitLast waits until the server has stored a sequence.
func (r *raw) awaitLast(id parley.ConversationID, seq parley.Seq) {
	r.t.Helper()
	eventually(r.t, func() string {
		last := r.ask(&wire.Request{State: &wire.GetState{Conversation: id[:]}}).State.Last
		return unless(last >= uint64(seq), "the last sequence is %d, want %d", last, seq)
	})
}
