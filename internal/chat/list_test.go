package chat

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/test/strict"
)

// crowd is a user with many conversations, of every kind.
type crowd struct {
	*world
	rng   *rand.Rand
	ann   Login
	rooms []parley.ConversationID
	peers map[parley.ConversationID]Login // who writes there
}

// peerOf is somebody who never logged in: for the rules that is all the same.
func peerOf(n int) Login {
	return Login{
		Identity: parley.Identity{User: parley.UserID{1, byte(n), byte(n >> 8), byte(n >> 16)}},
		Stream:   parley.StreamID(1767225600<<32 | n + 1),
	}
}

func newCrowd(t *testing.T, n int) *crowd {
	w := open(t, Options{FanoutMax: 4, Engine: engine.Options{HeadSize: 4 << 20}})
	x := &crowd{world: w, rng: rand.New(rand.NewPCG(uint64(n), 1)), ann: w.user("ann"), peers: make(map[parley.ConversationID]Login)}
	for i := range n {
		if i%50 == 0 {
			w.clock.pass(time.Duration(x.rng.IntN(int(time.Hour))))
		}
		peer := peerOf(3 * i)
		var c parley.ConversationID
		switch i % 10 {
		case 0:
			c = w.channelOf(peer, x.ann)
		case 1: // of those nothing moves on the lists
			c = w.group(peer, x.ann, peerOf(3*i+1), peerOf(3*i+2))
		case 2:
			c = w.group(peer, x.ann)
		default:
			c = w.direct(peer, x.ann)
		}
		x.rooms, x.peers[c] = append(x.rooms, c), peer
	}
	return x
}

// live has things happen for a while.
func (x *crowd) live(steps int) {
	ctx := x.t.Context()
	for range steps {
		c := x.rooms[x.rng.IntN(len(x.rooms))]
		switch k := x.rng.IntN(40); {
		case k == 0:
			x.clock.pass(time.Duration(x.rng.IntN(int(5 * time.Hour))))
		case k < 3:
			x.some(c, x.Pin(ctx, x.ann.Identity, c, x.rng.IntN(2) == 0))
		case k < 6:
			x.some(c, x.Archive(ctx, x.ann.Identity, c, x.rng.IntN(2) == 0))
		case k < 7:
			x.some(c, x.Mute(ctx, x.ann.Identity, c, x.clock.now().Add(time.Duration(x.rng.IntN(10))*time.Hour)))
		case k < 8:
			x.some(c, x.MarkUnread(ctx, x.ann.Identity, c, true))
		case k < 12:
			x.some(c, x.Acknowledge(ctx, x.ann.Identity, acknowledgement(c, 0, parley.Seq(1+x.rng.IntN(4)))))
		case k < 13 && c[6]>>4 != 8:
			x.some(c, x.Leave(ctx, x.ann.Identity, c))
		case k < 14 && c[6]>>4 == 8:
			x.check(x.Block(ctx, x.ann.Identity, x.peers[c].User, x.rng.IntN(3) > 0))
		case k < 16 && c[6]>>4 != 8:
			x.check(x.Add(ctx, x.peers[c].Identity, c, x.ann.User))
		case k < 18:
			last := x.say(x.peers[c], c, "wrong").Seq
			x.check(x.Delete(ctx, x.peers[c].Identity, c, last))
		default:
			x.say(x.peers[c], c, "hello")
		}
	}
}

// some checks what may be refused to who has left.
func (x *crowd) some(c parley.ConversationID, err error) {
	x.t.Helper()
	if _, left := x.State(x.t.Context(), x.ann.Identity, c); left == nil {
		x.check(err)
	}
}

// all are the states of all conversations, each asked for by itself.
func (x *crowd) all() (list []State) {
	x.t.Helper()
	for _, c := range x.rooms {
		st, err := x.State(x.t.Context(), x.ann.Identity, c)
		if err != nil {
			want(x.t, err, parley.NotMember)
			continue
		}
		list = append(list, st)
	}
	return list
}

func placeOf(st *State) *place { return &place{st.Active.UnixMicro(), st.Conversation} }

// inTurn are the states that a test wants, the newest message first.
func inTurn(all []State, some func(st *State) bool) []State {
	list := slices.DeleteFunc(slices.Clone(all), func(st State) bool { return !some(&st) })
	slices.SortFunc(list, func(a, b State) int { return placeOf(&b).compare(placeOf(&a)) })
	return list
}

// pages lists everything, page by page.
func (x *crowd) pages(limit int, archived bool) (pinned, others []State) {
	x.t.Helper()
	for from := []byte(nil); ; {
		p, err := x.List(x.t.Context(), x.ann.Identity, from, limit, archived)
		x.check(err)
		if len(p.Entries) > limit || len(p.Pinned) > 0 && from != nil || p.Cursor != nil && len(p.Entries) < limit {
			x.t.Fatalf("a page of %d pinned and %d others, at most %d", len(p.Pinned), len(p.Entries), limit)
		}
		for _, e := range p.Pinned {
			pinned = append(pinned, e.State)
		}
		for _, e := range p.Entries {
			others = append(others, e.State)
			newest := e.Last
			if e.Preview.Seq != newest { // some may have come while he blocked the other one
				newest = slices.Max(append(x.seen(x.ann, e.Conversation), 0))
			}
			if e.Preview.Seq != newest {
				x.t.Errorf("a conversation of which he sees %d shows message %d", newest, e.Preview.Seq)
			}
		}
		if from = p.Cursor; from == nil {
			return pinned, others
		}
	}
}

func (x *crowd) same(what string, got, due []State) {
	x.t.Helper()
	if slices.Equal(got, due) {
		return
	}
	for i := range min(len(got), len(due)) {
		if got[i] != due[i] {
			x.t.Errorf("%s: the %d. of %d is %+v, want %+v", what, i+1, len(got), got[i], due[i])
			return
		}
	}
	x.t.Errorf("%s: %d conversations, want %d", what, len(got), len(due))
}

// compare holds lists, badge and sync to what each conversation says of itself.
func (x *crowd) compare(when string) {
	x.t.Helper()
	defer strict.Check(x.t)
	all := x.all()
	for _, archived := range []bool{false, true} {
		top := inTurn(all, func(st *State) bool { return st.Archived == archived && st.Pinned })
		top = top[:min(len(top), ListMax)]
		pinned, others := x.pages(7+x.rng.IntN(90), archived)
		x.same(when+", pinned", pinned, top)
		x.same(when+", listed", others, inTurn(all, func(st *State) bool { return st.Archived == archived && !slices.Contains(top, *st) }))
	}
	x.badge(when)
	synced, last := x.list(x.ann, nil, 1+x.rng.IntN(SyncMax), nil)
	if !last.Authoritative {
		x.t.Errorf("%s: a listing of everything does not say so", when)
	}
	synced = slices.DeleteFunc(synced, func(st State) bool { return st.Left }) // since the listing began, by the hour
	byID := func(a, b State) int { return slices.Compare(a.Conversation[:], b.Conversation[:]) }
	slices.SortFunc(synced, byID)
	slices.SortFunc(all, byID)
	x.same(when+", synced", slices.Compact(synced), all) // a listing may tell its newest again
}

// due is the badge that all conversations make together.
func (x *crowd) due() (due Badge) {
	x.t.Helper()
	now := x.clock.now()
	for _, st := range x.all() {
		due.Mentions += st.Mentions
		if !st.Archived && !st.MutedUntil.After(now) {
			due.Unread += st.Unread()
			due.UnreadBlocked += st.UnreadBlocked
			if st.Unread() > 0 || st.MarkedUnread {
				due.Conversations++
			}
		}
	}
	return due
}

func TestLists(t *testing.T) {
	n := 2000
	if underRace {
		n = 300
	}
	x := newCrowd(t, n)
	x.compare("made")
	for range 3 {
		x.live(n)
		x.compare("after a while")
	}
	x.flush()
	x.restart()
	x.compare("after a checkpoint")
	x.live(n / 4)
	x.restart()
	x.compare("after a replay")
}

// Who pins more than a page holds finds the others in their turn.
func TestManyPinned(t *testing.T) {
	x := newCrowd(t, 150)
	for _, c := range x.rooms[10:] {
		x.check(x.Pin(t.Context(), x.ann.Identity, c, true))
	}
	x.compare("pinned")
}

// A device that syncs now and then holds what the server shows, however many conversations
// changed, were left and were blocked in one hour, while things go on, and also where it
// asks for a page again.
func TestSyncOfMany(t *testing.T) {
	for name, size := range map[string]struct{ conversations, page int }{"few": {120, 3}, "many": {listingLinesMin + 200, 40}} {
		t.Run(name, func(t *testing.T) { testSyncOfMany(t, size.conversations, size.page) })
	}
}

func testSyncOfMany(t *testing.T, conversations, limit int) {
	defer strict.Check(t)
	x := newCrowd(t, conversations)
	d := newDevice(x.ann)
	for round := range 12 {
		x.live(conversations / 2)
		if round == 6 {
			d.cursor = nil
			clear(d.listed)
		}
		for n := 0; ; n++ {
			page, err := x.Sync(t.Context(), x.ann.Identity, d.cursor, limit)
			x.check(err)
			d.hold(page)
			if x.rng.IntN(10) == 0 {
				continue // as if the answer had been lost behind the states
			}
			d.cursor = page.Cursor
			if page.Authoritative { // a full listing omits the conversations that the user left before it
				maps.DeleteFunc(d.holds, func(c parley.ConversationID, _ State) bool { return !d.listed[c] })
			}
			if !page.More {
				break
			}
			if n > 500 {
				t.Fatalf("round %d: the listing does not end", round)
			}
			if x.rng.IntN(2) == 0 {
				x.live(1)
			}
			if x.rng.IntN(2) == 0 {
				x.say(peerOf(1_000_000), x.direct(peerOf(1_000_000), peerOf(1_000_001)), "elsewhere")
			}
		}
		for _, st := range x.all() {
			held := d.holds[st.Conversation]
			if held.Members = st.Members; held != st {
				t.Fatalf("round %d: the device holds %+v, the server %+v", round, held, st)
			}
		}
		for c, held := range d.holds {
			if _, err := x.State(t.Context(), x.ann.Identity, c); err != nil && !held.Left {
				t.Fatalf("round %d: he has left, and the device holds %+v", round, held)
			}
		}
	}
}
