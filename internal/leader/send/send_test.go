package send

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

func TestRateLimit(t *testing.T) {
	p := newRateLimit(3)
	flooded := parley.ConversationID{1}
	quiet := parley.ConversationID{2}
	for p.counter(quiet) == p.counter(flooded) {
		quiet[1]++
	}
	for second := range int64(3) {
		for n := range 10 {
			if got := p.allows(flooded, second); got != (n < 3) {
				t.Errorf("send %d in second %d: allowed = %v", n+1, second, got)
			}
		}
		if !p.allows(quiet, second) {
			t.Error("another conversation is limited")
		}
	}
}

// replies passes on the errors that a session gets.
type replies chan *wire.Error

func (r replies) Reply(_ wire.SessionID, m *wire.ServerMessage) { r <- m.GetError() }
func (replies) Flush()                                          {}

func newPath(t *testing.T, submissionsMax int) (*Path, replies) {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	s, err := chat.Open(vfs.NewMem(), "data", chat.Options{Engine: engine.Options{Partitions: 4, HeadSize: 1 << 20, Logger: logger}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	out := make(replies, 2)
	return NewPath(Options{Service: s, Replies: work.NewReplier(out, nil, logger), SubmissionsMax: submissionsMax}), out
}

func marks(n int) *wire.Request {
	return &wire.Request{
		Id:          1,
		Acknowledge: &wire.Acknowledge{Marks: slices.Repeat([]*wire.Mark{{Conversation: make([]byte, 16), Read: 1}}, n)},
	}
}

func TestSubmissionsAreLimited(t *testing.T) {
	p, out := newPath(t, 1)
	other := p.begin(2, parley.Identity{})
	p.Submit(1, parley.Identity{}, []*wire.Request{marks(1)})
	if e := <-out; parley.Code(e.GetCode()) != parley.Overloaded || e.RetryAfterMs == 0 || p.Stats().Overloaded != 1 {
		t.Fatalf("at the limit: %v", e)
	}
	other.release()
	p.Submit(1, parley.Identity{}, []*wire.Request{marks(1)})
	if e := <-out; parley.Code(e.GetCode()) != parley.NotMember {
		t.Fatalf("below the limit: %v", e)
	}
}

func TestSendsAreShedBehindABacklog(t *testing.T) {
	p, out := newPath(t, 8)
	p.backlog.Add(-time.Minute, 1<<20)
	send := &wire.Request{Id: 1, Send: &wire.Send{Conversation: make([]byte, 16), Stream: 1, Number: 1, Kind: wire.Kind_KIND_TEXT, Text: "x"}}
	ask := func(q *wire.Request, want parley.Code) {
		t.Helper()
		p.Submit(1, parley.Identity{}, []*wire.Request{q})
		if e := <-out; parley.Code(e.GetCode()) != want {
			t.Fatalf("got %v, want %v", e, want)
		}
	}
	ask(send, parley.Overloaded)
	ask(marks(1), parley.NotMember) // receipts are not shed
	p.backlog.Done(0, 1<<20, false)
	ask(send, parley.NotMember)
	if n := p.Stats().Overloaded; n != 1 {
		t.Errorf("%d refusals were counted", n)
	}
}

func TestLargeSubmissionsAreNotReused(t *testing.T) {
	p, _ := newPath(t, 1)
	for _, n := range []int{reuseCommandsMax, reuseCommandsMax + 1} {
		s := p.begin(1, parley.Identity{})
		if err := s.addMarks(marks(n)); err != nil {
			t.Fatal(err)
		}
		reusable := s.reusable()
		s.release()
		if reusable != (n <= reuseCommandsMax) || (!reusable && p.free.Get() == s) {
			t.Errorf("with %d marks: reusable %v", n, reusable)
		}
	}
}
