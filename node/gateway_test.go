package node

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// startGateway opens a gateway for a store, and waits until it has reached it.
func startGateway(t *testing.T, dir, name, listen string) *Gateway {
	t.Helper()
	g, err := OpenGateway(GatewayConfig{Store: dir, Name: name, Listen: listen, Logger: quiet()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := g.Close(); err != nil {
			t.Error(err)
		}
	})
	select {
	case <-g.Joined():
	case <-time.After(late):
		t.Fatalf("%s does not reach its store: %v", name, g.uplink.Err())
	}
	return g
}

func split(c *Config) { c.Gateways = true }

// Users of two gateways talk, see each other come, and shut devices out, as those
// of one process do.
func TestTwoGateways(t *testing.T) {
	dir := t.TempDir()
	start(t, dir, split)
	one, two := startGateway(t, dir, "1", "127.0.0.1:0"), startGateway(t, dir, "2", "127.0.0.1:0")
	ann, bob := connect(t, one, "ann", wire.Binary), connect(t, two, "bob", wire.JSON)
	bob.ask(&wire.Request{Profiles: &wire.GetProfiles{}}) // the store has heard of his session
	room, stream := ann.direct("bob"), ann.conn.Welcome().Stream
	if told := ann.watch(room); len(told.Presences) != 2 || !told.Presences[0].Online || !told.Presences[1].Online {
		t.Errorf("watch: %v", told)
	}
	if m := ann.send(room, stream, 1, "hello, bob"); m.Sent == nil || m.Sent.Seq != 1 {
		t.Fatalf("receipt = %v", m)
	}
	bob.await(strict.Marker+"the message", func(m *wire.ServerMessage) bool { return m.Message != nil && m.Message.Text == "hello, bob" })
	bob.ask(&wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: room, Read: 1}}}})
	ann.await("the tick", func(m *wire.ServerMessage) bool { return m.Marks != nil && m.Marks.Read == 1 })
	bob.ask(&wire.Request{Typing: &wire.Typing{Conversation: room}})
	ann.await("typing", func(m *wire.ServerMessage) bool { return m.Typing != nil && m.Typing.User == "bob" })
	_ = bob.conn.Close()
	ann.stands("bob", false)

	lost := onDevice(t, two, tokenOf(t, two, `{"user":"ann"}`), phone)
	id := lost.conn.Welcome().Device
	if m := ann.ask(&wire.Request{RevokeDevice: &wire.RevokeDevice{Device: id}}); m.Done == nil {
		t.Fatal(m)
	}
	if code := lost.ends(); code != wire.CloseRevoked {
		t.Errorf("closed with %v", code)
	}
}

// The store's process is closed and opened again. The sockets stay, and what is
// sent meanwhile is answered with a code that says to send it again.
func TestStoreGoesAndComes(t *testing.T) {
	dir := t.TempDir()
	n := start(t, dir, split)
	g := startGateway(t, dir, "1", "127.0.0.1:0")
	ann := connect(t, g, "ann", wire.Binary)
	connect(t, g, "bob", wire.Binary)
	room, stream := ann.direct("bob"), ann.conn.Welcome().Stream
	if m := ann.send(room, stream, 1, "one"); m.Sent == nil {
		t.Fatal(m)
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	if m := ann.send(room, stream, 2, "two"); !parley.Code(m.GetError().GetCode()).Retry() {
		t.Errorf("without a store: %v", m)
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) { // until the gateway sees the link close
		status, body := get(t, g.URL()+"/readyz")
		if status == http.StatusServiceUnavailable && strings.Contains(body, "store_away") {
			break
		}
		if status != http.StatusServiceUnavailable || time.Now().After(deadline) {
			t.Fatalf("ready without a store: %d %s", status, body)
		}
	}
	if status, _ := get(t, g.URL()+"/healthz"); status != http.StatusOK {
		t.Errorf("alive without a store: %d", status)
	}
	if status, _ := get(t, g.URL()+"/"); status != http.StatusServiceUnavailable {
		t.Errorf("a page without a store: %d", status)
	}
	start(t, dir, split)
	for deadline := time.Now().Add(late); ; time.Sleep(10 * time.Millisecond) {
		m := ann.send(room, stream, 2, "two")
		if m.Sent != nil && m.Sent.Seq == 2 {
			return
		}
		if !parley.Code(m.GetError().GetCode()).Retry() || time.Now().After(deadline) {
			t.Fatalf("with the next store: %v", m)
		}
	}
}

// Somebody leaves while the store is away. Who watches him hears of it from the next
// one, and nothing else that is not so.
func TestWhoLeftMeanwhile(t *testing.T) {
	dir := t.TempDir()
	n := start(t, dir, split)
	one, two := startGateway(t, dir, "1", "127.0.0.1:0"), startGateway(t, dir, "2", "127.0.0.1:0")
	ann, bob := connect(t, one, "ann", wire.JSON), connect(t, two, "bob", wire.Binary)
	connect(t, two, "cid", wire.Binary)
	room := ann.ask(&wire.Request{Create: &wire.Create{Title: "garden", Members: []string{"bob", "cid"}}}).State.Conversation
	ann.watch(room)
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	_ = bob.conn.Close()
	for try := 1; ; try++ {
		n = start(t, dir, split)
		told := ann.await("how all stand", func(m *wire.ServerMessage) bool {
			p := m.GetPresences().GetPresences()
			if m.ReplyTo == 0 && len(p) == 1 && p[0].User == "cid" && !p[0].Online {
				t.Errorf("told %v", p)
			}
			return m.ReplyTo == 0 && len(p) == 3
		}).Presences.Presences
		if !slices.ContainsFunc(told, func(p *wire.Presence) bool { return p.Online == (p.User == "bob") || p.Online == (p.LastSeen != 0) }) {
			return
		}
		if try == 2 { // once cid's gateway may be late, if the machine stands still as they come back
			t.Fatalf("told %v", told)
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// A store that speaks another version of the link has no gateway open its port.
func TestOtherVersionOfTheLink(t *testing.T) {
	dir := t.TempDir()
	at, err := link.Listen(dir)
	if err != nil {
		t.Fatal(err)
	}
	other := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Upgrade", "parley-link/999")
		w.WriteHeader(http.StatusUpgradeRequired)
	})}
	done := make(chan error)
	go func() { done <- other.Serve(at) }()
	defer func() { _ = other.Close(); <-done }()
	g, err := OpenGateway(GatewayConfig{Store: dir, Listen: "127.0.0.1:0", Logger: quiet()})
	if !errors.Is(err, link.ErrVersion) || !strings.Contains(err.Error(), "parley-link/999") {
		t.Errorf("opened %v, with %v", g, err)
	}
}

// What is no socket is answered by the store's process, but no stranger comes
// nearer to it than that.
func TestGatewayPassesRequestsOn(t *testing.T) {
	dir := filepath.Join(t.TempDir(), strings.Repeat("a-long-name/", 12)) // longer than the address of a socket
	n := start(t, dir, split)
	if s, err := os.Stat(link.SocketPath(dir)); err != nil || s.Mode().Perm() != 0o600 {
		t.Errorf("the socket: %v, %v", s, err)
	}
	g := startGateway(t, dir, "1", "127.0.0.1:0")
	for path, status := range map[string]int{"/": 200, "/readyz": 200, "/nowhere": 404, link.Path: 404} {
		if got, body := get(t, g.URL()+path); got != status {
			t.Errorf("%s: %d, want %d: %s", path, got, status, body)
		}
	}
	for _, path := range []string{link.Path, "/" + link.Path, "/%6cink", "/a/.." + link.Path, link.Path + "/"} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, g.URL()+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Connection", "Upgrade")
		r.Header.Set("Upgrade", "parley-link/1")
		answer, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		_ = answer.Body.Close()
		if answer.StatusCode < 300 {
			t.Errorf(strict.Marker+"%s: a stranger has a link: %s", path, answer.Status)
		}
	}
	for deadline := time.Now().Add(late); ; time.Sleep(50 * time.Millisecond) {
		_, body := get(t, n.AdminURL()+"/metrics")
		if strings.Contains(body, "\nparley_uplink_links_total{gateway=\"1\"} 1\n") && strings.Contains(body, "\nparley_link_gateways 1\n") {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal("no figures of the gateway")
		}
	}
}

// Two processes with one folder: the second is refused, and the first keeps its
// socket.
func TestFolderInUse(t *testing.T) {
	dir := t.TempDir()
	start(t, dir, split)
	if n, err := Open(Config{Data: dir, Dev: true, Gateways: true, Logger: quiet()}); err == nil {
		t.Error("a folder is served twice", n.Close())
	}
	startGateway(t, dir, "1", "127.0.0.1:0")
}

// Clients that are slow to say what they ask for keep nobody from learning that the
// gateway is ready.
func TestReadyAmongSlowClients(t *testing.T) {
	dir := t.TempDir()
	start(t, dir, split)
	g := startGateway(t, dir, "1", "127.0.0.1:0")
	for i := range 2 * storeConnectionsMax {
		conn, err := net.Dial("tcp", strings.TrimPrefix(g.URL(), "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: parley\r\nContent-Length: 100\r\n\r\n", []string{"POST /", "GET /readyz"}[i%2]); err != nil {
			t.Fatal(err)
		}
	}
	for range 20 { // they come one after the other
		time.Sleep(10 * time.Millisecond)
		client := http.Client{Timeout: bodyTimeout / 2}
		r, err := client.Get(g.URL() + "/readyz")
		if err != nil {
			t.Fatal(err)
		}
		_ = r.Body.Close()
		if r.StatusCode != http.StatusOK {
			t.Fatal(r.Status)
		}
	}
}

// Strangers who ask for a long page and do not read it keep nobody from the API.
func TestAPIAmongSlowReaders(t *testing.T) {
	dir := t.TempDir()
	start(t, dir, split)
	g := startGateway(t, dir, "1", "127.0.0.1:0")
	slow := net.Dialer{Control: func(_, _ string, c syscall.RawConn) error {
		var err error
		return errors.Join(c.Control(func(fd uintptr) {
			err = errors.Join( // what is on its way to him is little, too
				syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 1),
				syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 500))
		}), err)
	}}
	for range 2 * storeConnectionsMax {
		conn, err := slow.Dial("tcp", strings.TrimPrefix(g.URL(), "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: parley\r\n\r\n", rest.SpecPath); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(500 * time.Millisecond) // all of them are being answered
	client := http.Client{Timeout: bodyTimeout / 2}
	r, err := client.Get(g.URL() + "/v1/profile")
	if err != nil {
		t.Fatal(err)
	}
	_ = r.Body.Close()
	if r.StatusCode != http.StatusUnauthorized {
		t.Error(r.Status)
	}
}
