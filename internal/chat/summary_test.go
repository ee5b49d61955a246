package chat

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Of a user with many conversations the badge is remembered: after a start it looks at those
// alone that changed since, and is as right as without.
func TestBadgeIsRemembered(t *testing.T) {
	const n, since = 1500, 40
	x := newCrowd(t, n)
	x.live(n)
	for _, c := range x.rooms[:20] { // it adds something when the mute has ended
		x.some(c, x.Mute(t.Context(), x.ann.Identity, c, x.clock.now().Add(30*time.Hour)))
	}
	x.clock.pass(2 * time.Hour)
	x.say(x.peers[x.rooms[0]], x.rooms[0], "hello")
	x.badge("first")
	x.flush()
	x.restart()
	if _, err := x.Badge(t.Context(), x.ann.Identity); err != nil {
		t.Fatal(err)
	}
	// A tenth of the rooms are channels, of which two rows are asked, and another groups that
	// are asked whenever they changed.
	if loads := x.Engine().Stats().Loads; loads < 3*n/10 || loads > 4*n/10 {
		t.Errorf("%d rows were loaded for a badge that is remembered", loads)
	}
	x.badge("after a start")
	x.live(since)
	x.badge("a while later")
	x.clock.pass(40 * time.Hour)
	x.badge("when mutes have ended")
	x.restart()
	x.badge("after a replay")
}

// badge compares the badge with what each conversation says of itself.
func (x *crowd) badge(when string) {
	x.t.Helper()
	got, err := x.Badge(x.t.Context(), x.ann.Identity)
	if due := x.due(); err != nil || got != due {
		x.t.Errorf("%s: badge %+v, %v, want %+v", when, got, err, due)
	}
}

// A summary is read as it was written, and one that is not whole is none.
func TestSummaryBytes(t *testing.T) {
	waits := []Waits{
		{Conversation: parley.ConversationID{1}, Adds: Badge{Unread: 300, Conversations: 1, Mentions: 2, Threads: 2, Replies: 200}},
		{Conversation: parley.ConversationID{2}, Adds: Badge{Mentions: 100}, Until: rules.TimeOf(5)},
		{Conversation: parley.ConversationID{3}},
	}
	b := encodeSummary(7, 9, waits)
	s := decodeSummary(b, 7)
	if s.at != 9 || len(s.waits) != 2 || s.waits[0] != waits[0] || s.waits[1] != waits[1] {
		t.Errorf("read %+v", s)
	}
	for what, s := range map[string]summary{
		"cut": decodeSummary(b[:len(b)-1], 7), "of another incarnation": decodeSummary(b, 8), "none": decodeSummary(nil, 7),
		"with threads in version 1": decodeSummary(append([]byte{summaryVersion}, b[1:]...), 7),
	} {
		if s.at != 0 || s.waits != nil {
			t.Errorf("%s: read %+v", what, s)
		}
	}
}

func TestRememberedBadgeFollowsBlocks(t *testing.T) {
	x := newCrowd(t, 2*summaryMin)
	eve := x.user("eve")
	x.say(eve, x.group(eve, x.ann), "hello")
	x.clock.pass(2 * time.Hour)
	x.say(x.peers[x.rooms[0]], x.rooms[0], "hello")
	for _, on := range []bool{false, true, true, false} {
		x.check(x.Block(t.Context(), x.ann.Identity, eve.User, on))
		if got, err := x.Badge(t.Context(), x.ann.Identity); err != nil || got.UnreadBlocked != one(on) {
			t.Errorf("with blocked=%v the badge is %+v, %v", on, got, err)
		}
		x.flush()
	}
}
