package chat

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/strict"
)

// seen are the sequences that a user can read.
func (w *world) seen(u Login, c parley.ConversationID) (list []parley.Seq) {
	w.t.Helper()
	for _, it := range w.history(u, c) {
		if it.Withheld == 0 {
			list = append(list, it.Message.Seq)
		}
	}
	return list
}

func TestBlock(t *testing.T) {
	strict.Test(t)
	heard := &recorder{}
	w := open(t, Options{Deliverer: heard})
	u := w.users(3)
	ctx := t.Context()
	c, group := w.direct(u[0], u[1]), w.group(u[0], u[1])
	w.say(u[1], c, "one")
	w.say(u[0], c, "two")
	before := w.state(u[1], c)
	heard.take()
	w.check(w.Block(ctx, u[0].Identity, u[1].User, true))
	w.check(w.Block(ctx, u[0].Identity, u[1].User, true)) // again
	if told := heard.take(); len(told) != 1 || !slices.Equal(told[0].To, []parley.UserID{u[0].User}) {
		t.Errorf("a block is told to %+v", told)
	}
	blocked := w.state(u[0], c)
	if now, err := w.StateNow(u[0].Identity, c); err != nil || now != blocked {
		t.Errorf("at once %+v, %v, then %+v", now, err, blocked)
	}
	d := w.draft(u[1], c, "three")
	d.Mentions = []parley.UserID{u[0].User}
	_, err := w.Send(ctx, u[1].Identity, d)
	w.check(err)
	w.sent[sender{u[1].Stream, c}]++
	if told := heard.take(); len(told) != 1 || !slices.Equal(told[0].To, []parley.UserID{u[1].User}) {
		t.Errorf("what the other one sent is told to %+v", told)
	}
	w.mark(u[1], c, 3, 3)
	w.mark(u[0], c, 3, 3) // changes nothing
	_, err = w.Send(ctx, u[0].Identity, w.draft(u[0], c, "hey"))
	want(t, err, parley.NotAllowed)
	want(t, w.React(ctx, u[0].Identity, c, 1, "👍"), parley.NotAllowed)
	want(t, w.prefer(ctx, u[0].Identity, group, rules.PreferBlock, 1), parley.BadRequest)
	w.everywhere(func(when string) {
		if st := w.state(u[0], c); st != blocked || !st.Blocked || st.Last != 2 || st.Unread() != 0 || st.Mentions != 0 {
			t.Errorf("%s: who blocks sees %+v, and saw %+v", when, st, blocked)
		}
		members, err := w.Members(ctx, u[0].Identity, c)
		w.check(err)
		if i := slices.IndexFunc(members, func(m Member) bool { return m.User == u[1].User }); members[i] != blocked.Peer {
			t.Errorf("%s: who blocks sees the member %+v, and in the state %+v", when, members[i], blocked.Peer)
		}
		if got := w.seen(u[0], c); !slices.Equal(got, []parley.Seq{1, 2}) {
			t.Errorf("%s: who blocks can read %v", when, got)
		}
		st := w.state(u[1], c)
		if st.Blocked || st.Last != 3 || st.Peer != before.Peer || st.Role != before.Role {
			t.Errorf("%s: who is blocked sees %+v", when, st)
		}
		if m := w.message(u[1], c, 3); string(m.Body) != "three" {
			t.Errorf("%s: who is blocked reads %+v", when, m)
		}
	})
	w.check(w.Block(ctx, u[0].Identity, u[1].User, false))
	if st := w.state(u[0], c); st.Blocked || st.Unread() != 0 || st.Mentions != 0 || st.Version <= blocked.Version {
		t.Errorf("after the block: %+v", st)
	}
	w.say(u[1], c, "four")
	w.say(u[0], c, "five")
	w.everywhere(func(when string) {
		if got := w.seen(u[0], c); !slices.Equal(got, []parley.Seq{1, 2, 4, 5}) {
			t.Errorf("%s: after the block he can read %v", when, got)
		}
		if st := w.state(u[0], c); st.Unread() != 1 || st.Last != 5 {
			t.Errorf("%s: after the block: %+v", when, st)
		}
	})
}

// Who has blocked somebody is brought by him into nothing; he may come himself, and others may
// bring him.
func TestBlockedAdds(t *testing.T) {
	w := open(t, Options{})
	u := w.users(3)
	ctx := t.Context()
	group := w.group(u[1], u[2])
	channel, err := w.CreateChannel(ctx, u[1].Identity, "news")
	w.check(err)
	w.check(w.Govern(ctx, u[1].Identity, group, parley.MembersAdd))
	w.check(w.Block(ctx, u[0].Identity, u[1].User, true))
	_, err = w.CreateGroup(ctx, u[1].Identity, "come back", []parley.UserID{u[2].User, u[0].User})
	want(t, err, parley.Blocked)
	want(t, w.Add(ctx, u[1].Identity, group, u[0].User), parley.Blocked)
	want(t, w.Add(ctx, u[1].Identity, channel, u[2].User, u[0].User), parley.Blocked)
	want(t, w.Add(ctx, u[2].Identity, channel, u[0].User), parley.NotMember)
	w.check(w.Add(ctx, u[2].Identity, group, u[0].User))
	w.check(w.Add(ctx, u[1].Identity, group, u[0].User)) // changes nothing
	code, err := w.Invite(ctx, u[1].Identity, channel, time.Time{}, 0)
	w.check(err)
	_, err = w.Join(ctx, u[0].Identity, code.Code)
	w.check(err)
	w.check(w.Block(ctx, u[0].Identity, u[1].User, false))
	_, err = w.CreateGroup(ctx, u[1].Identity, "friends again", []parley.UserID{u[0].User})
	w.check(err)
}

// An edit is no way to somebody who has blocked its author.
func TestBlockedEdits(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	ctx := t.Context()
	c := w.direct(u[0], u[1])
	for _, text := range []string{"one", "two", "three"} {
		w.say(u[1], c, text)
	}
	w.say(u[0], c, "fuor")
	w.check(w.Edit(ctx, u[1].Identity, c, 1, []byte("one, edited")))
	w.check(w.Edit(ctx, u[0].Identity, c, 4, []byte("four")))
	w.check(w.React(ctx, u[0].Identity, c, 2, "👍"))
	w.check(w.Block(ctx, u[0].Identity, u[1].User, true))
	w.check(w.Edit(ctx, u[1].Identity, c, 2, []byte("do you hear me?")))
	w.check(w.Delete(ctx, u[1].Identity, c, 3))
	for _, seq := range []parley.Seq{2, 4} {
		w.check(w.React(ctx, u[1].Identity, c, seq, "hey"))
	}
	w.everywhere(func(when string) {
		var shown []string
		for _, it := range w.history(u[0], c) {
			m := it.Message
			shown = append(shown, fmt.Sprintf("%s %v %v", m.Body, m.Deleted, len(m.Reactions)))
		}
		if !slices.Equal(shown, []string{"one, edited false 0", "two false 1", " true 0", "four false 0"}) {
			t.Errorf("%s: who blocks reads %q", when, shown)
		}
		if p := w.amendments(u[0], c, 0); len(p.Amendments) != 2 || !p.Amendments[1].Deleted {
			t.Errorf("%s: who blocks is told %+v", when, p.Amendments)
		}
	})
	w.check(w.Block(ctx, u[0].Identity, u[1].User, false))
	if m := w.message(u[0], c, 2); string(m.Body) != "do you hear me?" || len(m.Reactions) != 2 {
		t.Errorf("after the block: %+v", m)
	}
}

// Whatever the order of blocks and messages, those sent under a block are never seen, and
// all others are.
func TestBlocksInAnyOrder(t *testing.T) {
	w := open(t, Options{Engine: engine.Options{HeadSize: 8 << 20}})
	u := w.user("ann")
	for n := range 1 << 7 { // on or off, or a message, seven times
		other := w.user(fmt.Sprint("other ", n))
		c := w.direct(u, other)
		blocks, seq, due := false, parley.Seq(0), []parley.Seq(nil)
		last := parley.Seq(0) // that he knows of
		for step := range 7 {
			if n>>step&1 == 0 {
				blocks = !blocks
				w.check(w.Block(w.t.Context(), u.Identity, other.User, blocks))
			} else {
				w.say(other, c, "x")
				seq++
				if !blocks {
					due = append(due, seq)
				}
			}
			if !blocks {
				last = seq
			}
			if st := w.state(u, c); st.Last != last || st.Blocked != blocks || blocks && st.Unread() != 0 || st.Unread() != w.recount(u, c) {
				t.Fatalf("%07b, step %d: last %d, want %d, %d unread, blocked %v", n, step, st.Last, last, st.Unread(), st.Blocked)
			}
		}
		if got := w.seen(u, c); !slices.Equal(got, due) {
			t.Errorf("%07b: seen %v, want %v", n, got, due)
		}
		w.rowNow(c)
	}
}

// A blocked conversation stays where it was in the lists, and on every device.
func TestBlockedConversationsRest(t *testing.T) {
	w := open(t, Options{})
	u := w.users(4)
	a, b := w.direct(u[0], u[1]), w.direct(u[0], u[2])
	w.say(u[1], a, "older")
	w.say(u[2], b, "newer")
	w.check(w.Block(t.Context(), u[0].Identity, u[1].User, true))
	w.clock.pass(3 * time.Hour)
	w.say(u[1], a, "not for him")
	all, last := w.list(u[0], nil, 1, nil)
	for _, st := range all {
		if now := w.state(u[0], st.Conversation); st != now {
			t.Errorf("synced %+v, shown %+v", st, now)
		}
	}
	w.say(u[1], a, "nor this")
	w.clock.pass(3 * time.Hour)
	w.say(u[3], w.direct(u[3], u[2]), "elsewhere")
	_, last = w.list(u[0], last.Cursor, 10, nil)
	if all, _ := w.list(u[0], last.Cursor, 10, nil); len(all) != 0 {
		t.Errorf("what the blocked one sends is news: %+v", all)
	}
	p, err := w.List(t.Context(), u[0].Identity, nil, 10, false)
	w.check(err)
	if len(p.Entries) != 2 || p.Entries[0].Conversation != b || string(p.Entries[1].Preview.Body) != "older" {
		t.Errorf("listed %+v", p.Entries)
	}
	if b, err := w.Badge(t.Context(), u[0].Identity); err != nil || b.Unread != 1 || b.Conversations != 1 {
		t.Errorf("badge %+v, %v", b, err)
	}
}
