package deliver

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/watch"
	"github.com/parleychat/parley/wire"
)

// lastPush has the number of pushes to each user, and the latest of all.
type lastPush struct {
	counts map[parley.UserID]int
	*wire.ServerMessage
}

func (*lastPush) Online(parley.UserID, wire.SessionID) bool { return true }
func (*lastPush) Flush()                                    {}

func (l *lastPush) Push(to []parley.UserID, _ wire.SessionID, m *wire.ServerMessage) {
	l.ServerMessage = m
	for _, u := range to {
		l.counts[u]++
	}
}

func TestExpiriesShareAPushOnlyWithTheSameRecipients(t *testing.T) {
	got := &lastPush{counts: map[parley.UserID]int{}}
	opts := Options{Sockets: got, Audience: NewAudience(got.Online, 1)}
	d := &Deliverer{opts: opts, pusher: &pusher{Options: opts}, bursts: map[watch.Key]*burst{}}
	var members []parley.UserID
	for i := range byte(mergedFrom + 1) {
		members = append(members, parley.UserID{i + 1})
	}
	for seq := range parley.Seq(200) {
		change := chat.Told{Version: parley.Version(seq), Expired: []parley.SeqRange{{From: seq, To: seq}}, To: members}
		if seq < 100 {
			change.To = members[1:]
		}
		d.Deliver([]chat.Told{change})
	}
	d.Close()
	if newer, older := got.counts[members[0]], got.counts[members[1]]; newer != 1 || older != 3 {
		t.Errorf("the members got %d and %d pushes, want 1 and 3", newer, older)
	}
	if e := got.Expired; e.Version != 199 || len(e.Ranges) != 1 || e.Ranges[0].From != 100 || e.Ranges[0].To != 199 {
		t.Errorf("the last push is %v", e)
	}
}

func TestTotalsAreLimitedAndNewestFirst(t *testing.T) {
	var r roomTotals
	for seq := range parley.Seq(2 * totalsMax) {
		r.set(&rules.ReactionTotals{Seq: seq + 1, Reactions: []parley.Reaction{{Emoji: "👍", Count: 1}}})
	}
	if first := r.take(); first[0].Seq != 2*totalsMax || len(r.pending) == 0 || len(first)+len(r.pending) != totalsMax {
		t.Errorf("the first push has %d messages from %d down, and %d wait", len(first), first[0].Seq, len(r.pending))
	}
}
