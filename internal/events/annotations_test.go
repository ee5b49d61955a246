package events

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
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

func TestEventsOfAPoll(t *testing.T) {
	s := openStore(t, vfs.NewMem(), "data", true, Options{})
	ann := s.user(0, "ann")
	g := must(s.CreateGroup(t.Context(), ann, "G", nil))
	poll := parley.Draft{Conversation: g, Stream: 1, Number: 1, Kind: parley.KindText, Body: []byte("Which?")}
	poll.Card = `{"type":"poll","question":"Which?","options":["a","b","c","d","e","f","g","h","i","j"],"choices":2}`
	seq := must(s.Send(t.Context(), ann, poll)).Seq
	s.check(s.Vote(t.Context(), ann, g, seq, []int{0, 9}))
	s.check(s.Vote(t.Context(), ann, g, seq, nil))
	s.check(s.ClosePoll(t.Context(), ann, g, seq))
	got, _ := s.feed(Query{Filter: must(ParseFilter([]string{"poll.*"}))})
	wantShown(t, got,
		"poll.voted {actor:@ann,options:[0,9],seq:2}", "poll.voted {actor:@ann,options:[],seq:2}", "poll.closed {actor:@ann,seq:2}")
}

func TestAFilterPassesOnlyItsOwnType(t *testing.T) {
	for wanted := chat.MessageCreated; wanted <= TypeMax; wanted++ {
		f := must(ParseFilter([]string{TypeName(wanted)}))
		for other := chat.MessageCreated; other <= TypeMax; other++ {
			if f.passes(&chat.Change{Type: other}) != (other == wanted || other == Gap) {
				t.Errorf("the filter for %s is wrong about %s", TypeName(wanted), TypeName(other))
			}
		}
	}
}
