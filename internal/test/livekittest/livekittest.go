// Package livekittest gives tests a LiveKit: a fake, or the program that PARLEY_TEST_LIVEKIT names.
package livekittest

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/websocket"

	"github.com/parleychat/parley/internal/base/child"
	"github.com/parleychat/parley/internal/leader/livekit"
	"github.com/parleychat/parley/internal/test/testenv"
)

const (
	secret = "a-secret-that-only-tests-use-0123456789"
	keys   = "test: " + secret
)

// Server is a LiveKit behind a proxy, whose address outlasts a restart.
type Server struct {
	URL, KeyFile string
	Requests     atomic.Int64
	Down         atomic.Bool // new requests fail, but the rooms stay
	Hanging      atomic.Bool // new requests get no answer

	proxy   *httptest.Server
	handler atomic.Pointer[http.Handler]
	kill    func()
}

// NewFake starts a fake, and writes its key file into a directory.
func NewFake(dir string) (*Server, error) {
	s := &Server{KeyFile: filepath.Join(dir, "livekit.key")}
	s.startFake()
	s.proxy = httptest.NewServer(http.HandlerFunc(s.serve))
	s.URL = "ws" + strings.TrimPrefix(s.proxy.URL, "http")
	return s, os.WriteFile(s.KeyFile, []byte(keys+"\n"), 0o600)
}

// Start starts a server for the duration of a test.
func Start(t testing.TB) *Server {
	t.Helper()
	s, err := NewFake(t.TempDir())
	t.Cleanup(s.Close)
	must(t, err)
	s.Restart(t)
	return s
}

// Program returns the path of the real LiveKit, or "" if tests use the fake. It requires a network with only loopback.
func Program(t testing.TB) string {
	t.Helper()
	path := os.Getenv("PARLEY_TEST_LIVEKIT")
	if path == "" {
		return ""
	}
	interfaces, err := net.Interfaces()
	must(t, err)
	for _, i := range interfaces {
		if i.Flags&(net.FlagUp|net.FlagLoopback) == net.FlagUp {
			t.Fatalf("PARLEY_TEST_LIVEKIT needs a network namespace without %s; run make calls/server", i.Name)
		}
	}
	return path
}

func (s *Server) startFake() {
	f := &fake{rooms: map[string]map[*websocket.Conn]string{}}
	s.kill = f.close
	s.handler.Store(new(http.Handler(f)))
}

// Restart kills LiveKit, which loses its rooms, and starts it again.
func (s *Server) Restart(t testing.TB) {
	t.Helper()
	s.kill()
	if Program(t) == "" {
		s.startFake()
		return
	}
	port, err := child.FreePort()
	must(t, err)
	cmd, err := livekit.LocalCommand(Program(t), port, keys)
	must(t, err)
	exited, err := child.Start(cmd)
	must(t, err)
	s.kill = func() {
		_ = cmd.Process.Kill()
		<-exited
	}
	target := &url.URL{Scheme: "http", Host: fmt.Sprint("127.0.0.1:", port)}
	s.handler.Store(new(http.Handler(httputil.NewSingleHostReverseProxy(target))))
	testenv.Eventually(t, "LiveKit", func() bool {
		response, err := http.Get(target.String())
		return err == nil && response.Body.Close() == nil
	})
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	s.Requests.Add(1)
	switch {
	case s.Down.Load():
		panic(http.ErrAbortHandler)
	case s.Hanging.Load():
		_, _ = io.Copy(io.Discard, r.Body) // only then does the context end with the connection
		<-r.Context().Done()
	default:
		(*s.handler.Load()).ServeHTTP(w, r)
	}
}

// Flags returns the flags of a Parley server that uses this one.
func (s *Server) Flags() []string {
	return []string{"--livekit-url", s.URL, "--livekit-key-file", s.KeyFile}
}

// Close stops the server.
func (s *Server) Close() {
	s.kill()
	s.proxy.CloseClientConnections()
	s.proxy.Close()
}

// Participant is a signalling connection without media.
type Participant struct {
	conn   *websocket.Conn
	closed atomic.Bool
}

// Join enters a room, at most for the duration of a test.
func Join(t testing.TB, url, token string) (*Participant, error) {
	conn, err := websocket.Dial(url+"/rtc?protocol=15&access_token="+token, "", "http://127.0.0.1")
	if err != nil {
		return nil, err
	}
	p := &Participant{conn: conn}
	t.Cleanup(p.Leave)
	err = websocket.Message.Receive(conn, new([]byte)) // the reply to the join
	go func() {
		_, _ = io.Copy(io.Discard, conn)
		p.closed.Store(true)
	}()
	return p, err
}

// Disconnected reports whether the connection has ended.
func (p *Participant) Disconnected() bool { return p.closed.Load() }

// Leave leaves the room.
func (p *Participant) Leave() {
	_ = websocket.Message.Send(p.conn, []byte{8<<3 | 2, 0}) // a SignalRequest with an empty field 8, leave
	_ = p.conn.Close()
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
