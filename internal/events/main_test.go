package events

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestMain(m *testing.M) { leak.Main(m) }

// store is a chat service in memory, with a hub and a clock that tests move.
type store struct {
	*chat.Service
	t       testing.TB
	hub     *Hub
	ahead   atomic.Int64 // of the real clock
	numbers map[[2][16]byte]parley.Number
	closed  sync.Once
}

func openStore(t testing.TB, fs vfs.FS, dir string, on bool, o Options, consumers ...Consumer) *store {
	t.Helper()
	s := &store{t: t, numbers: make(map[[2][16]byte]parley.Number)}
	o.Now, o.Logger = func() time.Time { return time.Now().Add(time.Duration(s.ahead.Load())) }, slog.New(slog.DiscardHandler)
	s.Service = must(chat.Open(fs, dir, chat.Options{Engine: engine.Options{Partitions: 4, HeadSize: 4 << 20, Now: o.Now, Logger: o.Logger}}))
	s.hub = New(s.Service, o)
	for _, c := range consumers {
		s.check(s.hub.Add(c))
	}
	s.check(s.hub.Start(on))
	t.Cleanup(s.close)
	return s
}

func (s *store) close() {
	s.closed.Do(func() {
		s.hub.Close()
		s.check(s.Close())
	})
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (s *store) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *store) user(tenant parley.TenantID, name string) parley.Identity {
	return must(s.Enter(s.t.Context(), tenant, name, [16]byte{}))
}

// pair returns a user and a direct conversation of theirs.
func (s *store) pair(tenant parley.TenantID) (parley.Identity, parley.ConversationID) {
	ann := s.user(tenant, "ann")
	return ann, must(s.CreateDirect(s.t.Context(), ann, s.user(tenant, "bob").User))
}

func (s *store) sendDraft(by parley.Identity, d parley.Draft) parley.Seq {
	key := [2][16]byte{by.User, d.Conversation}
	s.numbers[key]++
	if s.numbers[key] == 1 {
		s.numbers[key] += parley.Number(must(s.State(s.t.Context(), by, d.Conversation)).Own)
	}
	d.Stream, d.Number = 1, s.numbers[key]
	return must(s.Send(s.t.Context(), by, d)).Seq
}

func (s *store) send(by parley.Identity, c parley.ConversationID, text string) parley.Seq {
	return s.sendDraft(by, parley.Draft{Conversation: c, Kind: parley.KindText, Body: []byte(text)})
}

// keep does what the hub does every second.
func (s *store) keep() {
	s.hub.saving.Lock()
	defer s.hub.saving.Unlock()
	s.check(s.hub.save(s.t.Context()))
	s.check(s.hub.trim(s.t.Context()))
}

type cloudEvent struct {
	ID, Source, Type, Subject string
	Time                      time.Time
	Data                      map[string]any
}

func parse(b []byte) (e cloudEvent) {
	if err := json.Unmarshal(b, &e); err != nil {
		panic(string(b) + ": " + err.Error())
	}
	return e
}

// summary is an event's text, or else its redaction, the reason of a gap or its type.
func (e cloudEvent) summary() string {
	for _, key := range []string{"text", "redacted", "reason"} {
		if v, ok := e.Data[key].(string); ok {
			return v
		}
	}
	return e.Type
}

// feed reads the pull feed to its end.
func (s *store) feed(q Query) (all []cloudEvent, cursor string) {
	s.t.Helper()
	for more := true; more; {
		page, err := s.hub.Feed(s.t.Context(), q)
		s.check(err)
		for _, e := range page.Events {
			all = append(all, parse(e))
		}
		q.Cursor, more = page.Cursor, page.More
	}
	return all, q.Cursor
}

func summaries(events []cloudEvent) (all []string) {
	for _, e := range events {
		all = append(all, e.summary())
	}
	return all
}

// scriptedSink hands each batch to the test, and returns what the test answers.
type scriptedSink struct {
	batches chan published
	answers chan error
}

type published struct {
	id     string
	events []cloudEvent
}

func newSink() *scriptedSink { return &scriptedSink{make(chan published), make(chan error)} }

func (s *scriptedSink) Publish(ctx context.Context, b *Batch) error {
	p := published{id: b.ID}
	for i := range b.Events {
		p.events = append(p.events, parse(b.Events[i].JSON))
	}
	select {
	case s.batches <- p:
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-s.answers:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// accept takes batches until they have n events.
func (s *scriptedSink) accept(n int) (all []cloudEvent) {
	for len(all) < n {
		all = append(all, (<-s.batches).events...)
		s.answers <- nil
	}
	return all
}

// await polls the stats of the first consumer.
func (s *store) await(ok func(c ConsumerStats) bool) {
	s.t.Helper()
	defer strict.Check(s.t)
	testenv.Await(s.t, func() error {
		if stats := s.hub.Stats().Consumers[0]; !ok(stats) {
			return fmt.Errorf("the consumer has %+v", stats)
		}
		return nil
	})
}

var messages = FilterOf(chat.MessageCreated)
