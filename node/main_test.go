package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// TestMain fails when a test has left a goroutine of ours, of nbio or of the
// store behind.
func TestMain(m *testing.M) {
	if os.Getenv(crowdStorm) != "" {
		os.Exit(storms())
	}
	if os.Getenv(crowdURL) != "" {
		os.Exit(crowd())
	}
	code := m.Run()
	http.DefaultClient.CloseIdleConnections()
	os.Exit(leak.Check(code))
}

// late is when a test gives up.
var late = testenv.Patience

func quiet() *slog.Logger { return slog.New(slog.NewTextHandler(io.Discard, nil)) }

// start opens a node for trying out on a folder. It is closed with the test, if
// not before.
func start(t *testing.T, dir string, change func(*Config)) *Node {
	t.Helper()
	c := Config{Data: dir, Listen: "127.0.0.1:0", AdminListen: "127.0.0.1:0", Dev: true, Logger: quiet()}
	c.Chat.Engine.Partitions, c.Chat.Engine.HeadSize = 8, 1<<20
	c.Media.ReserveBytes = 1 << 20
	c.endWithin = testenv.Patience
	c.Chat.PresenceToMembers = true // internal/test/apitest and internal/test/model test the default
	if change != nil {
		change(&c)
	}
	n, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	return n
}

func get(t *testing.T, url string) (int, string) {
	t.Helper()
	r, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	_ = r.Body.Close()
	return r.StatusCode, string(b)
}

// server is a process with a public port.
type server interface{ URL() string }

// askToken is the answer of the development endpoint.
// askToken asks a cluster's node again while it is unavailable.
func askToken(t *testing.T, n server, kind, body string) (status int, token string) {
	t.Helper()
	_, clustered := n.(*Replica)
	testenv.Eventually(t, "a token", func() bool {
		status, token = askTokenOnce(t, n, kind, body)
		return !clustered || status != http.StatusServiceUnavailable
	})
	return status, token
}

func askTokenOnce(t *testing.T, n server, kind, body string) (int, string) {
	t.Helper()
	r, err := http.Post(n.URL()+"/v1/dev/token", kind, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Body.Close() }()
	var answer struct{ Token string }
	b, _ := io.ReadAll(r.Body)
	_ = json.NewDecoder(bytes.NewReader(b)).Decode(&answer)
	return r.StatusCode, answer.Token
}

// device is a user's connection, with everything it was told.
type device struct {
	t    *testing.T
	conn *client.Conn
	next uint32
	told []*wire.ServerMessage

	clustered bool // its server can lose the leader at any time on a busy machine
}

// dialServer connects a device. A cluster's node is dialed again while it refuses.
func dialServer(t *testing.T, n server, query string, o client.DialOptions) (*device, error) {
	ctx, cancel := context.WithTimeout(t.Context(), late)
	defer cancel()
	_, clustered := n.(*Replica)
	for {
		conn, err := client.Dial(ctx, "ws"+strings.TrimPrefix(n.URL(), "http")+"/ws"+query, o)
		if err == nil {
			t.Cleanup(func() { _ = conn.Close() })
			return &device{t: t, conn: conn, clustered: clustered}, nil
		} else if !clustered || !timing.Sleep(ctx, retryEvery) {
			return nil, err
		}
	}
}

func connect(t *testing.T, n server, user string, p wire.Subprotocol) *device {
	t.Helper()
	_, token := askToken(t, n, "application/json", `{"user":"`+user+`"}`)
	d, err := dialServer(t, n, "", client.DialOptions{Token: token, Subprotocol: p})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// await reads until a message is the one that is waited for.
func (d *device) await(what string, is func(*wire.ServerMessage) bool) *wire.ServerMessage {
	d.t.Helper()
	giveUp := time.AfterFunc(late, func() { _ = d.conn.Close() })
	defer giveUp.Stop()
	for {
		for i, m := range d.told {
			if is(m) {
				d.told = append(d.told[:i:i], d.told[i+1:]...)
				return m
			}
		}
		read, err := d.conn.Read()
		if err != nil {
			d.t.Fatalf("waiting for %s: %v", what, err)
		}
		for _, m := range read {
			// proto.Clone would share the strings with the read buffer.
			kept := new(wire.ServerMessage)
			encoded, err := proto.Marshal(m)
			if err := errors.Join(err, proto.Unmarshal(encoded, kept)); err != nil {
				d.t.Fatal(err)
			}
			d.told = append(d.told, kept)
		}
	}
}

// ask returns the answer to a request. It asks a cluster again while that has no leader.
func (d *device) ask(q *wire.Request) (m *wire.ServerMessage) {
	d.t.Helper()
	testenv.Eventually(d.t, "a leader's answer", func() bool {
		m = d.askOnce(q)
		code := parley.Code(m.GetError().GetCode())
		return !d.clustered || code != parley.Unavailable && code != parley.Overloaded && code != parley.Stopping
	})
	return m
}

func (d *device) askOnce(q *wire.Request) *wire.ServerMessage {
	d.t.Helper()
	d.next++
	q.Id = d.next
	if err := d.conn.Write(q); err != nil {
		d.t.Fatal(err)
	}
	return d.await("the answer to "+q.String(), func(m *wire.ServerMessage) bool { return m.ReplyTo == q.Id })
}

func (d *device) direct(peer string) []byte {
	d.t.Helper()
	m := d.ask(&wire.Request{Create: &wire.Create{Peer: peer}})
	if m.State == nil {
		d.t.Fatalf("create: %v", m)
	}
	return m.State.Conversation
}

func (d *device) send(conversation []byte, stream uint64, number uint32, text string) *wire.ServerMessage {
	d.t.Helper()
	return d.ask(&wire.Request{Send: &wire.Send{
		Conversation: conversation, Stream: stream, Number: number, Kind: wire.Kind_KIND_TEXT, Text: text,
	}})
}
