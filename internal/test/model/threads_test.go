package model

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// This file has threads, by docs/reference/protocol-threads.md. Each reply knows who has yet to read it, and summaries and
// unread counts are counted from the history whenever they are shown.

// threading is a message's part in a thread. The maps are by user.
type threading struct {
	root       uint64
	threadOnly bool
	unreadBy   map[string]bool
	markedBy   map[string]bool // by a mark that clears its mention
	follows    map[string]bool // of a root; false for a user who has unfollowed
}

// repliesFor returns the replies that are still there within a member's intervals, also those that they have hidden.
func (c *conversation) repliesFor(m *member, root uint64) (seqs []uint64) {
	for i, x := range c.messages {
		if x.root == root && !x.isGone() && m.maySee(uint64(i+1)) {
			seqs = append(seqs, uint64(i+1))
		}
	}
	return seqs
}

func (c *conversation) shownReplies(m *member, root uint64) []uint64 {
	return slices.DeleteFunc(c.repliesFor(m, root), func(seq uint64) bool { return m.hidden[seq] })
}

// rootFaults returns why a member cannot reply to a message or follow it.
func (c *conversation) rootFaults(m *member, root uint64) (no reasons) {
	if c.isChannel() || root == 0 || root > c.last() {
		return reasons{parley.BadRequest}
	}
	if x := c.messages[root-1]; len(c.repliesFor(m, root)) == 0 {
		no.when(!x.counts() || x.root != 0 || !m.maySee(root), parley.BadRequest)
		no.when(x.isGone(), parley.TooLate)
	}
	return no
}

func (x *message) setFollows(name string, on bool) {
	if x.follows == nil {
		x.follows = map[string]bool{}
	}
	x.follows[name] = on
}

func (w *world) addReply(c *conversation, x *message, q *wire.Send) {
	x.root, x.threadOnly = q.Thread, q.ThreadOnly
	root := c.messages[x.root-1]
	for name := range c.members {
		if !c.has(name) || w.blocks(name, c) {
			continue
		}
		_, decided := root.follows[name]
		if name == x.from || x.everyone || slices.Contains(x.mentions, name) || (!decided && (name == root.from || c.count() <= 8)) {
			root.setFollows(name, true)
		}
		x.unreadBy = put(x.unreadBy, name, x.threadOnly && root.follows[name] && name != x.from)
	}
}

func (w *world) followThread(by string, q *wire.FollowThread) reasons {
	c, m := w.place(by, q.Conversation)
	if m == nil || c.isFollower(by) {
		return reasons{parley.NotMember, parley.BadRequest}
	}
	no := c.rootFaults(m, q.Root)
	no.when(w.blocks(by, c), parley.NotAllowed)
	if len(no) > 0 {
		return no
	}
	c.messages[q.Root-1].setFollows(by, !q.Off)
	if q.Off {
		c.readThread(by, q.Root)
	}
	return nil
}

func (c *conversation) readThread(by string, root uint64) {
	for _, x := range c.messages {
		if x.root == root {
			delete(x.unreadBy, by)
		}
	}
}

// readThreads reads those that have no unread reply after a sequence, and all mentions up to it.
func (c *conversation) readThreads(by string, upTo uint64) {
	for _, x := range c.messages[:min(upTo, c.last())] {
		if x.threadOnly {
			x.markedBy = put(x.markedBy, by, true)
		}
	}
	for _, t := range c.unreadThreads(by) {
		if t.Last <= upTo {
			c.readThread(by, t.Root)
		}
	}
}

func (c *conversation) markThread(by string, root, upTo uint64) {
	for _, x := range c.messages[:upTo] {
		if x.root == root {
			delete(x.unreadBy, by)
			x.markedBy = put(x.markedBy, by, true)
		}
	}
}

func (c *conversation) unreadThreads(by string) []*wire.UnreadThread {
	return c.unreadThreadsWithout(by, nil)
}

func (c *conversation) unreadThreadsWithout(by string, authors map[string]bool) (all []*wire.UnreadThread) {
	for root := uint64(1); root <= c.last(); root++ {
		unread := slices.DeleteFunc(c.repliesFor(c.members[by], root), func(seq uint64) bool {
			return !c.messages[seq-1].unreadBy[by] || authors[c.messages[seq-1].from]
		})
		if len(unread) == 0 {
			continue
		}
		t := &wire.UnreadThread{Root: root, First: unread[0], Last: slices.Max(unread), Unread: uint32(len(unread))}
		for _, seq := range unread {
			if c.messages[seq-1].hasMentionFor(by) {
				t.Mentions++
			}
		}
		all = append(all, t)
	}
	return all
}

func (c *conversation) summary(by string, root uint64) *wire.ThreadSummary {
	s := &wire.ThreadSummary{Following: c.messages[root-1].follows[by]}
	for _, seq := range slices.Backward(c.shownReplies(c.members[by], root)) {
		s.Replies, s.Last = s.Replies+1, max(s.Last, seq)
		if from := c.messages[seq-1].from; len(s.Authors) < 3 && !slices.Contains(s.Authors, from) {
			s.Authors = append(s.Authors, from)
		}
	}
	return s
}

// isEmptySummary reports whether an annotation says no more than its absence.
func isEmptySummary(a *wire.Annotation) bool {
	return a.Type == typeThread && a.Thread.GetReplies() == 0 && !a.Thread.GetFollowing()
}

// aRoot mostly returns a message that has a thread, or could have one.
func (p *play) aRoot(c *conversation) uint64 {
	hasThread := func(x *message) bool { return x.follows != nil }
	if slices.ContainsFunc(c.messages, hasThread) && !p.oneIn(4) {
		return p.aSeqWith(c, hasThread)
	}
	return p.aSeqWith(c, (*message).counts)
}

func (p *play) aThreadReply(d *device) *wire.Request {
	c := p.somewhere(d)
	q := p.sending(d, c)
	q.Send.Thread, q.Send.ThreadOnly, q.Send.Mentions = p.aRoot(c), !p.oneIn(4), p.some(p.rng.IntN(3))
	q.Send.ReplyTo = q.Send.Thread
	return q
}

func (p *play) aFollow(d *device) *wire.Request {
	c := p.somewhere(d)
	return &wire.Request{FollowThread: &wire.FollowThread{Conversation: c.id, Root: p.aRoot(c), Off: p.oneIn(2)}}
}

// chooseScope decides what a mark does to threads.
func (p *play) chooseScope(c *conversation, mark *wire.Mark) {
	switch n := p.rng.IntN(4); {
	case n == 0:
		mark.TimelineOnly = true
	case n == 1:
		mark.AllThreads = true
	case n == 2 && slices.ContainsFunc(c.messages, func(x *message) bool { return x.root != 0 }):
		mark.Thread, mark.Delivered = p.aRoot(c), 0
	}
}

// discuss has two users reply, pin and vote in one conversation, between the things that take messages or access away.
func (e *episode) discuss() {
	c, away, back := e.venue()
	e.focus = c
	defer func() { e.focus = nil }()
	acts := []func(*device) *wire.Request{
		e.aThreadReply, e.aThreadReply, e.aThreadReply, e.aThreadReply, e.aFollow, e.aMark, e.aMark,
		e.aVote, e.aVote, e.aVote, e.aPin, e.aPin, e.aDelete, e.aHide, e.choose,
	}
	e.do(e.a, e.aPoll(e.a))
	for range 4 {
		for range 7 {
			d := []*device{e.a, e.b}[e.rng.IntN(2)]
			e.then(func() error { return d.listen(0) })
			e.do(d, acts[e.rng.IntN(len(acts))](d))
		}
		switch n := e.rng.IntN(6); {
		case e.err != nil:
		case !c.has(e.b.user) || e.world.blocks(e.b.user, c):
			e.then(func() error { return e.isShownTo(e.b.user) })
			back()
		case n < 2:
			e.do(e.b, away)
		case n == 2:
			e.do(e.a, e.aClose(e.a))
		case n == 3:
			e.then(func() error { return e.together(e.oneIn(6)) })
		case c.timer == 0:
			e.do(e.a, &wire.Request{Describe: &wire.Describe{Conversation: c.id, Timer: new(uint32(3600))}})
		}
	}
	if c.timer > 0 {
		e.then(e.pass)
	}
	e.then(func() error { return e.comesToShow(e.b) })
	e.then(func() error { return e.readAll(e.b, c) })
}

// venue returns a conversation of both users, with the ways for the second to withdraw and to return.
func (e *episode) venue() (c *conversation, away *wire.Request, back func()) {
	if e.oneIn(3) {
		e.do(e.a, &wire.Request{Create: &wire.Create{Peer: e.b.user}})
		if direct := e.world.between(e.a.user, e.b.user); direct != nil && !direct.dormant {
			return direct, blocking(e.a.user, true), func() { e.do(e.b, blocking(e.a.user, false)) }
		}
	}
	c = e.create(e.oneIn(5))
	e.maybe(e.a, adding(c, e.some(2)...))
	return c, removing(c, e.b.user), func() { e.do(e.a, adding(c, e.b.user)) }
}
