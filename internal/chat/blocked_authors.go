package chat

import (
	"cmp"
	"context"
	"hash/fnv"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// What a blocked user writes in a group or channel does not wait for the user who blocks them. Blocks are stored
// in another partition, so apply counts those messages, and this file takes them out when the counts are read.

// blockedScanMax limits the unread messages whose authors are looked up, in a conversation where others have written too.
const blockedScanMax = 500

// blockList has the users whom someone has blocked, in ascending order.
type blockList []parley.UserID

func (l blockList) has(u parley.UserID) bool {
	_, ok := slices.BinarySearchFunc(l, u, rules.CompareUsers)
	return ok
}

func (l blockList) digest() uint64 {
	if len(l) == 0 {
		return 0
	}
	h := fnv.New64a()
	for i := range l {
		_, _ = h.Write(l[i][:])
	}
	return h.Sum64()
}

// blocksNow returns a user's blocks from memory, and whether they are current; see Directory.
func (s *Service) blocksNow(u parley.UserID) (list blockList, current bool) {
	if s.foreign(u) {
		info := s.shards.peek(u)
		return info.blocked, info.Current
	}
	s.engine.View(s.place(u), func(v *engine.View) {
		if a := rules.AccountOf(v, u); a != nil {
			list = slices.Clone(a.Blocked)
		}
	})
	return list, true
}

// blocksOf returns the last known blocks if the user's home does not answer.
func (s *Service) blocksOf(ctx context.Context, u parley.UserID) blockList {
	list, current := s.blocksNow(u)
	if !current && DirectoryOf(s).Load(ctx, u) == nil {
		list, _ = s.blocksNow(u)
	}
	return list
}

// BlocksDigest returns a number that changes with a user's blocks, and is 0 without any.
// A cache of Service.Waiting is valid for one such number.
func (d Directory) BlocksDigest(ctx context.Context, u parley.UserID) uint64 {
	return d.s.blocksOf(ctx, u).digest()
}

// dependsOnBlocks reports whether a block could change the state of a group or channel.
func (st *State) dependsOnBlocks() bool {
	waits := st.Unread() > 0 || st.Mentions > 0 || len(st.UnreadThreads()) > 0
	return !st.Left && st.Kind != parley.Direct && (waits || !st.May.Has(parley.MayLeave))
}

// blockedTraces is what a conversation's row says about the users whom a member has blocked.
type blockedTraces struct {
	theirs, others parley.Seq   // no message of theirs is later, and none of the other users
	mentions       []parley.Seq // the member's unread ones
	frees          bool         // a block lets the member leave
}

func (l blockList) tracesIn(row rules.Conversation, u parley.UserID) (t blockedTraces) {
	t.theirs, _ = row.Notices() // anyone can be their author
	if row.Room() {             // the row does not know its followers' messages
		t.theirs = rules.CountMax
	}
	t.others, t.frees = t.theirs, slices.ContainsFunc(row.Keepers(u), l.has)
	for i := range row.Members() {
		switch m := row.Place(i); {
		case m.User() == u:
			t.mentions = m.MentionedIn()
		case l.has(m.User()):
			t.theirs = max(t.theirs, m.LastOwn())
		default:
			t.others = max(t.others, m.LastOwn())
		}
	}
	return t
}

func (t *blockedTraces) affect(st *State) bool {
	inThread := slices.ContainsFunc(st.UnreadThreads(), func(e parley.UnreadThread) bool { return e.First <= t.theirs })
	return t.frees || t.theirs > st.Marks.Read || inThread
}

// needsBlocks reports, without waiting, whether applyBlocks may change a state.
func (s *Service) needsBlocks(by parley.Identity, st *State) (needs bool) {
	if !st.dependsOnBlocks() {
		return false
	}
	blocks, current := s.blocksNow(by.User)
	if !current || len(blocks) == 0 {
		return !current
	}
	s.engine.View(s.engine.Partition(by.Tenant, st.Conversation), func(v *engine.View) {
		row, ok := rules.RowOf(v.Conversation(st.Conversation), by.Tenant)
		needs = !ok || new(blocks.tracesIn(row, by.User)).affect(st)
	})
	return needs
}

// loadBlocks loads a user's blocks if some states need them. A request calls it once, because it can wait for the user's home.
func (s *Service) loadBlocks(ctx context.Context, u parley.UserID, states ...State) {
	for i := 0; s.shards != nil && i < len(states); i++ {
		if states[i].dependsOnBlocks() {
			s.blocksOf(ctx, u)
			return
		}
	}
}

// applyBlocks corrects a state for the user's loaded blocks. Messages that cannot be read keep counting, so that
// a damaged segment or an unreachable archive does not fail the user's whole list.
func (s *Service) applyBlocks(ctx context.Context, by parley.Identity, st *State) error {
	if !st.dependsOnBlocks() {
		return nil
	}
	x := blockedAuthors{service: s, reader: by.User, c: st.Conversation}
	x.blocks, _ = s.blocksNow(by.User)
	if len(x.blocks) == 0 {
		return nil
	}
	x.p = s.engine.Partition(by.Tenant, x.c)
	err := s.lookRow(ctx, by.Tenant, x.c, func(row rules.Conversation, _ parley.Seq) { x.blockedTraces = x.blocks.tracesIn(row, by.User) })
	if err != nil || !x.affect(st) {
		return ctx.Err()
	}
	if x.frees {
		st.May |= 1 << parley.MayLeave
		if !st.SilencedUntil.IsZero() {
			st.MayAfterSilence |= 1 << parley.MayLeave
		}
	}
	x.theirs = min(x.theirs, st.Last)
	st.UnreadBlocked = x.unread(ctx, st)
	all := len(x.mentions)
	x.mentions = slices.DeleteFunc(x.mentions, func(seq parley.Seq) bool { return !x.wrote(ctx, seq) })
	st.Mentions = min(st.Mentions, all-len(x.mentions))
	if l := st.Lists; l != nil {
		for i := range l.Threads {
			x.reduceThread(ctx, &l.Threads[i])
		}
		l.Threads = slices.DeleteFunc(l.Threads, func(e parley.UnreadThread) bool { return e.Count == 0 })
		if len(l.Threads)+len(l.Pins) == 0 {
			st.Lists = nil
		}
	}
	return ctx.Err()
}

// waitsAfterBlocks corrects a conversation's part of the badge by its state, which was read together with it.
func (s *Service) waitsAfterBlocks(ctx context.Context, by parley.Identity, w *Waits, st *State) error {
	st.Counts = w.counts
	err := s.applyBlocks(ctx, by, st)
	w.blocked, w.Adds.Mentions = st.UnreadBlocked, st.Mentions
	w.threads, w.replies = len(st.UnreadThreads()), rules.UnreadReplies(st.UnreadThreads())
	return err
}

// blockedCounts returns what a reminder must leave out of a member's counts.
func (s *Service) blockedCounts(ctx context.Context, by parley.Identity, c parley.ConversationID) (n rules.BlockedCounts, err error) {
	if c.IsDirect() || len(s.blocksOf(ctx, by.User)) == 0 {
		return n, nil
	}
	var st State
	if err := s.lookPlace(ctx, by, c, func(m rules.Member, last parley.Seq) { st = s.stateOf(c, m, last) }); err != nil {
		return n, err
	}
	all := rules.UnreadReplies(st.UnreadThreads())
	err = s.applyBlocks(ctx, by, &st)
	return rules.BlockedCounts{Timeline: uint32(st.UnreadBlocked), Replies: uint32(all - rules.UnreadReplies(st.UnreadThreads()))}, err
}

// blockedAuthors finds the messages of blocked users in one conversation.
type blockedAuthors struct {
	blockedTraces
	service *Service
	blocks  blockList
	reader  parley.UserID
	p       parley.PartitionID
	c       parley.ConversationID
}

// count returns the number of their messages in a range whose stored body passes a filter.
func (x *blockedAuthors) count(ctx context.Context, r parley.SeqRange, passes func(body []byte) bool) (n uint64) {
	for m, err := range x.service.engine.Read(ctx, x.p, x.c, r) {
		if err == nil && m.Kind == rules.KindSend && passes(m.Body) {
			from, _, _, _ := rules.SendOf(m.Body)
			n += one(x.blocks.has(from))
		}
	}
	return n
}

func (x *blockedAuthors) wrote(ctx context.Context, seq parley.Seq) bool {
	return seq <= x.theirs && (seq > x.others || x.count(ctx, parley.SeqRange{From: seq, To: seq}, func([]byte) bool { return true }) > 0)
}

// unread returns how many of the timeline's unread messages are theirs.
func (x *blockedAuthors) unread(ctx context.Context, st *State) uint64 {
	switch {
	case x.theirs <= st.Marks.Read || st.Unread() == 0:
		return 0
	case x.others <= st.Marks.Read:
		return st.Unread()
	}
	r := parley.SeqRange{From: max(st.Marks.Read, x.theirs-min(x.theirs, blockedScanMax)) + 1, To: x.theirs}
	n := x.count(ctx, r, rules.CountsAsUnread)
	if st.Gone > 0 {
		gone, err := x.service.deletedBy(ctx, x.p, x.c, r, x.blocks.has)
		if err != nil {
			return 0
		}
		n -= min(n, uint64(gone))
	}
	return min(n, st.Unread())
}

// reduceThread takes their replies out of an unread thread. x.mentions must have only their mentions.
func (x *blockedAuthors) reduceThread(ctx context.Context, e *parley.UnreadThread) {
	if e.First > x.theirs {
		return
	}
	_ = x.service.engine.Look(ctx, x.p, rules.ThreadOf(x.c, e.Root), func(_ *engine.View, at *engine.Conversation) {
		if at == nil {
			return
		}
		t, rest := rules.Thread(at.Row()), parley.UnreadThread{Root: e.Root, Mentions: e.Mentions}
		for i, end := t.Search(e.First), t.Search(e.Newest+1); i < end; i++ {
			switch reply := t.Reply(i); {
			case !reply.Only || reply.Author == x.reader:
			case !x.blocks.has(reply.Author):
				rest.First, rest.Newest, rest.Count = cmp.Or(rest.First, reply.Seq), reply.Seq, rest.Count+1
			case slices.Contains(x.mentions, reply.Seq):
				rest.Mentions = max(rest.Mentions-1, 0)
			}
		}
		*e = rest
	})
}
