package gateway

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// TestMain fails when a test has left a goroutine of ours, or of nbio, behind.
func TestMain(m *testing.M) { leak.Main(m) }

// user is the id of a user of tests.
func user(name string) parley.UserID {
	var id parley.UserID
	copy(id[:], name)
	id[15] = byte(len(name))
	return id
}

// backend answers every request at once, and takes the token for the name of a
// user. Tests put other functions in place.
type backend struct {
	server       *Server
	authenticate func(ctx context.Context, token string) (parley.Identity, time.Time, error)
	submit       func(session wire.SessionID, who parley.Identity, requests []*wire.Request)

	mu        sync.Mutex
	submitted map[wire.SessionID]int
	ended     map[wire.SessionID]int
	never     int // ends of sessions that there never were
	devices   []*wire.Device
}

func newBackend(s *Server) *backend {
	b := &backend{server: s, submitted: make(map[wire.SessionID]int), ended: make(map[wire.SessionID]int)}
	b.authenticate = func(_ context.Context, token string) (parley.Identity, time.Time, error) {
		if token == "wrong" {
			return parley.Identity{}, time.Time{}, fmt.Errorf("backend: %w", parley.BadToken)
		}
		return parley.Identity{User: user(token)}, time.Time{}, nil
	}
	b.submit = func(session wire.SessionID, _ parley.Identity, requests []*wire.Request) {
		for _, r := range requests {
			s.Reply(session, &wire.ServerMessage{ReplyTo: r.Id, Done: &wire.Done{}})
		}
		s.Flush()
	}
	return b
}

func (b *backend) Authenticate(ctx context.Context, token string, d *wire.Device) (parley.Identity, *wire.Welcome, time.Time, error) {
	who, expires, err := b.authenticate(ctx, token)
	if err == nil {
		b.mu.Lock()
		b.devices = append(b.devices, d)
		b.mu.Unlock()
	}
	return who, &wire.Welcome{User: token, Stream: 7}, expires, err
}

func (b *backend) Submit(session wire.SessionID, who parley.Identity, requests []*wire.Request) {
	b.mu.Lock()
	b.submitted[session] += len(requests)
	if b.ended[session] > 0 {
		panic("Submit after Ended")
	}
	b.mu.Unlock()
	b.submit(session, who, requests)
}

func (b *backend) Ended(session wire.SessionID, _ parley.Identity, _ parley.DeviceID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if session == 0 {
		b.never++
		return
	}
	b.ended[session]++
}

// quiet options log nothing, and take the number of pollers from the environment as the server does.
func quiet(o Options) Options {
	if o.Pollers == 0 {
		o.Pollers, _ = strconv.Atoi(os.Getenv("PARLEY_POLLERS"))
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o
}

// eventually waits for a condition.
func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(testenv.Timeout(20 * time.Second)); !ok(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%s: timed out", what)
		}
	}
}

// checkBooks compares what the gateway counted with what it must have.
func checkBooks(t testing.TB, s *Server, b *backend) {
	t.Helper()
	stats := s.Stats()
	if stats.Panics != 0 {
		t.Errorf("%d panics", stats.Panics)
	}
	if stats.Sessions != 0 || stats.OutboxBytes != 0 || stats.PartialBytes != 0 || stats.Opened != stats.Ended {
		t.Errorf("after the end: %d sessions, %d bytes in outboxes, %d of messages in parts, %d opened and %d ended",
			stats.Sessions, stats.OutboxBytes, stats.PartialBytes, stats.Opened, stats.Ended)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if uint64(len(b.ended)) != stats.Opened {
		t.Errorf("backend heard of %d ends of %d sessions", len(b.ended), stats.Opened)
	}
	for id, n := range b.ended {
		if n != 1 {
			t.Errorf("backend heard %d times that session %x ended", n, id)
		}
	}
}

// resident is the memory of this process, without garbage.
func resident(t *testing.T) int64 {
	t.Helper()
	runtime.GC() // what pools held is given back by the second
	debug.FreeOSMemory()
	b, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		t.Fatal(err)
	}
	var size, pages int64
	if _, err := fmt.Sscan(string(b), &size, &pages); err != nil {
		t.Fatal(err)
	}
	return pages * int64(os.Getpagesize())
}

// nbioOf is the connection of a user's session, if it is open.
func nbioOf(s *Server, name string) *nbioConn {
	for _, c := range s.registry.of(user(name)) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if conn, ok := c.conn.(*nbioConn); ok {
			return conn
		}
	}
	return nil
}
