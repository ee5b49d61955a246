package link

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/wire"
)

// TestMain fails when a test has left a goroutine behind.
func TestMain(m *testing.M) { leak.Main(m) }

var quiet = slog.New(slog.DiscardHandler)

func userOf(name string) (u parley.UserID) {
	copy(u[:], name)
	u[15] = byte(len(name))
	return u
}

// store is the backend of a hub: it takes a token for a name, and answers what
// answer says.
type store struct {
	hub    *Hub
	answer func(session wire.SessionID, r *wire.Request)
	login  func(ctx context.Context, token string) error
	resume func(device parley.DeviceID) error

	mu        sync.Mutex
	submitted []uint32 // ids
	here      map[parley.UserID]int
	resumed   int
}

func (s *store) Authenticate(ctx context.Context, token string, _ *wire.Device) (parley.Identity, *wire.Welcome, time.Time, error) {
	if s.login != nil {
		if err := s.login(ctx, token); err != nil {
			return parley.Identity{}, nil, time.Time{}, err
		}
	}
	s.came(userOf(token), 1)
	return parley.Identity{Tenant: 7, User: userOf(token)}, &wire.Welcome{User: token, Stream: 9}, time.Unix(2_000_000_000, 0), nil
}

func (s *store) came(u parley.UserID, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.here == nil {
		s.here = make(map[parley.UserID]int)
	}
	if s.here[u] += n; s.here[u] == 0 {
		delete(s.here, u)
	}
}

func (s *store) Submit(session wire.SessionID, _ parley.Identity, requests []*wire.Request) {
	for _, r := range requests {
		s.mu.Lock()
		s.submitted = append(s.submitted, r.Id)
		s.mu.Unlock()
		if s.answer != nil {
			s.answer(session, r)
		}
	}
	s.hub.Flush()
}

func (s *store) Ended(_ wire.SessionID, who parley.Identity, _ parley.DeviceID) { s.came(who.User, -1) }

func (s *store) Resumed(who parley.Identity, device parley.DeviceID) error {
	if s.resume != nil {
		if err := s.resume(device); err != nil {
			return err
		}
	}
	s.came(who.User, 1)
	s.mu.Lock()
	s.resumed++
	s.mu.Unlock()
	return nil
}

func (s *store) present() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.here)
}

// process is a store's process, which can be stopped and started again at the
// same place.
type process struct {
	t     testing.TB
	path  string
	hub   *Hub
	store *store
	http  *http.Server
	done  chan struct{}
}

func startProcess(t testing.TB, path string, o HubOptions, s *store) *process {
	t.Helper()
	o.Logger = cmp.Or(o.Logger, quiet)
	if s == nil {
		s = &store{}
	}
	p := &process{t: t, path: path, hub: NewHub(o), store: s, done: make(chan struct{})}
	s.hub = p.hub
	p.hub.Start(s)
	l, err := listen(path)
	if err != nil {
		t.Fatal(err)
	}
	p.http = &http.Server{Handler: p.hub}
	go func() { defer close(p.done); _ = p.http.Serve(l) }()
	return p
}

func (p *process) stop() {
	_ = p.http.Close()
	_ = p.hub.Close()
	<-p.done
}

// sockets is a gateway that writes down what it is told.
type sockets struct {
	mu      sync.Mutex
	replies map[wire.SessionID][]*wire.ServerMessage
	pushes  map[parley.UserID][]string
	hints   map[wire.SessionID]int
	ended   map[wire.SessionID]wire.CloseCode
	devices []parley.DeviceID
	lost    int
}

func newSockets() *sockets {
	return &sockets{
		replies: make(map[wire.SessionID][]*wire.ServerMessage), pushes: make(map[parley.UserID][]string),
		hints: make(map[wire.SessionID]int), ended: make(map[wire.SessionID]wire.CloseCode),
	}
}

func (s *sockets) Reply(session wire.SessionID, m *wire.ServerMessage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if m != nil {
		m = clone(m)
	}
	s.replies[session] = append(s.replies[session], m)
}

func (s *sockets) ReplyEncoded(session wire.SessionID, item []byte) error {
	m, err := decode(item)
	s.Reply(session, m)
	return err
}

// clone copies a message, with the strings that it borrowed.
func clone(m *wire.ServerMessage) *wire.ServerMessage {
	c := new(wire.ServerMessage)
	b, err := m.MarshalVT()
	if err = errors.Join(err, c.UnmarshalVT(b)); err != nil {
		panic(err)
	}
	return c
}

func decode(item []byte) (*wire.ServerMessage, error) {
	var d wire.ServerMessageDecoder
	m, err := d.Decode(wire.Binary, item)
	if err != nil {
		return nil, err
	}
	return clone(m[0]), nil
}

func (s *sockets) PushEncoded(to []parley.UserID, _ wire.SessionID, item []byte) error {
	m, err := decode(item)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, u := range to {
		s.pushes[u] = append(s.pushes[u], m.Message.Text)
	}
	return nil
}

func (s *sockets) HintEncoded(to []wire.SessionID, item []byte) error {
	_, err := decode(item)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range to {
		s.hints[id]++
	}
	return err
}

func (s *sockets) EndDevice(_ parley.UserID, d parley.DeviceID, _ wire.CloseCode, _ string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.devices = append(s.devices, d)
}

func (s *sockets) EndSession(id wire.SessionID, code wire.CloseCode, _ string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended[id] = code
}

func (s *sockets) PushesLost() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lost++
}

func (s *sockets) Flush() {}

func startUplink(t testing.TB, dial Dial, o UplinkOptions) (*Uplink, *sockets) {
	t.Helper()
	o.Logger = quiet
	l, s := NewUplink(dial, o), newSockets()
	l.Start(s)
	t.Cleanup(func() { _ = l.Close() })
	return l, s
}

// under looks at something that mu guards.
func under[T any](mu *sync.Mutex, f func() T) T {
	mu.Lock()
	defer mu.Unlock()
	return f()
}

// enter logs somebody in and opens a session for him.
func enter(t testing.TB, l *Uplink, session wire.SessionID, name string) parley.Identity {
	t.Helper()
	who, welcome, expires, err := l.Authenticate(t.Context(), name, &wire.Device{Device: make([]byte, 16)})
	if err != nil {
		t.Fatal(err)
	}
	if who != (parley.Identity{Tenant: 7, User: userOf(name)}) || welcome.User != name || welcome.Stream != 9 || expires.Unix() != 2_000_000_000 {
		t.Fatalf("%v, %v, %v", who, welcome, expires)
	}
	l.Opened(session, who, parley.DeviceID{})
	return who
}
