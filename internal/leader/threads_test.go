package leader

import (
	"math"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

func (c *talk) reply(user int, root uint64) uint64 {
	c.t.Helper()
	return c.send(user, &wire.Send{Thread: root, ThreadOnly: true})
}

func (c *talk) mark(marks ...*wire.Mark) *wire.Request {
	for _, m := range marks {
		m.Conversation = c.id
	}
	return &wire.Request{Acknowledge: &wire.Acknowledge{Marks: marks}}
}

func (c *talk) following(root uint64, on bool) *wire.Request {
	return &wire.Request{FollowThread: &wire.FollowThread{Conversation: c.id, Root: root, Off: !on}}
}

// wantUnread checks the state and the badge, and that the newest pushed state has the same unread replies.
func (c *talk) wantUnread(user int, messages uint64, replies uint32) {
	c.t.Helper()
	sum := func(st *wire.State) (n uint32) {
		for _, thread := range st.Threads {
			n += thread.Unread
		}
		return n
	}
	st, badge := c.state(user, c.id), c.ask(user, &wire.Request{Badge: &wire.GetBadge{}}).Badge
	if st.Unread != messages || sum(st) != replies || badge.Unread != messages || int(badge.Threads) != len(st.Threads) {
		c.t.Errorf("got %v and %v, want %d unread messages and %d replies", st, badge, messages, replies)
	}
	if badge.Total != messages+uint64(replies) {
		c.t.Errorf("got %v, want the total of %d messages and %d replies", badge, messages, replies)
	}
	if pushed := pushes(c.house, user, state); sum(pushed[len(pushed)-1]) != replies {
		c.t.Errorf("the last push is %v, want %d unread replies", pushed[len(pushed)-1], replies)
	}
}

func (c *talk) wantReplies(user int, q *wire.GetThread, more bool, want ...uint64) *wire.ThreadPage {
	c.t.Helper()
	defer strict.Check(c.t)
	q.Conversation = c.id
	m := c.ask(user, &wire.Request{Thread: q})
	if m.ThreadPage == nil || !slices.Equal(seqsOf(m.ThreadPage.Replies), want) || m.ThreadPage.More != more {
		c.t.Fatalf("got %v, want the replies %v and more %t", m, want, more)
	}
	return m.ThreadPage
}

func TestBadReplies(t *testing.T) {
	c := openTalk(t)
	const ann, bob, eve = 0, 1, 3
	root, alone := c.send(ann, &wire.Send{}), c.send(ann, &wire.Send{})
	reply := c.reply(bob, root)
	for _, bad := range []uint64{1, reply, reply + 1, 1<<40 + root, math.MaxUint64} {
		c.refused(bob, c.draft(bob, &wire.Send{Thread: bad}), parley.BadRequest, "root")
		c.refused(bob, c.following(bad, true), parley.BadRequest, "root")
	}
	c.refused(bob, c.draft(bob, &wire.Send{ThreadOnly: true}), parley.BadRequest, "needs a thread")
	c.refused(ann, c.mark(&wire.Mark{Read: reply, Thread: root, TimelineOnly: true}), parley.BadRequest, "at most one")
	for _, q := range []*wire.Request{
		c.draft(eve, &wire.Send{Thread: root}),
		c.following(root, true),
		c.mark(&wire.Mark{Read: reply, Thread: root}),
		{Thread: &wire.GetThread{Conversation: c.id, Root: root}},
		{Threads: &wire.GetThreads{Conversation: c.id}},
	} {
		c.refused(eve, q, parley.NotMember, "")
	}
	c.done(ann, &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c.id, Add: []string{"eve"}}})
	c.refused(eve, c.draft(eve, &wire.Send{Thread: alone}), parley.BadRequest, "root")
}

func TestMarksOfThreads(t *testing.T) {
	c := openTalk(t)
	const ann, bob, carl = 0, 1, 2
	root := c.send(ann, &wire.Send{})
	c.done(carl, c.following(root, false))
	first := c.reply(bob, root)
	shown := c.send(bob, &wire.Send{Thread: root})
	last := c.reply(bob, root)
	c.wantUnread(ann, 1, 2)
	c.wantUnread(carl, 2, 0)

	c.done(ann, c.mark(&wire.Mark{Delivered: last}, &wire.Mark{Read: first, Thread: root}, &wire.Mark{Read: first, TimelineOnly: true}))
	c.wantUnread(ann, 1, 1)
	c.done(ann, c.mark(&wire.Mark{Read: shown}, &wire.Mark{Read: last, TimelineOnly: true}))
	c.done(ann, c.mark(&wire.Mark{Read: last})) // an older client repeats the watermark
	c.wantUnread(ann, 0, 1)
	c.done(ann, c.mark(&wire.Mark{Read: last, AllThreads: true}))
	c.wantUnread(ann, 0, 0)

	c.done(carl, c.following(root, true))
	c.done(ann, c.mark(&wire.Mark{Read: c.reply(bob, root)}))
	c.wantUnread(ann, 0, 0)
	c.wantUnread(carl, 2, 1)
	c.done(carl, c.following(root, false))
	c.wantUnread(carl, 2, 0)
}

func TestThreadPages(t *testing.T) {
	c := openTalk(t)
	const ann, bob, carl, eve = 0, 1, 2, 3
	root, later := c.send(ann, &wire.Send{}), c.send(ann, &wire.Send{})
	first, deleted, hidden := c.reply(bob, root), c.reply(bob, root), c.reply(carl, root)
	c.done(ann, &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c.id, Add: []string{"eve"}, Remove: []string{"carl"}}})
	last := c.reply(ann, root)
	c.reply(bob, later)
	c.done(bob, c.deletion(deleted, true))
	c.done(ann, c.deletion(root, true))
	c.done(ann, c.mark(&wire.Mark{Read: last}))
	c.done(ann, c.deletion(hidden, false))

	if got := pushes(c.house, bob, amendment); got[0].Thread != root || got[1].Annotations[0].Type != threadType {
		t.Errorf("the deletions were pushed as %v", got)
	}
	if m := c.stored(bob, deleted); m.Thread != root || !m.ThreadOnly {
		t.Errorf("the deleted reply is %v", m)
	}
	c.wantReplies(bob, &wire.GetThread{Root: root, Limit: 2}, true, first, hidden)
	c.wantReplies(bob, &wire.GetThread{Root: root, Limit: 2, Backward: true}, true, hidden, last)
	c.wantReplies(bob, &wire.GetThread{Root: root, From: deleted, To: hidden}, false, hidden)
	for user, want := range map[int][]uint64{ann: {first, last}, carl: {first, hidden}, eve: {last}} {
		page := c.wantReplies(user, &wire.GetThread{Root: root}, false, want...)
		if int(page.Summary.Replies) != len(want) || page.Summary.Last != want[len(want)-1] || (page.Root == nil) != (user == eve) {
			t.Errorf("user %d got %v", user, page)
		}
	}
	if m := c.stored(carl, later); len(m.Annotations) > 0 || m.Amended != 0 {
		t.Errorf("a former member learns of a later thread: %v", m)
	}
	var cursor uint64
	for _, want := range [][]uint64{{later}, {root}, nil} {
		list := c.ask(bob, &wire.Request{Threads: &wire.GetThreads{Conversation: c.id, Cursor: cursor, Limit: 1}}).MessageList
		if !slices.Equal(seqsOf(list.Messages), want) || (list.Cursor == 0) != (want == nil) {
			t.Errorf("got %v, want the roots %v", list, want)
		}
		cursor = list.Cursor
	}
}

func TestRepliesKeepTheOrderOfTheirStream(t *testing.T) {
	strict.Test(t)
	c := openTalk(t)
	root := c.send(1, &wire.Send{})
	var all []*wire.Request
	for i := range uint64(12) {
		all = append(all, c.draft(0, &wire.Send{Thread: i % 2 * root}))
		c.numbers[0]++
	}
	c.router.Submit(1, c.users[0], all)
	for i, q := range slices.Backward(all) {
		if m := c.ask(0, q); m.Sent.GetSeq() != root+1+uint64(i) || m.Sent.Version != 0 {
			t.Errorf("the repeat of send %d got %v", i, m)
		}
	}
}

func TestAuthorsStatePrecedesAReplyOnAnotherShard(t *testing.T) {
	p := openPair(t)
	annName, bobName := p.name(p.near), p.name(p.far)
	ann, bob, bobsPhone := p.connect(annName), p.connect(bobName), p.connect(bobName)
	c := p.near.talkIn(p.nearGroup(ann, bobName))
	root := c.send(ann, &wire.Send{})
	reply := c.reply(bob, root)
	isReply := func(m *wire.ServerMessage) bool { return m.Message.GetSeq() == reply }
	got := c.sockets.await(t, wire.SessionID(bobsPhone+1), func(got []*wire.ServerMessage) bool { return slices.ContainsFunc(got, isReply) })
	if before := got[slices.IndexFunc(got, isReply)-1]; before.State.GetLast() != reply || before.State.Unread != 1 {
		t.Errorf("the push before the reply is %v", before)
	}
	if summary := c.stored(ann, root).Annotations[0].Thread; !slices.Equal(summary.Authors, []string{bobName}) || !summary.Following {
		t.Errorf("the summary is %v", summary)
	}
}

func TestDeletionShowsABlockerNoLaterThread(t *testing.T) {
	h := openTalk(t).house
	const ann, bob = 0, 1
	c := h.talkIn(h.direct(ann, "bob"))
	root := c.send(bob, &wire.Send{})
	c.ask(ann, &wire.Request{Block: &wire.Block{User: "bob"}})
	c.reply(bob, root)
	c.done(bob, c.deletion(root, true))
	pushed, stored := pushes(h, ann, amendment), c.stored(ann, root)
	if len(pushed) != 1 || len(pushed[0].Annotations) > 0 || len(stored.Annotations) > 0 {
		t.Errorf("the blocker got %v and reads %v", pushed, stored)
	}
}
