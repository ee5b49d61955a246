package events

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
)

// expectShown checks the events after a cursor, and returns them.
func (s *store) expectShown(cursor string, want ...string) []cloudEvent {
	s.t.Helper()
	defer strict.Check(s.t)
	events, _ := s.feed(Query{Cursor: cursor})
	var got []string
	for _, e := range events {
		got = append(got, shown(e))
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("got  %q\nwant %q", got, want)
	}
	return events
}

func (s *store) now() string { return must(s.hub.Feed(s.t.Context(), Query{Cursor: Now})).Cursor }

func TestNewOwnerHasAnEvent(t *testing.T) {
	s, ctx := openStore(t, vfs.NewMem(), "data", true, Options{}), t.Context()
	ann, bob := s.user(0, "ann"), s.user(0, "bob")
	g := must(chat.Create(ctx, s.Service, ann, chat.Creation{Kind: parley.Group, Title: "G", Users: []parley.UserID{bob.User}}))
	cursor := s.now()
	s.check(errors.Join(s.Leave(ctx, ann, g), s.Leave(ctx, bob, g), chat.Admin{Service: s.Service}.Add(ctx, g, ann.User)))
	want := []string{
		"member.removed {actor:@ann,seq:2,users:[@ann]}", "member.role_changed {role:owner,seq:2,users:[@bob]}",
		"member.removed {actor:@bob,seq:3,users:[@bob]}",
		"member.added {seq:4,users:[@ann]}", "member.role_changed {role:owner,seq:4,users:[@ann]}",
	}
	if all := s.expectShown(cursor, want...); !t.Failed() {
		s.expectShown(all[0].ID, want...) // an ID as a cursor skips nothing of its command
		s.expectShown(all[1].ID, want[2:]...)
	}
}

func TestWhatABlockHidesIsMarked(t *testing.T) {
	s, ctx := openStore(t, vfs.NewMem(), "data", true, Options{}), t.Context()
	ann, c := s.pair(0)
	bob, cursor := s.user(0, "bob"), s.now()
	before := s.send(ann, c, "a")
	s.check(s.Block(ctx, bob, ann.User, true))
	during := s.send(ann, c, "b")
	s.check(errors.Join(s.Edit(ctx, ann, c, before, []byte("c")), s.React(ctx, ann, c, before, "👍"), s.Block(ctx, bob, ann.User, false)))
	s.check(errors.Join(s.Edit(ctx, ann, c, during, []byte("d")), s.Edit(ctx, ann, c, before, []byte("e"))))
	s.send(ann, c, "f")
	s.expectShown(cursor,
		"message.created {actor:@ann,kind:text,seq:1,text:a}",
		"message.created {actor:@ann,blocked:true,kind:text,seq:2,text:b}",
		"message.edited {actor:@ann,blocked:true,kind:text,seq:1,text:c}",
		"reaction.added {actor:@ann,blocked:true,emoji:👍,seq:1}",
		"message.edited {actor:@ann,blocked:true,kind:text,seq:2,text:d}",
		"message.edited {actor:@ann,kind:text,seq:1,text:e}",
		"message.created {actor:@ann,kind:text,seq:3,text:f}")
}

func TestDirectConversationBeginsWithItsSettings(t *testing.T) {
	s, ctx := openStore(t, vfs.NewMem(), "data", true, Options{}), t.Context()
	ann, bob, cem := s.user(0, "ann"), s.user(0, "bob"), s.user(0, "cem")
	cursor, hidden := s.now(), parley.DirectConversation(0, ann.User, cem.User)
	must(chat.Create(ctx, s.Service, ann, chat.Creation{Kind: parley.Direct, Users: []parley.UserID{bob.User}, Metadata: `{"a":1}`}))
	s.check(errors.Join(s.Block(ctx, ann, cem.User, true), s.Block(ctx, ann, cem.User, false), s.SetTimer(ctx, ann, hidden, time.Hour)))
	s.send(ann, hidden, "hi")
	s.expectShown(cursor, "conversation.created {actor:@ann,metadata:{a:1},users:[@bob]}",
		"conversation.created {actor:@ann,timer:3600,users:[@cem]}", "message.created {actor:@ann,kind:text,seq:2,text:hi}")
}

func TestRestoreIsAGapForConsumers(t *testing.T) {
	fs, sink := vfs.NewMem(), newSink()
	consumer := Consumer{Name: "a", Sink: sink, Filter: messages, BatchMax: 1}
	s := openStore(t, fs, "data", true, Options{}, consumer)
	ann, c := s.pair(0)
	s.send(ann, c, "kept")
	must(s.Engine().Snapshot(t.Context(), "backup"))
	s.send(ann, c, "lost")
	expectSummaries(t, sink.accept(2), "kept", "lost")
	s.close()

	s = openStore(t, fs, "backup", true, Options{}, consumer)
	s.send(ann, c, "new")
	expectSummaries(t, sink.accept(1), "kept")
	first := <-sink.batches
	if expectSummaries(t, first.events, gapRestored); t.Failed() {
		return
	}
	sink.answers <- errDown
	again := sink.accept(2)
	if expectSummaries(t, again, gapRestored, "new"); again[0].ID != first.events[0].ID {
		t.Errorf("gap %s came again as %s", first.events[0].ID, again[0].ID)
	}
	s.await(func(c ConsumerStats) bool { return c.Published == 3 && c.Gaps == 1 })
	s.close()

	openStore(t, fs, "backup", true, Options{}, consumer).send(ann, c, "after a restart")
	expectSummaries(t, sink.accept(1), "after a restart")
}

func TestEventThatIsTooLargeLosesItsContent(t *testing.T) {
	sink, csv := newSink(), strings.Repeat(`"a",`, 1000)
	s := openStore(t, vfs.NewMem(), "data", true, Options{}, Consumer{Name: "a", Sink: sink, Filter: messages, BatchMax: 1})
	ann, c := s.pair(0)
	s.send(ann, c, csv)
	s.send(ann, c, "small")
	for _, step := range []struct {
		want   string
		answer error
	}{
		{csv, ErrTooLarge}, {"too_large", ErrTooLarge}, // a receiver that refuses everything costs no content
		{csv, ErrTooLarge}, {"too_large", nil},
		{"small", ErrTooLarge}, {"small", nil},
	} {
		if got := summaries((<-sink.batches).events); !slices.Equal(got, []string{step.want}) {
			t.Fatalf("got %.20q, want %.20q", got, step.want)
		}
		sink.answers <- step.answer
	}
}

// Space is freed between two of the hub's attempts to log what the start could not.
func TestStartOnAFullDiskMissesNoEvent(t *testing.T) {
	for _, restored := range []bool{false, true} {
		t.Run(fmt.Sprint("restored=", restored), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { checkStartOnAFullDisk(t, restored) })
		})
	}
}

func checkStartOnAFullDisk(t *testing.T, restored bool) {
	fs, dir := vfs.NewMem(), "data"
	free := func(bytes uint64) { fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: bytes, TotalBytes: 1 << 40}) }
	s := openStore(t, fs, dir, restored, Options{})
	ann, c := s.pair(0)
	former := s.Engine().Incarnation()
	if restored {
		dir = "backup"
		must(s.Engine().Snapshot(t.Context(), dir))
	}
	s.close()

	free(100 << 20)
	now := func() time.Time { runtime.Gosched(); return time.Now() } // lets the engine look at the disk before its first command
	s.Service = must(chat.Open(fs, dir, chat.Options{Engine: engine.Options{Now: now, Logger: s.hub.opts.Logger}}))
	time.Sleep(time.Second / 2)
	s.hub = New(s.Service, s.hub.opts)
	s.check(s.hub.Start(true))
	defer func() { s.hub.Close(); s.check(s.Close()) }()
	free(1 << 39)
	time.Sleep(time.Second * 3 / 4)
	s.send(ann, c, "first")
	time.Sleep(time.Second)
	all, _ := s.feed(Query{Filter: messages})
	if expectSummaries(t, all, "first"); !t.Failed() && restored && strings.HasPrefix(all[0].ID, fmt.Sprintf("%016x", uint64(former))) {
		t.Errorf("the event has the ID %s, of the incarnation before the restore", all[0].ID)
	}
}
