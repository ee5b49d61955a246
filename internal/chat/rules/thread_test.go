package rules

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

func (r *rig) reply(from parley.UserID, root parley.Seq, mentions ...parley.UserID) engine.Result {
	return r.trySend(from, parley.Extras{Thread: root, ThreadOnly: true, Mentions: mentions})
}

func (r *rig) follow(u parley.UserID, root parley.Seq, on bool) engine.Result {
	return r.try(KindFollowThread, AppendFollowThread(nil, r.target(u, root), on))
}

func (r *rig) markLast(u parley.UserID, last parley.Seq, scope parley.ReadScope) {
	who := r.row().Member(u)
	r.do(KindMark, AppendMark(nil, Mark{Conversation: r.id, User: u, Read: last, Ordinal: who.Row.Ordinal(), Own: who.Own(), Scope: scope}))
}

func (r *rig) unread(u parley.UserID) []parley.UnreadThread { return r.row().Member(u).UnreadThreads() }

func (r *rig) thread(root parley.Seq) Thread { return r.look(ThreadOf(r.id, root)) }

func TestReplyNeedsARootOrAReplyThatItsSenderCanRead(t *testing.T) {
	r := newRig(t, parley.Group)
	root, lone := r.send(ann), r.send(ann)
	first := r.expect(parley.OK, r.reply(bob, root))
	for _, bad := range []parley.Seq{1, first, first + 1} {
		r.expect(parley.BadRequest, r.reply(bob, bad))
	}
	r.expect(parley.OK, r.delete(lone))
	r.expect(parley.TooLate, r.reply(bob, lone))
	r.expect(parley.OK, r.delete(root))
	same(t, r.amendment(root).HasThread(), true)
	dan := parley.UserID{4}
	r.do(KindAdd, AppendAdd(nil, r.id, ann, []parley.UserID{dan}))
	r.expect(parley.BadRequest, r.reply(dan, root))
	r.expect(parley.OK, r.trySend(parley.UserID{9}, parley.Extras{Notice: true, Thread: root}))
	r.expect(parley.OK, r.reply(dan, root))
	same(t, r.thread(root).Summary(dan, func(ThreadReply) bool { return true }).Authors, []parley.UserID{dan, {9}, bob})

	channel := newRig(t, parley.Channel)
	channel.expect(parley.BadRequest, channel.reply(ann, channel.send(ann)))
}

func TestReplyIsStoredOnceAndKeepsItsRootWhenErased(t *testing.T) {
	r := newRig(t, parley.Group)
	root := r.send(ann)
	m := r.stored(r.expect(parley.OK, r.reply(bob, root)))
	same(t, r.told[0].ThreadReaders, []parley.UserID{ann, cat})
	SetRoot(m.Body, parley.UserID{})
	same(t, r.try(KindSend, m.Body).Repeat, true)
	same(t, r.thread(root).Len(), 1)
	m.Body, m.Erased = m.Body[:(&Machine{}).Stays(&m.Command)], true
	erased, _ := MessageOf(r.id, &m)
	same(t, erased.Extras, parley.Extras{Thread: root, ThreadOnly: true})
}

func TestReplayLoadsTheFourCompanionsOfADeletion(t *testing.T) {
	r := newRig(t, parley.Group)
	root := r.send(ann)
	for range AmendedTogether {
		r.reply(bob, root)
	}
	last := r.reply(bob, root).Seq
	r.expect(parley.OK, r.pin(ann, last))
	same(t, r.engine.Checkpoint(t.Context()), nil)
	version := r.delete(last).Version
	r.crash()
	same(t, r.unread(ann), []parley.UnreadThread{{Root: root, First: root + 1, Newest: last - 1, Count: AmendedTogether}})
	same(t, r.thread(root).Len(), AmendedTogether)
	same(t, r.amendment(root).NewestVersion(), version)
	same(t, r.pins(ann), nil)
}

func TestMarksClearThreadsByScope(t *testing.T) {
	r := newRig(t, parley.Group)
	root, other := r.send(ann), r.send(ann)
	r.reply(bob, other, cat)
	last := r.reply(bob, root, cat).Seq
	r.do(KindMarkThread, AppendMarkThread(nil, r.id, cat, root, last))
	same(t, r.row().Member(cat).UnreadMentions(), 1)
	same(t, len(r.unread(cat)), 1)
	r.markLast(cat, last, parley.ReadFlat)
	same(t, r.unread(cat), nil)

	r.markLast(ann, last, parley.ReadTimeline)
	r.markLast(ann, last, parley.ReadFlat) // as an idle released client repeats it
	same(t, len(r.unread(ann)), 2)
	r.markLast(ann, last, parley.ReadAll)
	same(t, r.unread(ann), nil)
	same(t, r.told[0].To, []parley.UserID{ann})
}

func TestQuietReplyAndBlockLeaveNothingUnread(t *testing.T) {
	r := newRig(t, parley.Direct)
	root := r.send(ann)
	r.expect(parley.OK, r.trySend(ann, parley.Extras{Thread: root, ThreadOnly: true, Quiet: true, Imported: time.Unix(1, 0)}))
	same(t, r.unread(bob), nil)
	same(t, r.row().Member(bob).Counts().Unread(), 1)
	r.reply(ann, root)
	same(t, len(r.unread(bob)), 1)
	r.block(bob, true)
	r.reply(ann, root)
	r.block(bob, false)
	last := r.reply(ann, root).Seq
	same(t, r.unread(bob), []parley.UnreadThread{{Root: root, First: last, Newest: last, Count: 1}})

	r.do(KindDeleteConversation, AppendDeletion(nil, r.id, r.row().Created()))
	same(t, r.row().HasThreads(), false)
}

func TestPurgeEmptiesOnlyADeletedThread(t *testing.T) {
	r := newRig(t, parley.Group)
	root := r.send(ann)
	r.expect(parley.OK, r.reply(bob, root))
	before, purge := r.thread(root), AppendPurgeThread(nil, r.id, root)
	r.expect(parley.BadRequest, r.try(KindPurgeThread, purge))
	r.do(KindDeleteConversation, AppendDeletion(nil, r.id, r.row().Created()))
	same(t, r.engine.Checkpoint(t.Context()), nil)
	r.do(KindPurgeThread, purge)
	same(t, r.try(KindPurgeThread, AppendPurgeThread(nil, r.id, root+1)).Repeat, true)
	r.crash()
	same(t, r.thread(root), newThread(nil))
	same(t, Thread((&Machine{}).RowStays(before)), newThread(nil))
}

func TestOldestUnreadThreadGivesWay(t *testing.T) {
	r := newRig(t, parley.Group)
	var roots []parley.Seq
	for range parley.UnreadThreadsMax {
		roots = append(roots, r.send(ann))
		r.reply(bob, roots[len(roots)-1])
	}
	r.reply(bob, roots[0])
	r.reply(bob, r.send(ann))
	got := r.unread(ann)
	same(t, len(got), parley.UnreadThreadsMax)
	same(t, []parley.Seq{got[0].Root, got[1].Root}, []parley.Seq{roots[0], roots[2]})
}

// recount keeps each user's unread messages, with the root of those that are unread in a thread.
type recount struct {
	*rig
	unseen map[parley.UserID]map[parley.Seq]parley.Seq
	roots  []parley.Seq
	last   parley.Seq

	everyone []parley.Seq // the messages that mention everyone
}

func (c *recount) forget(u parley.UserID, which func(seq, root parley.Seq) bool) {
	for user, unseen := range c.unseen {
		if u == backend || u == user {
			maps.DeleteFunc(unseen, which)
		}
	}
}

func (c *recount) write(from parley.UserID, x parley.Extras) {
	result := c.trySend(from, x)
	if result.Code != parley.OK {
		return
	}
	c.last = result.Seq
	if x.MentionsEveryone {
		c.everyone = append(c.everyone, c.last)
	}
	if x.Thread == 0 {
		c.roots = append(c.roots, c.last)
	}
	for u, unseen := range c.unseen {
		switch {
		case u == from:
		case !x.ThreadOnly:
			unseen[c.last] = 0
		case c.thread(x.Thread).Follows(u):
			unseen[c.last] = x.Thread
		}
	}
}

func (c *recount) step(rng *rand.Rand) {
	u := []parley.UserID{ann, bob, cat}[rng.IntN(3)]
	root, recent := c.roots[max(0, len(c.roots)-1-rng.IntN(4))], c.last-parley.Seq(rng.IntN(int(min(c.last, 20))))
	switch rng.IntN(24) {
	case 0, 1:
		c.write(u, parley.Extras{})
	case 2, 3, 4:
		c.delete(recent)
		c.forget(backend, func(seq, _ parley.Seq) bool { return seq == recent })
	case 5:
		c.expire(recent)
		c.forget(backend, func(seq, _ parley.Seq) bool { return seq <= recent })
	case 6, 7:
		c.do(KindMarkThread, AppendMarkThread(nil, c.id, u, root, recent))
		c.forget(u, func(seq, in parley.Seq) bool { return in == root && seq <= recent })
	case 8:
		scope := parley.ReadScope(1 + rng.IntN(2))
		c.markLast(u, c.last, scope)
		c.forget(u, func(_, in parley.Seq) bool { return in == 0 || scope == parley.ReadAll })
	case 9:
		if on := rng.IntN(2) == 0; c.follow(u, root, on).Code == parley.OK && !on {
			c.forget(u, func(_, in parley.Seq) bool { return in == root })
		}
	case 10:
		c.rejoin(cat)
		c.last += 2
		clear(c.unseen[cat])
	case 11:
		c.last = max(c.last, c.pin(ann, recent).Seq)
	default:
		c.write(u, parley.Extras{Thread: root, ThreadOnly: rng.IntN(5) > 0, MentionsEveryone: u == ann && rng.IntN(3) == 0})
	}
}

func (c *recount) check(u parley.UserID) {
	byRoot := make(map[parley.Seq][]parley.Seq)
	for seq, root := range c.unseen[u] {
		byRoot[root] = append(byRoot[root], seq)
	}
	same(c, c.row().Member(u).Counts().Unread(), uint64(len(byRoot[0])))
	var want []parley.UnreadThread
	for _, root := range c.roots {
		if list := byRoot[root]; list != nil {
			want = append(want, parley.UnreadThread{Root: root, First: slices.Min(list), Newest: slices.Max(list), Count: len(list)})
			want[len(want)-1].Mentions = len(slices.DeleteFunc(list, func(s parley.Seq) bool { return !slices.Contains(c.everyone, s) }))
		}
	}
	same(c, c.unread(u), want)
}

func FuzzUnreadEntriesEqualARecount(f *testing.F) {
	f.Add(uint64(1))
	f.Fuzz(func(t *testing.T, seed uint64) {
		c := recount{rig: newRig(t, parley.Group), unseen: map[parley.UserID]map[parley.Seq]parley.Seq{ann: {}, bob: {}, cat: {}}}
		c.write(ann, parley.Extras{})
		rng := rand.New(rand.NewPCG(seed, 0))
		for range 1000 {
			c.step(rng)
			for u := range c.unseen {
				c.check(u)
			}
		}
		c.expire(c.last)
		for _, root := range c.roots {
			same(t, c.thread(root).Len(), 0)
		}
		same(t, c.pins(ann), nil)
	})
}
