package events

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
)

func TestEventsOfPins(t *testing.T) {
	s := openStore(t, vfs.NewMem(), "data", true, Options{})
	ann := s.user(0, "ann")
	g := must(s.CreateGroup(t.Context(), ann, "G", nil))
	seq := s.send(ann, g, "hello")
	_, cursor := s.feed(Query{})
	s.check(s.PinMessage(t.Context(), ann, g, seq, true))
	s.check(s.PinMessage(t.Context(), ann, g, seq, true))
	s.check(s.PinMessage(t.Context(), parley.Identity{}, g, seq, false))
	got, _ := s.feed(Query{Cursor: cursor})
	wantShown(t, got, "message.pinned {actor:@ann,seq:2}", "message.unpinned {seq:2}")
}
