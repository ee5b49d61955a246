package search

import (
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/leak"
)

func TestMain(m *testing.M) { leak.Main(m) }

// store is a service with two users.
type store struct {
	*chat.Service
	t        testing.TB
	ann, bob parley.Identity
	stream   parley.StreamID                         // bob's
	numbers  map[parley.ConversationID]parley.Number // the last on it
}

func openStore(t testing.TB, fs vfs.FS, dir string, o engine.Options) *store {
	t.Helper()
	o.Logger, o.ReserveBytes = slog.New(slog.DiscardHandler), 1
	service, err := chat.Open(fs, dir, chat.Options{Engine: o})
	if err != nil {
		t.Fatal(err)
	}
	s := &store{Service: service, t: t, stream: service.NewStream(), numbers: map[parley.ConversationID]parley.Number{}}
	s.ann, s.bob = s.user("ann"), s.user("bob")
	return s
}

// headSize has room for all that a test writes. A full head refuses sends until the next is ready.
const headSize = 8 << 20

func newStore(t *testing.T) *store {
	s := openStore(t, vfs.NewMem(), "data", engine.Options{Partitions: 4, HeadSize: headSize})
	t.Cleanup(func() { s.check(s.Close()) })
	return s
}

func (s *store) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *store) user(name string) parley.Identity {
	who, err := s.Enter(s.t.Context(), parley.DefaultTenant, name, [16]byte{})
	s.check(err)
	return who
}

// group creates a group of ann and bob. Its first message is the event of its creation.
func (s *store) group() parley.ConversationID {
	c, err := s.CreateGroup(s.t.Context(), s.ann, "group", []parley.UserID{s.bob.User})
	s.check(err)
	return c
}

// say sends n texts from bob.
func (s *store) say(c parley.ConversationID, n int, text func(i int) string) {
	s.t.Helper()
	done := make(chan struct{}, 1)
	b := s.NewBatch(func(*chat.Batch) { done <- struct{}{} })
	for i := 0; i < n; b.Reset() {
		for size := 0; i < n && size < 64<<10; i++ {
			s.numbers[c]++
			d := parley.Draft{Conversation: c, Stream: s.stream, Number: s.numbers[c], Kind: parley.KindText, Body: []byte(text(i))}
			_, err := b.Send(s.bob, &d)
			s.check(err)
			size += 128 + len(d.Body)
		}
		s.check(b.Append())
		<-done
		s.check(b.Err())
		for at := range b.Len() {
			if code := b.Outcome(at).Code; code != parley.OK {
				s.t.Fatal(code)
			}
		}
	}
}

func always(text string) func(int) string { return func(int) string { return text } }

// pages follows a search to its end.
func (s *store) pages(q Query) (all []Page) {
	s.t.Helper()
	for {
		page, err := Messages(s.t.Context(), s.Service, q)
		s.check(err)
		all, q.Cursor = append(all, page), page.Cursor
		if q.Cursor == nil {
			return all
		}
	}
}

func (s *store) hits(q Query) (all []Hit) {
	s.t.Helper()
	for _, page := range s.pages(q) {
		all = append(all, page.Hits...)
	}
	return all
}
