package engine

import (
	"bytes"
	"context"
	"math"
	"slices"
	"sync"

	"github.com/parleychat/parley"
)

// Listed is a line of a user's list: a conversation and the hour (since 1970)
// in which it last showed him something new, or in which it left the list.
type Listed struct {
	Conversation parley.ConversationID
	Hour         uint32
	Left         bool
	Note         uint8 // what Tx.Touch noted last
}

// Conversations lists the conversations of a user, in the order of their ids. It reads
// the catalogue, and so may wait for a disk. Whatever was applied before the call is
// in it. The list may be another caller's too: it must not be changed.
func (e *Engine) Conversations(ctx context.Context, u parley.UserID) ([]Listed, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := e.hold(); err != nil {
		return nil, err
	}
	defer e.readers.RUnlock()
	l, err := e.lines(u, math.MaxInt)
	return l.lines, err
}

// list is a user's, or a part of it.
type list struct {
	user  parley.UserID
	heads []*head  // that are not flushed
	lines []Listed // in the order of their ids
	whole bool
}

// lines is a user's list: what the catalogue has, and over it what the heads have
// that are not flushed. It has no more lines than most. Nobody may change them.
func (e *Engine) lines(u parley.UserID, most int) (l list, err error) {
	l.user, l.whole = u, true
	l.heads = *e.heads.Load() // before the catalogue is read: what is flushed meanwhile is in both
	kept, flushes := e.lists.of(u)
	if l.lines = kept; kept == nil {
		l.lines, l.whole, err = e.readList(u, most)
		if err == nil && l.whole {
			e.lists.keep(u, l.lines, flushes)
		}
	}
	var newer []Listed
	for _, h := range l.heads {
		newer = append(newer, h.listOf(u)...)
	}
	if l.lines = overlay(l.lines, newer); len(l.lines) > most {
		l.lines, l.whole = l.lines[:most], false
	}
	return l, err
}

// listOf are the lines of a user's list that changed in a head, oldest first.
func (h *head) listOf(u parley.UserID) (lines []Listed) {
	h.touchesOf(u, func(c parley.ConversationID, s stamp) { lines = append(lines, s.listed(c)) })
	return lines
}

// listsRead is memory for lists that are being read: how long one is shows at its end, and a
// slice that grows is copied several times.
var listsRead = sync.Pool{New: func() any { return new([]Listed) }}

// readList reads a user's list in the catalogue, up to so many lines. whole says that there
// are no more.
func (e *Engine) readList(u parley.UserID, most int) (lines []Listed, whole bool, err error) {
	read := listsRead.Get().(*[]Listed)
	defer listsRead.Put(read)
	*read, whole = (*read)[:0], true
	err = e.catalogue.listed(u, func(c parley.ConversationID, s stamp) bool {
		if whole = len(*read) < most; whole {
			*read = append(*read, s.listed(c))
		}
		return whole
	})
	return slices.Clone(*read), whole, err
}

func (s stamp) listed(c parley.ConversationID) Listed {
	return Listed{Conversation: c, Hour: s.hour, Left: s.left, Note: s.note}
}

func (l *Listed) compare(o *Listed) int { return bytes.Compare(l.Conversation[:], o.Conversation[:]) }

// overlay puts newer lines, the oldest of them first, over a list in the order of ids.
func overlay(lines, newer []Listed) []Listed {
	if len(newer) == 0 {
		return lines
	}
	slices.SortStableFunc(newer, func(a, b Listed) int { return a.compare(&b) })
	merged := make([]Listed, 0, len(lines)+len(newer))
	for i := range newer {
		if i+1 < len(newer) && newer[i].compare(&newer[i+1]) == 0 {
			continue // it changed again
		}
		n, has := slices.BinarySearchFunc(lines, newer[i], func(a, b Listed) int { return a.compare(&b) })
		merged = append(append(merged, lines[:n]...), newer[i])
		if has {
			n++
		}
		lines = lines[n:]
	}
	return append(merged, lines...)
}

// longLists keeps long lists that were read lately, as the catalogue has them: to read ten
// thousand lines there takes a millisecond or more, and who has so many asks for them again.
type longLists struct {
	mu      sync.Mutex // guards below
	kept    map[parley.UserID][]Listed
	lines   int
	flushes uint64 // heads that were flushed
}

// A line takes 24 bytes.
const (
	longListMin  = 1000
	longListsMax = 1 << 20 // lines, of all
)

// of is a user's list, nil where it is not kept, and how many heads were flushed.
func (x *longLists) of(u parley.UserID) ([]Listed, uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.kept[u], x.flushes
}

// keep keeps a list that was read since so many heads were flushed, unless another was
// meanwhile. Where there is no room, others go.
func (x *longLists) keep(u parley.UserID, lines []Listed, flushes uint64) {
	if len(lines) < longListMin || len(lines) > longListsMax {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.flushes != flushes {
		return
	}
	x.put(u, lines)
	for other := range x.kept {
		if x.lines <= longListsMax {
			break
		}
		if other != u {
			x.put(other, nil)
		}
	}
}

func (x *longLists) put(u parley.UserID, lines []Listed) {
	if x.kept == nil {
		x.kept = make(map[parley.UserID][]Listed)
	}
	x.lines += len(lines) - len(x.kept[u])
	if x.kept[u] = lines; lines == nil {
		delete(x.kept, u)
	}
}

// clear drops all lists, also those that are being read.
func (x *longLists) clear() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.kept, x.lines, x.flushes = nil, 0, x.flushes+1
}

// flushed puts over the lists what changed in a head that the catalogue has now. Whoever
// reads finds it there, or yet in the head.
func (x *longLists) flushed(h *head) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.flushes++
	for u, lines := range x.kept {
		x.put(u, overlay(lines, h.listOf(u)))
	}
}

// has reports whether a conversation is on the list, also where that is not whole.
func (l *list) has(c *catalogue, id parley.ConversationID) (bool, error) {
	at, ok := slices.BinarySearchFunc(l.lines, id, func(a Listed, id parley.ConversationID) int { return bytes.Compare(a.Conversation[:], id[:]) })
	if ok || l.whole {
		return ok && !l.lines[at].Left, nil
	}
	pair := touch{l.user, id}
	for _, h := range slices.Backward(l.heads) {
		if s, ok := h.touchOf(pair); ok {
			return !s.left, nil
		}
	}
	s, ok, err := c.line(pair)
	return ok && !s.left, err
}

// Common lists the conversations that stand on the lists of both users, in no
// order. It looks through no more than so many lines of the shorter list, and reads
// no more of the other, but for those. It may wait for a disk, like Conversations.
func (e *Engine) Common(ctx context.Context, a, b parley.UserID, lines int) ([]parley.ConversationID, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := e.hold(); err != nil {
		return nil, err
	}
	defer e.readers.RUnlock()
	short, err := e.lines(a, lines)
	if err != nil {
		return nil, err
	}
	long, err := e.lines(b, lines)
	if err != nil {
		return nil, err
	}
	if long.whole && (!short.whole || len(long.lines) < len(short.lines)) {
		short, long = long, short
	}
	var common []parley.ConversationID
	for i := range short.lines {
		l := &short.lines[i]
		if l.Left {
			continue
		}
		if both, err := long.has(e.catalogue, l.Conversation); err != nil {
			return nil, err
		} else if both {
			common = append(common, l.Conversation)
		}
	}
	return common, nil
}
