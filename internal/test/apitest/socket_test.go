package apitest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

var subprotocols = []wire.Subprotocol{wire.Binary, wire.JSON}

// socket is a WebSocket session. One goroutine at a time may send requests.
type socket struct {
	t       *testing.T
	conn    *client.Conn
	lastID  uint32
	numbers map[conversation]uint32 // of the last stored message
	replies chan *wire.ServerMessage
	err     error // set before replies is closed

	mu     sync.Mutex
	pushes []*wire.ServerMessage // and hints
}

func (u user) dial(o client.DialOptions) (*socket, error) {
	o.Token = u.bearer
	conn, err := client.Dial(u.t.Context(), "ws"+strings.TrimPrefix(u.server.URL(), "http"), o)
	if err != nil {
		return nil, err
	}
	s := &socket{t: u.t, conn: conn, numbers: map[conversation]uint32{}, replies: make(chan *wire.ServerMessage, 1)}
	u.t.Cleanup(func() { _ = conn.Close() })
	go func() {
		s.err = s.read()
		close(s.replies)
	}()
	return s, nil
}

// connect opens a session and syncs, after which it also gets the pushes of channels.
func (u user) connect(p wire.Subprotocol) *socket {
	u.t.Helper()
	s, err := u.dial(client.DialOptions{Subprotocol: p})
	check(u.t, err)
	s.must(&wire.Request{Sync: &wire.Sync{}})
	return s
}

func (s *socket) read() error {
	for {
		batch, err := s.conn.Read()
		if err != nil {
			return err
		}
		for _, borrowed := range batch {
			m := &wire.ServerMessage{}
			b, err := borrowed.MarshalVT()
			err = errors.Join(err, m.UnmarshalVT(b))
			if err != nil {
				return err
			}
			if m.ReplyTo != 0 {
				s.replies <- m
				continue
			}
			s.mu.Lock()
			s.pushes = append(s.pushes, m)
			s.mu.Unlock()
		}
	}
}

// try returns the reply to a request, or why the connection ended.
func (s *socket) try(q *wire.Request) (*wire.ServerMessage, error) {
	s.lastID++
	q.Id = s.lastID
	if err := s.conn.Write(q); errors.Is(err, parley.TooLarge) { // otherwise the reader reports the cause
		return nil, err
	}
	select {
	case m, ok := <-s.replies:
		if !ok {
			return nil, s.err
		}
		if m.GetError().GetName() == "overloaded" {
			time.Sleep(time.Duration(m.Error.RetryAfterMs) * time.Millisecond)
			return s.try(q)
		}
		return m, nil
	case <-time.After(testenv.Patience):
		return nil, fmt.Errorf("no reply to %.200v", q)
	}
}

func (s *socket) call(q *wire.Request) *wire.ServerMessage {
	s.t.Helper()
	m, err := s.try(q)
	if err != nil {
		s.t.Fatalf("%.200v: %v", q, err)
	}
	return m
}

func (s *socket) must(q *wire.Request) *wire.ServerMessage {
	s.t.Helper()
	m := s.call(q)
	if m.Error != nil {
		s.t.Fatalf("%.200v: %v", q, m.Error)
	}
	return m
}

// fails expects an error with this name, whose explanation contains the words.
func (s *socket) fails(q *wire.Request, code string, words ...string) {
	s.t.Helper()
	if m := s.call(q); m.GetError().GetName() != code || !containsAll(m.GetError().GetMessage(), words) {
		s.t.Errorf("%.200v: got %.300v, want %s with %q", q, m, code, words)
	}
}

// draft returns the session's next text message for a conversation.
func (s *socket) draft(c conversation, text string) *wire.Request {
	return &wire.Request{Send: &wire.Send{
		Conversation: c.bytes(), Stream: s.conn.Welcome().Stream, Number: s.numbers[c] + 1, Kind: wire.Kind_KIND_TEXT, Text: text,
	}}
}

func (s *socket) state(c conversation) *wire.State {
	s.t.Helper()
	return s.must(&wire.Request{State: &wire.GetState{Conversation: c.bytes()}}).State
}

func (s *socket) pushed() []*wire.ServerMessage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.pushes)
}

// await waits for a push or hint that matches, which may have arrived already.
func (s *socket) await(what string, match func(*wire.ServerMessage) bool) {
	s.t.Helper()
	testenv.Eventually(s.t, what, func() bool { return slices.ContainsFunc(s.pushed(), match) })
}

// awaitText waits for a message. Earlier changes have then been pushed, if they ever are.
func (s *socket) awaitText(text string) {
	s.t.Helper()
	defer strict.Check(s.t)
	s.await("the push of "+text, func(m *wire.ServerMessage) bool { return m.GetMessage().GetText() == text })
}

// never fails if a push or hint that matches has arrived.
func (s *socket) never(what string, match func(*wire.ServerMessage) bool) {
	s.t.Helper()
	defer strict.Check(s.t)
	for _, m := range s.pushed() {
		if match(m) {
			s.t.Errorf("%s was pushed: %v", what, m)
		}
	}
}

// awaitClose waits until the server closes the session with a code.
func (s *socket) awaitClose(code wire.CloseCode) {
	s.t.Helper()
	select {
	case <-s.replies:
	case <-time.After(testenv.Patience):
		s.t.Fatal("the session is still open")
	}
	if closed, ok := errors.AsType[*client.CloseError](s.err); !ok || closed.Code != code {
		s.t.Errorf("the session ended with %v, want %v", s.err, code)
	}
}
