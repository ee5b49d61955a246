package leader

import (
	"math/rand/v2"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/wire"
)

// Whatever happens, the badge that is kept for a user is the one that is summed up anew.
func TestBadgeNeverDrifts(t *testing.T) {
	h := open(t, Options{}, chat.Options{FanoutMax: 3}, "ann", "bob", "carl", "dora")
	names := []string{"ann", "bob", "carl", "dora"}
	random := rand.New(rand.NewPCG(1, 2))
	rooms := [][]byte{
		h.group(0, names[1:]...), h.group(1, "ann"), h.group(2, "bob", "dora"),
		h.direct(0, "bob"), h.direct(2, "ann"), h.channel(0), h.channel(1),
	}
	owners := []int{0, 1, 2, 0, 2, 0, 1}
	h.done(0, change(rooms[5], []string{"bob", "carl"}, nil))
	h.done(1, change(rooms[6], []string{"ann", "dora"}, nil))
	numbers := map[[2]int]uint32{}
	send := func(user, room int) {
		q := h.text(user, rooms[room], numbers[[2]int{user, room}]+1, "hello")
		if random.IntN(3) == 0 {
			q.Send.Mentions = []string{names[random.IntN(4)]}
		}
		if m := h.ask(user, q); m.Sent != nil {
			numbers[[2]int{user, room}]++
		}
	}
	most := chat.Badge{}
	for step := range 1500 {
		user, room := random.IntN(4), random.IntN(len(rooms))
		c, seq := rooms[room], uint64(1+random.IntN(40))
		other := names[random.IntN(4)]
		switch n := random.IntN(16); n {
		case 0, 1, 2, 3, 4, 5:
			send(user, room)
		case 6, 7:
			h.ask(user, &wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: c, Read: seq}}}})
		case 8, 9:
			h.ask(user, &wire.Request{Delete: &wire.Delete{Conversation: c, Ranges: []*wire.SeqRange{{From: seq, To: seq}}, ForEveryone: true}})
		case 10:
			h.ask(owners[room], change(c, []string{other}, nil))
		case 11:
			if names[owners[room]] != other && random.IntN(2) == 0 {
				h.ask(owners[room], change(c, nil, []string{other}))
			}
		case 12:
			h.ask(user, &wire.Request{Prefer: &wire.Prefer{Conversation: c, MarkUnread: proto.Bool(seq%2 == 0)}})
		case 13:
			h.ask(user, &wire.Request{Prefer: &wire.Prefer{Conversation: c, Archive: proto.Bool(seq%3 == 0)}})
		case 14:
			h.ask(user, &wire.Request{Prefer: &wire.Prefer{Conversation: c, MuteUntil: proto.Int64(time.Now().Add(time.Duration(seq-1) * time.Hour).UnixMicro())}})
		case 15:
			h.ask(user, &wire.Request{Block: &wire.Block{User: names[(user+1)%3], Off: seq%4 != 0}})
		}
		if step%5 != 0 {
			continue
		}
		for user := range names {
			b := h.ask(user, &wire.Request{Badge: &wire.GetBadge{}}).Badge
			got := chat.Badge{Unread: b.GetUnread(), Conversations: int(b.GetConversations()), Mentions: int(b.GetMentions())}
			got.UnreadBlocked = b.GetUnreadBlocked()
			anew, err := h.service.Badge(t.Context(), h.users[user])
			if err != nil {
				t.Fatal(err)
			}
			most.Unread, most.Conversations, most.Mentions = max(most.Unread, got.Unread), max(most.Conversations, got.Conversations), max(most.Mentions, got.Mentions)
			if listed := summed(h.sync(user).States); got != anew || got != listed {
				t.Fatalf("step %d: %s is told %+v; summed up it is %+v, and by his states %+v", step, names[user], got, anew, listed)
			}
		}
	}
	if most.Unread < 10 || most.Conversations < 2 || most.Mentions < 2 {
		t.Errorf("little ever waited: %+v", most)
	}
	h.say(0, h.group(0, "dora"), 1, "hello")
	if b := h.ask(3, &wire.Request{Badge: &wire.GetBadge{}}).Badge; b.GetUnread() == 0 || h.router.Stats().Badges == 0 {
		t.Errorf("nothing is kept of %v", b)
	}
	for user := range names {
		h.end(user)
	}
	if s := h.router.Stats(); s.Badges != 0 {
		t.Errorf("something is kept of users who have gone: %+v", s)
	}
}

// summed is the badge that a client makes of the states.
func summed(states []*wire.State) (b chat.Badge) {
	for _, st := range states {
		b.Mentions += int(st.Mentions)
		if st.Left || st.Archived || time.UnixMicro(st.MutedUntil).After(time.Now()) {
			continue
		}
		b.Unread += st.Unread
		b.UnreadBlocked += st.UnreadBlocked
		if st.Unread > 0 || st.MarkedUnread {
			b.Conversations++
		}
	}
	return b
}

// A mute that ends has its conversation count again, though nothing was told.
func TestBadgeWhenAMuteEnds(t *testing.T) {
	h := open(t, Options{}, chat.Options{}, "ann", "bob")
	room := h.direct(0, "bob")
	h.say(0, room, 1, "hello")
	unread := func() uint64 { return h.ask(1, &wire.Request{Badge: &wire.GetBadge{}}).Badge.GetUnread() }
	until := time.Now().Add(300 * time.Millisecond)
	h.done(1, &wire.Request{Prefer: &wire.Prefer{Conversation: room, MuteUntil: proto.Int64(until.UnixMicro())}})
	if n := unread(); n != 0 && time.Now().Before(until) {
		t.Errorf("%d unread in a muted conversation", n)
	}
	time.Sleep(time.Until(until) + time.Millisecond)
	if n := unread(); n != 1 {
		t.Errorf("%d unread when the mute has ended", n)
	}
}
