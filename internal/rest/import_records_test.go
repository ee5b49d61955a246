package rest

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

func TestImportDigestsNeedTheReadScope(t *testing.T) {
	s := start(t, Options{})
	admin := "/admin/conversations/" + s.group("ann", "bob")
	writer, err := auth.CreateAPIKey(s.dir, "writer", parley.DefaultTenant, auth.ScopeMessages)
	s.check(err)
	s.restart()
	s.ask(writer, "POST "+admin+"/messages", importBody(`"after":1,`, "ann:1234")).into(nil)
	var got ImportRecords
	if s.ask(writer, "GET "+admin+"/imports", "").into(&got); len(got.Messages) != 1 || got.Messages[0].Digest != nil {
		t.Errorf("a key that cannot read messages gets %+v", got)
	}
}

// The log would take the messages of a stream with an earlier one's ID for repeats, and not store them.
func TestImportStreamsOfOneSecondDiffer(t *testing.T) {
	second := time.Unix(1_800_000_000, 0)
	fresh := parley.StreamID(1_800_000_000)<<32 | 0x12345678 // the same random bits each time
	seen := map[parley.StreamID]bool{}
	last := map[bool]parley.StreamID{} // of an author's outbox, and of that for notices
	begin := func(after time.Duration) {
		t.Helper()
		for _, notice := range []bool{false, true} {
			id := importStream(fresh, notice, second.Add(after), last[notice])
			if seen[id] || id&importMask != importMark || id.Birth() != fresh.Birth() {
				t.Fatalf("the stream after %v is %x, want a new one with the mark and the birth %x", after, uint64(id), fresh.Birth())
			}
			seen[id] = true
			last[notice] = id
		}
	}
	for range 100 {
		begin(time.Millisecond) // the clock stands still
	}
	begin(0) // it goes back
	for after := 10 * time.Millisecond; after < time.Second; after += time.Millisecond {
		clear(last) // a restart, or the outbox was dropped
		begin(after)
	}
}
