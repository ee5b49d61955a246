package chat

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/strict"
)

// channelOf makes a channel with followers.
func (w *world) channelOf(owner Login, followers ...Login) parley.ConversationID {
	w.t.Helper()
	c, err := w.CreateChannel(w.t.Context(), owner.Identity, "channel")
	w.check(err)
	if len(followers) > 0 {
		w.check(w.Add(w.t.Context(), owner.Identity, c, ids(followers)...))
	}
	return c
}

func TestChannel(t *testing.T) {
	strict.Test(t)
	heard := &recorder{}
	w := open(t, Options{Deliverer: heard})
	u := w.users(6)
	ctx := t.Context()
	c := w.channelOf(u[0])
	w.say(u[0], c, "before")
	heard.take()
	w.check(w.Add(ctx, u[0].Identity, c, u[1].User, u[2].User))
	w.check(w.Add(ctx, u[0].Identity, c, u[1].User)) // again
	if told := heard.take(); len(told) != 2 || !slices.Equal(told[0].To, []parley.UserID{u[1].User}) || !told[0].Follows || told[0].Public {
		t.Errorf("told %+v", told)
	}
	i, err := w.Invite(ctx, u[0].Identity, c, time.Time{}, 1)
	w.check(err)
	_, err = w.Join(ctx, u[1].Identity, i.Code) // he follows already
	w.check(err)
	_, err = w.Join(ctx, u[3].Identity, i.Code)
	w.check(err)
	_, err = w.Join(ctx, u[3].Identity, i.Code) // and the code is used up
	w.check(err)
	_, err = w.Join(ctx, u[4].Identity, i.Code)
	want(t, err, parley.BadInvite)
	heard.take()
	w.say(u[0], c, "news")
	if told := heard.take(); len(told) != 1 || !told[0].Public || !slices.Equal(told[0].To, []parley.UserID{u[0].User}) {
		t.Errorf("told %+v", told)
	}
	w.everywhere(func(when string) {
		for _, n := range []int{1, 2, 3} {
			st := w.state(u[n], c)
			if st.Unread() != 1 || st.Members != 4 || st.Kind != parley.Channel || st.Title != "channel" || st.Role != parley.RoleMember || st.Last != 3 {
				t.Errorf("%s: user %d sees %+v", when, n, st)
			}
			if got := w.seen(u[n], c); len(got) != 3 {
				t.Errorf("%s: user %d can read %v", when, n, got)
			}
		}
		if st := w.state(u[0], c); st.Members != 4 || st.Role != parley.RoleOwner || st.Unread() != 0 {
			t.Errorf("%s: the owner sees %+v", when, st)
		}
		_, err := w.State(ctx, u[4].Identity, c)
		want(t, err, parley.NotMember)
		_, err = w.History(ctx, u[4].Identity, c, parley.SeqRange{From: 1, To: 9}, false)
		want(t, err, parley.NotMember)
	})
	_, err = w.Send(ctx, u[1].Identity, w.draft(u[1], c, "x"))
	want(t, err, parley.NotMember)
	w.mark(u[1], c, 0, 3)
	w.check(w.MarkUnread(ctx, u[1].Identity, c, true))
	w.check(w.Pin(ctx, u[1].Identity, c, true))
	w.check(w.Archive(ctx, u[1].Identity, c, true))
	w.check(w.Mute(ctx, u[1].Identity, c, time.UnixMicro(1<<50)))
	w.check(w.Leave(ctx, u[2].Identity, c))
	want(t, w.Leave(ctx, u[2].Identity, c), parley.NotMember)
	want(t, w.Remove(ctx, u[1].Identity, c, u[3].User), parley.NotMember)
	w.check(w.Remove(ctx, u[0].Identity, c, u[3].User))
	w.everywhere(func(when string) {
		st := w.state(u[1], c)
		if st.Unread() != 0 || !st.MarkedUnread || !st.Pinned || !st.Archived || st.MutedUntil.UnixMicro() != 1<<50 || st.Members != 2 || st.Marks.Read != 3 {
			t.Errorf("%s: %+v", when, st)
		}
		for _, n := range []int{2, 3} {
			_, err := w.State(ctx, u[n].Identity, c)
			want(t, err, parley.NotMember)
			_, err = w.History(ctx, u[n].Identity, c, parley.SeqRange{From: 1, To: 9}, false)
			want(t, err, parley.NotMember)
		}
	})
}

// Who follows gets a role, another, and none any more. His version never falls, and his
// settings stay.
func TestChannelRoles(t *testing.T) {
	w := open(t, Options{})
	u := w.users(4)
	ctx := t.Context()
	c := w.channelOf(u[0], u[1], u[2])
	version := parley.Version(0)
	rises := func(what string) State {
		t.Helper()
		st := w.state(u[1], c)
		if st.Version <= version {
			t.Errorf("%s: version %d after %d", what, st.Version, version)
		}
		version = st.Version
		return st
	}
	w.check(w.Pin(ctx, u[1].Identity, c, true))
	for on := range 9 {
		w.check(w.MarkUnread(ctx, u[1].Identity, c, on%2 == 0))
	}
	rises("his own changes")
	want(t, w.SetRole(ctx, u[1].Identity, c, u[2].User, parley.RoleAdmin), parley.NotMember)
	want(t, w.SetRole(ctx, u[0].Identity, c, u[3].User, parley.RoleAdmin), parley.NotMember)
	w.check(w.SetRole(ctx, u[0].Identity, c, u[1].User, parley.RoleAdmin))
	if st := rises("a role"); st.Role != parley.RoleAdmin || !st.Pinned || st.Members != 3 {
		t.Errorf("%+v", st)
	}
	w.say(u[1], c, "mine")
	want(t, w.SetRole(ctx, u[1].Identity, c, u[2].User, parley.RoleAdmin), parley.NotAllowed)
	w.check(w.Add(ctx, u[1].Identity, c, u[3].User))
	w.check(w.React(ctx, u[1].Identity, c, 3, "👍"))
	if page, err := w.List(ctx, u[1].Identity, nil, 9, false); err != nil || len(page.Pinned) != 1 {
		t.Errorf("after a reaction his list has %+v, %v", page, err)
	}
	rises("a message")
	w.check(w.SetRole(ctx, u[0].Identity, c, u[1].User, parley.RoleMember))
	if st := rises("no role"); st.Role != parley.RoleMember || !st.Pinned || st.Members != 4 || st.Unread() != 0 {
		t.Errorf("%+v", st)
	}
	want(t, w.SetRole(ctx, u[0].Identity, c, u[0].User, parley.RoleMember), parley.NotAllowed) // nobody would have one
	w.check(w.Leave(ctx, u[1].Identity, c))
	w.say(u[0], c, "without him")
	w.check(w.Add(ctx, u[0].Identity, c, u[1].User))
	if st := rises("he came back"); st.Pinned || st.Unread() != 0 {
		t.Errorf("%+v", st)
	}
	for _, role := range []parley.Role{parley.RoleAdmin, parley.RoleOwner} {
		w.check(w.SetRole(ctx, u[0].Identity, c, u[1].User, role))
	}
	w.check(w.Add(ctx, u[0].Identity, c, u[1].User)) // changes nothing
	w.check(w.Leave(ctx, u[0].Identity, c))
	w.everywhere(func(when string) {
		if st := w.state(u[1], c); st.Role != parley.RoleOwner || st.Members != 3 {
			t.Errorf("%s: %+v", when, st)
		}
		_, err := w.State(ctx, u[0].Identity, c)
		want(t, err, parley.NotMember)
		w.rowNow(c)
	})
}

// A channel shows how many answered with what, and to each what he did.
func TestChannelReactions(t *testing.T) {
	w := open(t, Options{})
	u := w.users(5)
	ctx := t.Context()
	c := w.channelOf(u[0], u[1], u[2], u[3])
	r := w.say(u[0], c, "news")
	want(t, w.React(ctx, u[4].Identity, c, r.Seq, "👍"), parley.NotMember)
	for n, emoji := range []string{"🎉", "👍", "👍", "🎉"} {
		w.check(w.React(ctx, u[n].Identity, c, r.Seq, emoji))
	}
	w.check(w.React(ctx, u[3].Identity, c, r.Seq, "👍")) // in place of the other
	w.check(w.React(ctx, u[1].Identity, c, r.Seq, ""))
	w.everywhere(func(when string) {
		for n, mine := range []string{"🎉", "", "👍", "👍"} {
			shown := make(map[string]int)
			for _, r := range w.message(u[n], c, r.Seq).Reactions {
				if shown[r.Emoji] = r.Count; r.Mine != (r.Emoji == mine) || len(r.Users) > 0 {
					t.Errorf("%s: user %d sees %+v", when, n, r)
				}
			}
			if !maps.Equal(shown, map[string]int{"🎉": 1, "👍": 2}) {
				t.Errorf("%s: user %d sees %v", when, n, shown)
			}
		}
	})
	w.check(w.Delete(ctx, u[0].Identity, c, r.Seq))
	want(t, w.React(ctx, u[1].Identity, c, r.Seq, "👍"), parley.TooLate)
}

// A device that follows a channel learns each amendment once.
func TestChannelAmendments(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	c := w.channelOf(u[0], u[1])
	for range 3 {
		w.say(u[0], c, "news")
	}
	known := w.amendments(u[1], c, 0).Version
	for range 5 {
		w.mark(u[1], c, 0, w.state(u[1], c).Marks.Read+1) // changes of his own
	}
	for seq := parley.Seq(2); seq <= 4; seq++ {
		if st := w.state(u[1], c); st.Amended > known {
			t.Errorf("amended %d, known up to %d", st.Amended, known)
		}
		w.check(w.Edit(t.Context(), u[0].Identity, c, seq, []byte("edited")))
		w.mark(u[1], c, 0, seq)
		if st := w.state(u[1], c); st.Amended <= known {
			t.Errorf("amended %d, known up to %d", st.Amended, known)
		}
		p := w.amendments(u[1], c, known)
		if len(p.Amendments) != 1 || p.Amendments[0].Seq != seq {
			t.Errorf("since %d: %+v", known, p)
		}
		known = p.Version
	}
}

// What one does himself in a channel reaches his other devices, and so does its end.
func TestChannelsSync(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	ctx := t.Context()
	c := w.channelOf(u[0])
	w.say(u[0], c, "old")
	_, last := w.list(u[1], nil, 10, nil)
	step := func(what string, f func() error) State {
		t.Helper()
		w.clock.pass(5 * time.Hour)
		w.check(f())
		var all []State
		all, last = w.list(u[1], last.Cursor, 10, nil)
		i := slices.Index(conversations(all), c)
		if i < 0 {
			t.Fatalf("%s is not told", what)
		}
		return all[i]
	}
	st := step("that he follows", func() error { return w.Add(ctx, u[0].Identity, c, u[1].User) })
	if st != w.state(u[1], c) {
		t.Errorf("%+v", st)
	}
	w.say(u[0], c, "new")
	st = step("what he has read", func() error { return w.Acknowledge(ctx, u[1].Identity, acknowledgement(c, 0, 3)) })
	if st.Marks.Read != 3 {
		t.Errorf("%+v", st)
	}
	step("a pin", func() error { return w.Pin(ctx, u[1].Identity, c, true) })
	before := w.state(u[1], c).Version
	for _, leave := range []func() error{
		func() error { return w.Leave(ctx, u[1].Identity, c) },
		func() error {
			w.check(w.Add(ctx, u[0].Identity, c, u[1].User))
			w.check(w.SetRole(ctx, u[0].Identity, c, u[1].User, parley.RoleAdmin))
			before = w.state(u[1], c).Version
			return w.Leave(ctx, u[1].Identity, c)
		},
	} {
		if st = step("that he left", leave); !st.Left || st.Version <= before {
			t.Errorf("%+v, where he saw version %d", st, before)
		}
	}
}

// Who is told live of what comes to his channels once a sync has named them misses nothing:
// the page has what came before.
func TestChannelsAreHeardFirst(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	c := w.channelOf(u[0], u[1])
	heard := 0
	page, err := w.SyncLive(t.Context(), u[1].Identity, nil, 10, func(channels []parley.ConversationID) {
		if heard++; !slices.Equal(channels, []parley.ConversationID{c}) {
			t.Errorf("channels %v", channels)
		}
		w.say(u[0], c, "before he hears")
	})
	w.check(err)
	if heard != 1 || len(page.Conversations) != 1 || page.Conversations[0].Last != 2 {
		t.Errorf("heard %d times, then %+v", heard, page.Conversations)
	}
}

// channelModel is a channel over plain lists.
type channelModel struct {
	id    parley.ConversationID
	log   []channelMessage
	users []channelUser
}

type channelMessage struct {
	from    int // -1 for a system message
	deleted bool
}

type channelUser struct {
	role   parley.Role // 0: does not belong
	read   int
	pinned bool
	answer map[int]string // his reactions, by sequence
}

func (m *channelModel) unread(n int) (unread uint64) {
	for i, msg := range m.log {
		if i+1 > m.users[n].read && msg.from >= 0 && msg.from != n && !msg.deleted {
			unread++
		}
	}
	return unread
}

// Channels are held to a model, whatever their staff and their followers do.
func TestChannelsAtRandom(t *testing.T) {
	strict.Test(t)
	seeds := setting(t, "PARLEY_SEEDS", 12)
	for seed := uint64(1); seed <= seeds; seed++ {
		rng := rand.New(rand.NewPCG(seed, 7))
		w := open(t, Options{Engine: engine.Options{HeadRowsMax: 4 + rng.IntN(60), Partitions: 1 + rng.IntN(5)}})
		u := w.users(6)
		m := &channelModel{id: w.channelOf(u[0]), log: []channelMessage{{from: -1}}, users: make([]channelUser, len(u))}
		for n := range m.users {
			m.users[n].answer = make(map[int]string)
		}
		m.users[0].role = parley.RoleOwner
		m.users[0].read = 1
		devices := make([]*device, len(u))
		for n := range u {
			devices[n] = newDevice(u[n])
		}
		for range 300 {
			m.step(w, u, rng)
			if n := rng.IntN(len(u)); rng.IntN(6) == 0 {
				page, err := w.Sync(t.Context(), u[n].Identity, devices[n].cursor, 5)
				w.check(err)
				devices[n].hold(page)
				devices[n].cursor = page.Cursor
			}
		}
		m.compare(w, u)
		for n, d := range devices {
			for more := true; more; {
				page, err := w.Sync(t.Context(), u[n].Identity, d.cursor, 5)
				w.check(err)
				d.hold(page)
				d.cursor, more = page.Cursor, page.More
			}
			held, ok := d.holds[m.id]
			if m.users[n].role == 0 {
				if ok && !held.Left {
					t.Errorf("user %d has left, and his device holds %+v", n, held)
				}
				continue
			}
			now := w.state(u[n], m.id)
			held.Members = now.Members // who comes and goes is told to him alone
			if held != now {
				t.Errorf("user %d: the device holds %+v, the server %+v", n, held, now)
			}
		}
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

// step does something that a user may do.
func (m *channelModel) step(w *world, u []Login, rng *rand.Rand) {
	ctx, n := w.t.Context(), rng.IntN(len(u))
	x, seq := &m.users[n], 1+rng.IntN(len(m.log))
	owner := slices.IndexFunc(m.users, func(x channelUser) bool { return x.role == parley.RoleOwner })
	switch k := rng.IntN(30); {
	case k == 0:
		w.flush()
	case k == 1:
		w.restart()
	case k == 2:
		w.clock.pass(time.Duration(rng.IntN(int(3 * time.Hour))))
	case k == 3:
		m.compare(w, u)
	case x.role == 0:
		w.check(w.Add(ctx, u[owner].Identity, m.id, u[n].User))
		x.role, x.read, x.pinned = parley.RoleMember, len(m.log), false
	case k < 12 && x.role > parley.RoleMember:
		w.say(u[n], m.id, "x")
		m.log = append(m.log, channelMessage{from: n})
	case k < 14 && x.role > parley.RoleMember && m.log[seq-1].from >= 0:
		w.check(w.Delete(ctx, u[n].Identity, m.id, parley.Seq(seq)))
		m.log[seq-1].deleted = true
	case k < 20:
		w.mark(u[n], m.id, 0, parley.Seq(seq))
		x.read = max(x.read, seq)
	case k < 22:
		x.pinned = !x.pinned
		w.check(w.Pin(ctx, u[n].Identity, m.id, x.pinned))
	case k < 24 && m.log[seq-1].from >= 0 && !m.log[seq-1].deleted:
		x.answer[seq] = []string{"", "👍", "🎉"}[rng.IntN(3)]
		w.check(w.React(ctx, u[n].Identity, m.id, parley.Seq(seq), x.answer[seq]))
	case k < 26 && n != owner:
		m.promote(w, u, n, owner, parley.Role(1+rng.IntN(2)))
	case k < 28 && n != owner:
		w.check(w.Leave(ctx, u[n].Identity, m.id))
		if x.role > parley.RoleMember {
			m.log = append(m.log, channelMessage{from: -1})
		}
		x.role = 0
	}
}

func (m *channelModel) promote(w *world, u []Login, n, owner int, role parley.Role) {
	w.check(w.SetRole(w.t.Context(), u[owner].Identity, m.id, u[n].User, role))
	if x := &m.users[n]; x.role != role {
		m.log = append(m.log, channelMessage{from: -1})
		x.role, x.read = role, len(m.log)
	}
}

func (m *channelModel) compare(w *world, u []Login) {
	defer strict.Check(w.t)
	members := 0
	for n := range u {
		if m.users[n].role != 0 {
			members++
		}
	}
	for n := range u {
		x := &m.users[n]
		if x.role == 0 {
			_, err := w.State(w.t.Context(), u[n].Identity, m.id)
			want(w.t, err, parley.NotMember)
			continue
		}
		st := w.state(u[n], m.id)
		got := fmt.Sprint(st.Last, st.Unread(), st.Marks.Read, st.Role, st.Pinned, st.Members)
		if due := fmt.Sprint(len(m.log), m.unread(n), x.read, x.role, x.pinned, members); got != due {
			w.t.Errorf("user %d: last, unread, read, role, pinned, members = %s, want %s", n, got, due)
		}
		m.compareMessages(w, u[n], n)
	}
}

func (m *channelModel) compareMessages(w *world, u Login, n int) {
	defer strict.Check(w.t)
	for _, it := range w.history(u, m.id) {
		seq := int(it.Message.Seq)
		if seq == 0 || m.log[seq-1].deleted != it.Message.Deleted {
			w.t.Errorf("user %d: %+v", n, it)
			continue
		}
		counts := make(map[string]int)
		for i := range m.users {
			if emoji := m.users[i].answer[seq]; emoji != "" && !m.log[seq-1].deleted {
				counts[emoji]++
			}
		}
		for _, r := range it.Message.Reactions {
			if r.Count != counts[r.Emoji] || r.Mine != (m.users[n].answer[seq] == r.Emoji) {
				w.t.Errorf("user %d, message %d: %+v, want %v", n, seq, r, counts)
			}
			delete(counts, r.Emoji)
		}
		if len(counts) > 0 {
			w.t.Errorf("user %d, message %d: no reactions %v", n, seq, counts)
		}
	}
}

// What somebody answered is remembered for his newest reactions; the older ones stay as
// they are.
func TestReactionsAreBounded(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	ctx := t.Context()
	c := w.channelOf(u[0], u[1])
	for range rules.ReactedMax + 2 {
		w.say(u[0], c, "x")
	}
	for seq := parley.Seq(2); seq <= rules.ReactedMax+3; seq++ {
		w.check(w.React(ctx, u[1].Identity, c, seq, "👍"))
	}
	want(t, w.React(ctx, u[1].Identity, c, 3, ""), parley.TooLate)
	w.check(w.React(ctx, u[1].Identity, c, 4, ""))
	if r := w.message(u[1], c, 3).Reactions; len(r) != 1 || r[0].Count != 1 || r[0].Mine {
		t.Errorf("%+v", r)
	}
	if r := w.message(u[1], c, 4).Reactions; len(r) != 0 {
		t.Errorf("%+v", r)
	}
	for n := range rules.EmojisMax {
		p := w.user(fmt.Sprint("follower ", n))
		w.check(w.Add(ctx, u[0].Identity, c, p.User))
		w.check(w.React(ctx, p.Identity, c, 4, fmt.Sprint(n)))
	}
	want(t, w.React(ctx, u[0].Identity, c, 4, "one_too_many"), parley.TooLarge)
	w.check(w.React(ctx, u[0].Identity, c, 4, "7"))
}

// What a follower has read comes in batches, like everybody's marks.
func TestFollowersMarkInBatches(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	c := w.channelOf(u[0], u[1])
	w.say(u[0], c, "news")
	done := make(chan struct{})
	b := w.NewBatch(func(*Batch) { close(done) })
	for _, who := range u {
		b.Acknowledge(who.Identity, acknowledgement(c, 0, 2))
	}
	w.check(b.Append())
	<-done
	w.check(b.Err())
	for i := range b.Len() {
		if o := b.Outcome(i); o.Code != parley.OK || o.Facts {
			t.Errorf("user %d: %+v", i, o)
		}
	}
	if st := w.state(u[1], c); st.Unread() != 0 || st.Marks.Read != 2 {
		t.Errorf("the follower sees %+v", st)
	}
}
