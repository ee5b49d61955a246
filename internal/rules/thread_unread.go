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
const (
	unreadEntrySize = 16 + 5 + 5 + 5 + 2

	// UnreadEntriesMax limits the unread entries of all members of a conversation. It is part of the rules.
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
	var root parley.Seq
	for b := c.unreadEntries(); len(b) > 0; b = b[unreadEntrySize:] {
		e := readUnreadEntry(b)
		ordered := cmp.Or(bytes.Compare(user, b[:16]), cmp.Compare(root, e.Root)) < 0
		if _, _, known := c.Find(parley.UserID(b)); !known || !ordered || e.Count == 0 || e.First <= e.Root || e.Newest < e.First {
			return false
		}
		user, root = b[:16], e.Root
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

// UnreadThreads returns the member's unread entries, in the order of their roots.
func (m Member) UnreadThreads() []parley.UnreadThread { return m.appendUnreadThreads(nil) }

func (m Member) appendUnreadThreads(list unreadThreads) unreadThreads {
	for b := m.ownEntries(); len(b) > 0; b = b[unreadEntrySize:] {
		list = append(list, readUnreadEntry(b))
	}
	return list
}

// UnreadThreadsUpTo reports whether a mark with parley.ReadAll would remove an entry.
func (m Member) UnreadThreadsUpTo(read parley.Seq) bool {
	return slices.ContainsFunc(m.UnreadThreads(), func(e parley.UnreadThread) bool { return e.Newest <= read })
}

// UnreadReply reports whether the member has not read another user's thread-only reply, if that still exists.
func (m Member) UnreadReply(root, seq parley.Seq) bool {
	return slices.ContainsFunc(m.UnreadThreads(), func(e parley.UnreadThread) bool { return e.Root == root && e.First <= seq })
}

// unreadThreads are one member's entries, in the order of their roots.
type unreadThreads []parley.UnreadThread

func (list unreadThreads) find(root parley.Seq) (int, bool) {
	return slices.BinarySearchFunc(list, root, func(e parley.UnreadThread, root parley.Seq) int { return cmp.Compare(e.Root, root) })
}

// with adds an entry. If the list is full, it replaces the one whose newest reply is the oldest.
func (list unreadThreads) with(e parley.UnreadThread) unreadThreads {
	if len(list) >= parley.UnreadThreadsMax {
		oldest := slices.MinFunc(list, func(a, b parley.UnreadThread) int { return cmp.Compare(a.Newest, b.Newest) })
		list = slices.DeleteFunc(list, func(e parley.UnreadThread) bool { return e == oldest })
	}
	i, _ := list.find(e.Root)
	return slices.Insert(list, i, e)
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
func editUnread(tx *engine.Tx, at *engine.Conversation, edit func(Member, unreadThreads) unreadThreads) (changed []parley.UserID) {
	row := Conversation(at.Row())
	entries := make([]byte, 0, len(row.unreadEntries()))
	var list unreadThreads
	for i := range row.Members() {
		who, start := row.Place(i), len(entries)
		list = edit(who, who.appendUnreadThreads(list[:0]))
		for _, e := range list {
			if e.Count > 0 {
				entries = appendUnreadEntry(entries, who.User(), e)
			}
		}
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
	editUnread(tx, at, func(who Member, list unreadThreads) unreadThreads {
		return slices.DeleteFunc(list, func(e parley.UnreadThread) bool { return who.At == m.At && e.Newest <= upTo })
	})
	return m.in(tx.Alter(at))
}

// uncountReplies takes a thread's replies in a range out of the entries of one user, or with zero of all
// members. It reports whether an entry has changed.
func uncountReplies(tx *engine.Tx, at *engine.Conversation, u parley.UserID, root parley.Seq, r parley.SeqRange) bool {
	t := threadIn(tx, at.ID(), root)
	changed := editUnread(tx, at, func(who Member, list unreadThreads) unreadThreads {
		if i, ok := list.find(root); ok && (u.IsZero() || who.User() == u) {
			list[i] = t.without(list[i], who.User(), r)
		}
		return list
	})
	return len(changed) > 0
}
