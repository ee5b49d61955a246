package events

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
)

func expectSummaries(t *testing.T, events []cloudEvent, want ...string) {
	t.Helper()
	defer strict.Check(t)
	if got := summaries(events); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFeedCursors(t *testing.T) {
	s := openStore(t, vfs.NewMem(), "data", true, Options{})
	ann, c := s.pair(1)
	other, elsewhere := s.pair(2)
	for _, text := range []string{"a", "b", "c"} {
		s.send(ann, c, text)
		s.send(other, elsewhere, "of another tenant")
	}
	q := Query{Filter: Filter{Types: messages.Types, Tenants: []parley.TenantID{1}}, Limit: 2}
	all, end := s.feed(q)
	expectSummaries(t, all, "a", "b", "c")
	q.Cursor = all[0].ID
	rest, _ := s.feed(q)
	expectSummaries(t, rest, "b", "c")
	if _, now := s.feed(Query{Cursor: Now}); now != end {
		t.Errorf("the cursor for now is %s, the end of the feed %s", now, end)
	}
	for _, bad := range []string{"x", "1-2-3", "0-0-0-0", end + "A"} {
		if _, err := s.hub.Feed(t.Context(), Query{Cursor: bad}); !errors.Is(err, parley.BadRequest) {
			t.Errorf("cursor %q: %v", bad, err)
		}
	}
	pages := make(chan Page)
	go func() { pages <- must(s.hub.Feed(t.Context(), Query{Filter: q.Filter, Cursor: end, Wait: time.Hour})) }()
	s.send(other, elsewhere, "does not end the wait")
	s.send(ann, c, "d")
	if page := <-pages; len(page.Events) != 1 || parse(page.Events[0]).summary() != "d" {
		t.Errorf("the wait returned %s", page.Events)
	}
}

func TestFeedReportsWhatItMissed(t *testing.T) {
	fs := vfs.NewMem()
	s := openStore(t, fs, "data", false, Options{})
	ann, c := s.pair(0)
	s.send(ann, c, "before")
	if _, err := s.hub.Feed(t.Context(), Query{}); !errors.Is(err, parley.Unsupported) || s.hub.last() != 0 {
		t.Errorf("the feed of an outbox that is off: %v", err)
	}
	s.check(s.hub.Enable(t.Context()))
	s.send(ann, c, "a")
	_, afterA := s.feed(Query{})
	s.send(ann, c, "b")
	must(s.Engine().Snapshot(t.Context(), "backup"))
	s.send(ann, c, "lost by the restore")
	first, end := s.feed(Query{})
	expectSummaries(t, first, "a", "b", "lost by the restore")
	s.close()

	s = openStore(t, fs, "data", false, Options{})
	s.send(ann, c, "while off")
	s.close()
	s = openStore(t, fs, "data", true, Options{})
	s.send(ann, c, "c")
	all, _ := s.feed(Query{Cursor: end})
	expectSummaries(t, all, gapDisabled, "c")
	s.check(s.Engine().Checkpoint(t.Context()))
	s.ahead.Add(int64(DefaultRetention))
	s.keep()
	s.send(ann, c, "d")
	all, _ = s.feed(Query{Cursor: end})
	expectSummaries(t, all, gapTrimmed, "d")
	all, _ = s.feed(Query{})
	expectSummaries(t, all, "d")

	s = openStore(t, fs, "backup", true, Options{})
	s.send(ann, c, "x")
	all, _ = s.feed(Query{Cursor: end})
	expectSummaries(t, all, gapRestored, "x")
	all, _ = s.feed(Query{Cursor: afterA})
	if expectSummaries(t, all, "b", "x"); all[0].ID != first[1].ID || all[1].ID[:16] == first[2].ID[:16] {
		t.Errorf("IDs after the restore: %s and %s, before: %s and %s", all[0].ID, all[1].ID, first[1].ID, first[2].ID)
	}
}

func TestErasureAfterARestoreGetsNewIDs(t *testing.T) {
	fs := vfs.NewMem()
	s := openStore(t, fs, "data", true, Options{})
	ann, _ := s.pair(0)
	before, _ := s.feed(Query{})
	must(s.Engine().Snapshot(t.Context(), "backup"))
	restored := must(chat.Open(fs, "backup", chat.Options{Engine: engine.Options{Logger: s.hub.opts.Logger}}))
	s.check(errors.Join(restored.EraseAgain(t.Context(), []parley.Erasure{{User: ann.User}}, nil), restored.Close()))
	all, _ := openStore(t, fs, "backup", true, Options{}).feed(Query{})
	if last := all[len(all)-1]; last.Type != TypeName(chat.UserErased) || last.ID[:16] == before[0].ID[:16] {
		t.Errorf("the restore ends with %+v, after %s", last, before[0].ID)
	}
}

func TestEachRestoreHasItsOwnGap(t *testing.T) {
	fs := vfs.NewMem()
	s := openStore(t, fs, "data", true, Options{})
	ann, c := s.pair(0)
	must(s.Engine().Snapshot(t.Context(), "backup"))
	s.send(ann, c, "lost")
	_, end := s.feed(Query{})

	ids := make(map[string]bool)
	for _, dir := range []string{"a", "b", "c"} {
		must(vfs.Clone(fs, fs, "backup", dir))
		// Changed settings are logged at the positions of the lost commands.
		s.check(must(chat.Open(fs, dir, chat.Options{BodyMax: 999, Engine: engine.Options{Logger: s.hub.opts.Logger}})).Close())
		restored := openStore(t, fs, dir, true, Options{}, Consumer{Name: "a", Sink: newSink()})
		all, _ := restored.feed(Query{Cursor: end})
		if expectSummaries(t, all, gapRestored); len(all) > 0 {
			ids[all[0].ID] = true
		}
		if err := restored.hub.Replay(t.Context(), "a", end); !errors.Is(err, parley.BadRequest) {
			t.Errorf("replay from a position that the restore lost: %v", err)
		}
	}
	if len(ids) == 1 {
		t.Errorf("three restores share the gap %v", ids)
	}
}

func TestBacklogHasTextFromSegments(t *testing.T) {
	sink := newSink()
	s := openStore(t, vfs.NewMem(), "data", true, Options{}, Consumer{Name: "a", Sink: sink, Filter: messages, BatchMax: 120, ReadAhead: true})
	ann := s.user(0, "ann")
	conversations := make([]parley.ConversationID, 150) // enough for concurrent reads
	for i := range conversations {
		conversations[i] = must(s.CreateDirect(t.Context(), ann, s.user(0, fmt.Sprint(i)).User))
	}
	var want []string
	for head := range 10 { // enough for a merge
		for i, c := range conversations {
			if (i+head)%7 != 0 {
				want = append(want, fmt.Sprint(head, " ", i))
				s.send(ann, c, want[len(want)-1])
			}
		}
		if head < 9 {
			s.check(s.Engine().Checkpoint(t.Context()))
		}
	}
	for _, limit := range []int{50, PageMax} {
		all, _ := s.feed(Query{Filter: messages, Limit: limit})
		expectSummaries(t, all, want...)
	}

	got := sink.accept(200)
	got = append(got, (<-sink.batches).events...) // the rest is read ahead
	s.check(s.Delete(t.Context(), ann, conversations[0], 6))
	want[slices.Index(want, "6 0")] = "deleted"
	sink.answers <- nil
	expectSummaries(t, append(got, sink.accept(len(want)-len(got))...), want...)
}
