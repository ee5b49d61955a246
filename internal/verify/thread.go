package verify

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/parleychat/parley"
)

// This file decodes and decides the commands of docs/internals/format/threads.md.

const (
	repliesMax       = 10_000
	unreadThreadsMax = 100    // of a member
	unreadEntriesMax = 16_384 // of a conversation
)

// The bit of a send's kind that makes it a reply, and the size of what then follows the kind.
const (
	kindReply = 0x20
	replySize = 5 + 1 + 16
)

type thread struct {
	replies []parley.Seq           // that are neither deleted nor expired
	follows map[parley.UserID]bool // false for a user who has unfollowed
}

type (
	// replyFields are zero in a send that is no reply.
	replyFields struct {
		root       parley.Seq
		threadOnly bool
		rootAuthor parley.UserID
	}
	markThread struct {
		conversation parley.ConversationID
		user         parley.UserID
		root, upTo   parley.Seq
	}
	followThread struct {
		Target
		on bool
	}
	purgeThread struct {
		conversation parley.ConversationID
		user         parley.UserID
		root         parley.Seq
	}
)

func (f *fields) replyFields(kind uint64) replyFields {
	if kind&kindReply == 0 {
		return replyFields{}
	}
	r := replyFields{parley.Seq(f.num(5)), f.flag(), f.user()}
	f.require(r.root != 0)
	return r
}

// optionalRoot decodes the end of a delete or an expire.
func (f *fields) optionalRoot() parley.Seq {
	if len(f.b) == 0 {
		return 0
	}
	root := parley.Seq(f.num(5))
	f.require(root != 0)
	return root
}

// countedAuthor returns the author as a deletion or an expiry records them.
func (m *Message) countedAuthor() parley.UserID {
	if m.threadOnly {
		return parley.UserID{}
	}
	return m.From
}

func (conv *Conversation) replies(root parley.Seq) []parley.Seq {
	if t := conv.threads[root]; t != nil {
		return t.replies
	}
	return nil
}

// thread returns a thread to change it.
func (conv *Conversation) thread(root parley.Seq) *thread {
	if conv.threads[root] == nil {
		put(&conv.threads, root, &thread{})
	}
	return conv.threads[root]
}

// rootRefusal returns OK if a user can take part in a thread. Without a role they can read everything.
func (m *Model) rootRefusal(conv *Conversation, who *Member, root parley.Seq, author parley.UserID) parley.Code {
	sees := func(s parley.Seq) bool { return who.Role == 0 || m.mayHaveSeen(conv, who, s) }
	switch {
	case conv.Kind == parley.Channel || root <= conv.floor() || root > conv.last() || author.IsZero():
		return parley.BadRequest
	case slices.ContainsFunc(conv.replies(root), sees):
		return parley.OK
	case !sees(root):
		return parley.BadRequest
	case conv.IsGone(root):
		return parley.TooLate
	}
	return parley.OK
}

func (m *Model) replyRefusal(conv *Conversation, from *Member, r replyFields) parley.Code {
	if r.root == 0 {
		return parley.OK
	}
	code := m.rootRefusal(conv, from, r.root, r.rootAuthor)
	if code == parley.OK && !m.past && len(conv.replies(r.root)) >= repliesMax {
		return parley.TooLarge
	}
	return code
}

// addReply adds the last message to its thread. For those in segments, rows say who follows and what is unread.
func (m *Model) addReply(c *Command, conv *Conversation, b *Send) {
	t := conv.thread(b.reply.root)
	t.replies, conv.threaded = append(t.replies, conv.last()), true
	conv.hasShares = m.allows(c, rules7)
	if m.past {
		if len(b.Mentions) > 0 {
			put(&conv.namedIn, conv.last(), b.Mentions)
		}
		return
	}
	conv.markRoot(b.reply.root)
	share := conv.share()
	allFollow := conv.Kind == parley.Direct || conv.Controls.FollowThreads || (conv.hasShares && conv.size() <= smallGroupMax)
	for _, u := range slices.SortedFunc(maps.Keys(conv.Members), func(a, b parley.UserID) int { return bytes.Compare(a[:], b[:]) }) {
		who := conv.member(u)
		if who == nil || who.Blocked {
			continue
		}
		_, decided := t.follows[u]
		named := u == b.From || b.tagged.everyone || slices.Contains(b.Mentions, u)
		followsByDefault := !decided && (u == b.reply.rootAuthor || allFollow)
		if named || followsByDefault {
			put(&t.follows, u, true)
		}
		if b.reply.threadOnly && t.follows[u] && u != b.From && (who.unreadReplies[b.reply.root] != nil || (!b.Quiet && conv.admitEntry(who))) {
			put(&who.unreadReplies, b.reply.root, append(who.unreadReplies[b.reply.root], conv.last()))
		}
		if !b.reply.threadOnly || !conv.hasShares {
			continue
		}
		if slices.Contains(b.Mentions, u) {
			put(&who.replyMentions, conv.last(), mentionByName)
		} else if b.tagged.everyone {
			put(&who.replyMentions, conv.last(), mentionOfEveryone)
		}
		who.keepShare(share, conv.last())
	}
}

// admitEntry reports whether a member can get another unread thread, for which it may drop their oldest.
func (conv *Conversation) admitEntry(who *Member) bool {
	if conv.hasShares {
		return true
	}
	if len(who.unreadReplies) >= unreadThreadsMax {
		oldest := slices.MinFunc(who.unreadThreads(), func(a, b parley.UnreadThread) int { return cmp.Compare(a.Newest, b.Newest) })
		delete(who.unreadReplies, oldest.Root)
		return true
	}
	entries := 0
	for _, other := range conv.Members {
		entries += len(other.unreadReplies)
	}
	return entries < unreadEntriesMax
}

// unreadThreads returns a member's entries, in the order of their roots.
func (who *Member) unreadThreads() (list []parley.UnreadThread) {
	for _, root := range slices.Sorted(maps.Keys(who.unreadReplies)) {
		all := who.unreadReplies[root]
		list = append(list, parley.UnreadThread{Root: root, First: all[0], Newest: all[len(all)-1], Count: len(all)})
	}
	return list
}

// takeOut removes replies from a member's entry.
func (who *Member) takeOut(root parley.Seq, which func(parley.Seq) bool) {
	if left := slices.DeleteFunc(who.unreadReplies[root], which); len(left) > 0 {
		who.unreadReplies[root] = left
	} else {
		delete(who.unreadReplies, root)
	}
}

// clearThreads removes the entries that have no reply after a sequence.
func (who *Member) clearThreads(read parley.Seq) {
	maps.DeleteFunc(who.unreadReplies, func(_ parley.Seq, all []parley.Seq) bool { return all[len(all)-1] <= read })
	maps.DeleteFunc(who.replyMentions, func(s parley.Seq, _ int) bool { return s <= read })
}

func (conv *Conversation) markRoot(root parley.Seq) {
	if a := conv.Amendments[root]; a == nil || !a.Expired {
		conv.annotationSet(annotationKey{root, parley.AnnotationThread})
	}
}

// unindex removes a deleted or expired message from the listings, its thread and the unread entries.
func (conv *Conversation) unindex(s parley.Seq) {
	conv.listings = slices.DeleteFunc(conv.listings, func(k annotationKey) bool { return k.seq == s })
	root, same := conv.Messages[s-1].root, func(other parley.Seq) bool { return other == s }
	if t := conv.threads[root]; t != nil {
		t.replies = slices.DeleteFunc(t.replies, same)
		for _, who := range conv.Members {
			who.takeOut(root, same)
		}
	}
}

func (b *markThread) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, who := m.conversation(c, b.conversation, b.user)
	switch {
	case !m.allows(c, rules6):
		return 0, parley.Unsupported
	case b.root == 0:
		return 0, parley.BadRequest
	case conv == nil:
		return 0, parley.NotMember
	}
	read := func(s parley.Seq) bool { return s <= b.upTo && conv.Messages[s-1].root == b.root }
	who.takeOut(b.root, read)
	conv.mentions[b.user] = slices.DeleteFunc(conv.mentions[b.user], read)
	return 0, parley.OK
}

func (b *followThread) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, who := m.conversation(c, b.Conversation, b.Actor)
	switch {
	case !m.allows(c, rules6):
		return 0, parley.Unsupported
	case conv == nil:
		return 0, parley.NotMember
	case who.Blocked:
		return 0, parley.NotAllowed
	}
	if code := m.rootRefusal(conv, who, b.Seq, b.Author); code != parley.OK {
		return 0, code
	}
	put(&conv.thread(b.Seq).follows, b.Actor, b.on)
	conv.markRoot(b.Seq)
	if !b.on {
		delete(who.unreadReplies, b.Seq)
	}
	return 0, parley.OK
}

func (b *purgeThread) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	switch d, exists := m.deletionOf(c.Tenant, b.conversation); {
	case !m.allows(c, rules6):
		return 0, parley.Unsupported
	case !exists || !b.user.IsZero() || b.root == 0 || b.root > d.floor:
		return 0, parley.BadRequest
	}
	return 0, parley.OK
}
