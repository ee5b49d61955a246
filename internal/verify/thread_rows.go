package verify

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wal"
)

// This file checks the rows of threads, the unread entries and what commands say of roots against the messages.

const isThread = 't'

func threadID(c parley.ConversationID, root parley.Seq) parley.ConversationID {
	var key [16]byte
	binary.LittleEndian.PutUint64(key[:], uint64(root))
	return companionID(isThread, c, key)
}

type unreadEntry struct {
	user parley.UserID
	parley.UnreadThread
}

// order sorts one user's entries: threads by root, then mentions by reply.
func (e unreadEntry) order() parley.Seq {
	if e.Count >= mentionOfEveryone {
		return 1<<40 + e.First
	}
	return e.Root
}

// unreadEntries decodes the end of a conversation's row.
func (f *fields) unreadEntries(n int) (list []unreadEntry) {
	var before unreadEntry
	for range n {
		e := unreadEntry{user: f.user()}
		e.Root, e.First, e.Newest, e.Count = parley.Seq(f.num(5)), parley.Seq(f.num(5)), parley.Seq(f.num(5)), int(f.num(2))
		f.require(cmp.Or(bytes.Compare(before.user[:], e.user[:]), cmp.Compare(before.order(), e.order())) < 0)
		list, before = append(list, e), e
	}
	return list
}

// threads checks each thread, and copies its followers into the model. The model must know the deletions.
func (j *judge) threads() {
	conv := j.conv
	j.same("threads", conv.claims.threaded, conv.threaded)
	if conv.claims.amended == 0 && !conv.threaded {
		return
	}
	for root := conv.floor() + 1; root <= conv.last(); root++ { // a thread can have followers and no reply
		x, a := j.take(threadID(j.id, root), isThread), conv.Amendments[root]
		if marked := a != nil && a.sets[parley.AnnotationThread] != nil; marked != (x != nil) && (a == nil || !a.Expired) {
			j.flaw("message %d has the mark of a root=%v, but a thread row=%v", root, marked, x != nil)
		}
		if x != nil {
			j.thread(root, x.row)
		} else if conv.threads[root] != nil {
			j.flaw("message %d has replies, but its thread row is missing", root)
		}
	}
	j.unreadEntries()
}

func (j *judge) thread(root parley.Seq, row []byte) {
	f, t := &fields{b: row[1:]}, j.conv.thread(root)
	var before parley.UserID
	for n := f.num(2); n > 0 && !f.short; n-- {
		u := f.user()
		put(&t.follows, u, f.flag())
		f.require(bytes.Compare(before[:], u[:]) < 0 && j.conv.Members[u] != nil)
		before = u
	}
	if f.short || j.conv.rootAuthor(root).IsZero() {
		j.flaw("thread %d has invalid followers, or cannot have that root", root)
		return
	}
	for _, s := range t.replies {
		m := &j.conv.Messages[s-1]
		if parley.Seq(f.num(5)) != s || f.user() != m.From || int64(f.num(8)) != m.At || f.flag() != m.threadOnly || f.short {
			j.flaw("the row of thread %d does not match reply %d", root, s)
			return
		}
	}
	if len(f.b) > 0 {
		j.flaw("the row of thread %d has more than its %d replies", root, len(t.replies))
	}
}

// unreadEntries counts the replies of each entry again, and copies them into the model.
func (j *judge) unreadEntries() {
	conv, claimed := j.conv, make(map[parley.UserID][]parley.UnreadThread)
	for _, e := range conv.claims.unread {
		who, t := conv.member(e.user), conv.threads[e.Root]
		if who == nil || who.Blocked || t == nil || !t.follows[e.user] || e.First < who.Belongs[len(who.Belongs)-1].From {
			j.flaw("%v has thread %d unread from %d, but does not follow it as a member", e.user, e.Root, e.First)
			continue
		}
		if e.Count >= mentionOfEveryone {
			j.mentionEntry(who, e)
			continue
		}
		claimed[e.user] = append(claimed[e.user], e.UnreadThread)
		for _, s := range t.replies {
			if m := &conv.Messages[s-1]; s >= e.First && m.threadOnly && m.From != e.user {
				put(&who.unreadReplies, e.Root, append(who.unreadReplies[e.Root], s))
			}
		}
	}
	for u, list := range claimed {
		j.same(fmt.Sprintf("unread threads of %v", u), fmt.Sprint(list), fmt.Sprint(conv.Members[u].unreadThreads()))
	}
}

// takeThreadMarks drops the mentions that a member's row lacks if a mark of their thread, which is not stored, can explain it.
// So can rules version 7, which has entries for those in thread-only replies.
func (conv *Conversation) takeThreadMarks(u parley.UserID, who *Member) {
	conv.mentions[u] = slices.DeleteFunc(conv.mentions[u], func(s parley.Seq) bool {
		root := conv.Messages[s-1].root
		return root != 0 && !slices.Contains(who.claims.mentions, s) && (conv.hasShares || !slices.Contains(who.unreadReplies[root], s))
	})
}

// rootAuthor returns the author of a message that can be a root, and otherwise zeros.
func (conv *Conversation) rootAuthor(s parley.Seq) parley.UserID {
	if m := &conv.Messages[s-1]; m.Kind.BySender() && m.root == 0 {
		return m.From
	}
	return parley.UserID{}
}

// checkRoot checks the author that the proposer has looked up. Apply rejects zeros.
func (f *folder) checkRoot(c *Command, id parley.ConversationID, root parley.Seq, author parley.UserID) {
	if author.IsZero() {
		return
	}
	if conv := f.report.Model.of(c, id); conv != nil && root > conv.floor() && root <= conv.last() && author != conv.rootAuthor(root) {
		f.report.flaw("%v: command %d gives root %d the author %v, expected %v", id, c.Index, root, author, conv.rootAuthor(root))
	}
}

// checkThreadOf checks the thread that a delete or an expire names for a message that is still there.
func (f *folder) checkThreadOf(lsn wal.LSN, c *Command, id parley.ConversationID, s, root parley.Seq) {
	conv := f.report.Model.of(c, id)
	if conv != nil && s > conv.floor() && s <= conv.last() && !conv.IsGone(s) && conv.Messages[s-1].root != root {
		f.report.flaw("log record %d: removes message %v/%d from thread %d, but it is in thread %d", lsn, id, s, root, conv.Messages[s-1].root)
	}
}
