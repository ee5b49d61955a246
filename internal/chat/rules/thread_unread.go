package rules

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"sort"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// From its first reply on, a conversation's row has fieldThreads: a count (2) of unread entries. They
// follow the members' parts, ordered by user and root:
//
//	user (16)  root (5)  first (5)  newest (5)  count (2)
//
// An entry counts exactly the thread-only replies of other users that the thread's row has from first on.
//
// From Version7 on, a member's entries are followed by one for each of those replies that mentions them, the
// oldest first. Its first and newest are the reply, and its count is countEveryone or countNamed.
const (
	unreadEntrySize = 16 + 5 + 5 + 5 + 2

	countEveryone = 0x8000
	countNamed    = 0x8001

	// UnreadEntriesMax limits the unread threads of all members of a conversation, and separately the mentions
	// in them. It is part of the rules.
	UnreadEntriesMax = 1 << 14
)

// HasThreads reports whether the conversation ever had a reply in a thread.
func (c Conversation) HasThreads() bool { return c.extended() && c.fields().has(fieldThreads) }

func (c Conversation) unreadCount() int {
	if b := c.fields().get(fieldThreads); b != nil {
		return int(binary.LittleEndian.Uint16(b))
	}
	return 0
}

func (c Conversation) unreadEntries() []byte { return c[len(c)-c.unreadCount()*unreadEntrySize:] }

func readUnreadEntry(b []byte) parley.UnreadThread {
	return parley.UnreadThread{
		Root: parley.Seq(u40(b[16:])), First: parley.Seq(u40(b[21:])), Newest: parley.Seq(u40(b[26:])),
		Count: int(binary.LittleEndian.Uint16(b[31:])),
	}
}

func appendUnreadEntry(b []byte, u parley.UserID, e parley.UnreadThread) []byte {
	b = append40(append40(append40(append(b, u[:]...), uint64(e.Root)), uint64(e.First)), uint64(e.Newest))
	return AppendU16(b, uint16(e.Count))
}

func (c Conversation) hasValidUnreadEntries() bool {
	var user []byte
	var before parley.Seq
	for b := c.unreadEntries(); len(b) > 0; b = b[unreadEntrySize:] {
		e := readUnreadEntry(b)
		key := e.Root
		if e.Count >= countEveryone {
			key = CountMax + e.First
		}
		ordered := cmp.Or(bytes.Compare(user, b[:16]), cmp.Compare(before, key)) < 0
		if _, _, known := c.Find(parley.UserID(b)); !known || !ordered || e.Count == 0 || e.First <= e.Root || e.Newest < e.First {
			return false
		}
		user, before = b[:16], key
	}
	return true
}

// ownEntries returns the member's part of the unread entries.
func (m Member) ownEntries() []byte {
	all := m.Row.unreadEntries()
	if len(all) == 0 {
		return nil
	}
	u := m.User()
	from := unreadEntrySize * sort.Search(len(all)/unreadEntrySize, func(i int) bool {
		return bytes.Compare(all[i*unreadEntrySize:][:16], u[:]) >= 0
	})
	to := from
	for to < len(all) && parley.UserID(all[to:]) == u {
		to += unreadEntrySize
	}
	return all[from:to]
}

// ThreadMention is an unread thread-only reply that mentions a member.
type ThreadMention struct {
	Root, Seq parley.Seq
	Named     bool // and not only as one of everyone
}

// memberUnread is what one member's entries say.
type memberUnread struct {
	threads  unreadThreads
	mentions []ThreadMention // the oldest first
}

// load reads a member's entries, and reuses the memory of the lists.
func (own *memberUnread) load(m Member) {
	own.threads, own.mentions = own.threads[:0], own.mentions[:0]
	for b := m.ownEntries(); len(b) > 0; b = b[unreadEntrySize:] {
		if e := readUnreadEntry(b); e.Count < countEveryone {
			own.threads = append(own.threads, e)
		} else if i, ok := own.threads.find(e.Root); ok {
			own.threads[i].Mentions++
			own.mentions = append(own.mentions, ThreadMention{e.Root, e.First, e.Count == countNamed})
		}
	}
}

func (own *memberUnread) appendTo(b []byte, u parley.UserID) []byte {
	for _, e := range own.threads {
		if e.Count > 0 {
			b = appendUnreadEntry(b, u, e)
		}
	}
	for _, x := range own.mentions {
		b = appendUnreadEntry(b, u, parley.UnreadThread{Root: x.Root, First: x.Seq, Newest: x.Seq, Count: countEveryone + int(one(x.Named))})
	}
	return b
}

func (m Member) unread() (own memberUnread) {
	own.load(m)
	return own
}

// UnreadThreads returns the member's unread threads, in the order of their roots.
func (m Member) UnreadThreads() []parley.UnreadThread { return m.unread().threads }

// ThreadMentions returns the mentions that Mentions does not count, the oldest first.
func (m Member) ThreadMentions() []ThreadMention { return m.unread().mentions }

// UnreadMentions counts the member's mentions in the timeline and in threads, up to MentionsMax.
func (m Member) UnreadMentions() int { return min(m.Mentions()+len(m.ThreadMentions()), MentionsMax) }

// UnreadThreadsUpTo reports whether a mark with parley.ReadAll would remove an entry.
func (m Member) UnreadThreadsUpTo(read parley.Seq) bool {
	for b := m.ownEntries(); len(b) > 0; b = b[unreadEntrySize:] {
		if readUnreadEntry(b).Newest <= read {
			return true
		}
	}
	return false
}

// unreadThreads are one member's entries, in the order of their roots.
type unreadThreads []parley.UnreadThread

func (list unreadThreads) find(root parley.Seq) (int, bool) {
	return slices.BinarySearchFunc(list, root, func(e parley.UnreadThread, root parley.Seq) int { return cmp.Compare(e.Root, root) })
}

func (r ThreadReply) countsFor(u parley.UserID) bool { return r.Only && r.Author != u }

// without takes a thread's replies in a range out of a user's entry, whose count may become 0.
func (t Thread) without(e parley.UnreadThread, u parley.UserID, r parley.SeqRange) parley.UnreadThread {
	from, to := t.Search(max(r.From, e.First)), t.Search(r.To+1)
	for i := from; i < to; i++ {
		e.Count -= int(one(t.Reply(i).countsFor(u)))
	}
	for i := to; e.Count > 0 && r.Contains(e.First) && i < t.Len(); i++ {
		if reply := t.Reply(i); reply.countsFor(u) {
			e.First = reply.Seq
		}
	}
	for i := from - 1; e.Count > 0 && r.Contains(e.Newest) && i >= 0; i-- {
		if reply := t.Reply(i); reply.countsFor(u) {
			e.Newest = reply.Seq
		}
	}
	return e
}

// editUnread passes each member's entries through edit, and drops those whose count is 0. It returns the
// members whose entries have changed. The row may move.
func editUnread(tx *engine.Tx, at *engine.Conversation, edit func(Member, *memberUnread)) (changed []parley.UserID) {
	row := Conversation(at.Row())
	entries := make([]byte, 0, len(row.unreadEntries()))
	var own memberUnread
	for i := range row.Members() {
		who, start := row.Place(i), len(entries)
		own.load(who)
		edit(who, &own)
		entries = own.appendTo(entries, who.User())
		if !bytes.Equal(entries[start:], who.ownEntries()) {
			changed = append(changed, who.User())
		}
	}
	if len(changed) > 0 {
		start := len(row) - len(row.unreadEntries())
		row = tx.Resize(at, start+len(entries))
		copy(row[start:], entries)
		binary.LittleEndian.PutUint16(row.fields().get(fieldThreads), uint16(len(entries)/unreadEntrySize))
	}
	return changed
}

// clearThreads removes the member's entries whose newest reply is at or below a sequence, and returns their place.
func (m Member) clearThreads(tx *engine.Tx, at *engine.Conversation, upTo parley.Seq) Member {
	if !m.UnreadThreadsUpTo(upTo) {
		return m
	}
	editUnread(tx, at, func(who Member, own *memberUnread) {
		if who.At == m.At {
			own.threads = slices.DeleteFunc(own.threads, func(e parley.UnreadThread) bool { return e.Newest <= upTo })
			own.mentions = slices.DeleteFunc(own.mentions, func(x ThreadMention) bool { return x.Seq <= upTo })
		}
	})
	return m.in(tx.Alter(at))
}

// uncountReplies takes a thread's replies in a range out of the entries of one user, or with zero of all
// members. It reports whether an entry has changed.
func uncountReplies(tx *engine.Tx, at *engine.Conversation, u parley.UserID, root parley.Seq, r parley.SeqRange) bool {
	t := threadIn(tx, at.ID(), root)
	changed := editUnread(tx, at, func(who Member, own *memberUnread) {
		if i, ok := own.threads.find(root); ok && (u.IsZero() || who.User() == u) {
			own.threads[i] = t.without(own.threads[i], who.User(), r)
			own.mentions = slices.DeleteFunc(own.mentions, func(x ThreadMention) bool { return x.Root == root && r.Contains(x.Seq) })
		}
	})
	return len(changed) > 0
}
