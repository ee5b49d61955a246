package chat

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Entry is a conversation as a list shows it, with the newest message that the user can
// see, if there is one.
type Entry struct {
	State
	Preview parley.Message // Seq is 0 where there is none
}

// ListPage is a page of the user's list: the pinned ones, on the first page, then the others
// by their newest messages.
type ListPage struct {
	Pinned  []Entry
	Entries []Entry
	Cursor  []byte // of the next page; nil behind the last
}

// ListMax bounds the conversations of a page, without the pinned ones, of which there are as
// many: who has pinned more finds the others in their turn.
const ListMax = 100

// ListUsual is how many conversations a page has for who does not say: more than a screen
// shows.
const ListUsual = 50

// A list's cursor is the time of the newest message (8) and the id of the last conversation
// that was shown.
const listCursorSize = 8 + 16

// List shows a page of the user's conversations, newest messages first: those that he has
// archived, or all others. Conversations whose messages are older than the page's are not
// looked at. What comes on the list behind the first page may not be on the others.
func (s *Service) List(ctx context.Context, by parley.Identity, from []byte, limit int, archived bool) (page ListPage, err error) {
	limit = min(max(limit, 1), ListMax)
	after := place{at: math.MaxInt64}
	if len(from) > 0 {
		if len(from) != listCursorSize {
			return page, fmt.Errorf("%w: invalid cursor (%d bytes)", parley.BadRequest, len(from))
		}
		d := rules.Decoder{Rest: from}
		after = place{int64(d.U64()), d.Conversation()}
	}
	kept := byte(one(archived)) // what distinguishes the two lists of a user
	var pinned []place
	l := s.listings.take(by.User, append(from[:len(from):len(from)], kept))
	if l == nil {
		if l, pinned, err = s.newest(ctx, by, after, archived); err != nil {
			return page, err
		}
	}
	shown, more, err := l.page(limit, func(some []due, places []place) error {
		return s.lookAt(ctx, by, some, func(i int, m rules.Member) { places[i], _ = listedAt(some[i].Conversation, m, archived) })
	})
	if err != nil {
		return page, err
	}
	if more {
		page.Cursor = append(rules.AppendU64(nil, uint64(l.before.at)), l.before.conversation[:]...)
		s.listings.keep(by.User, append(page.Cursor[:listCursorSize:listCursorSize], kept), l)
	}
	if len(from) == 0 {
		page.Pinned, err = s.entries(ctx, by, pinned)
	}
	if err == nil {
		page.Entries, err = s.entries(ctx, by, shown)
	}
	return page, err
}

// newest is a listing of what stands behind a place, by the newest messages. Pinned ones
// are apart, the newest ListMax of them.
func (s *Service) newest(ctx context.Context, by parley.Identity, after place, archived bool) (*listing, []place, error) {
	l := newListing(after)
	var pins []due
	all, err := s.engine.Conversations(ctx, by.User)
	l.dues.all = make([]due, 0, len(all))
	for i := range all {
		switch d := dueOf(all[i]); {
		case d.Left || archived != (d.Note&rules.NoteArchived != 0):
		case d.Note&rules.NotePinned != 0:
			pins = append(pins, d)
		default:
			l.dues.all = append(l.dues.all, d)
		}
	}
	l.dues.order()
	if err != nil || len(pins) == 0 {
		return l, nil, err
	}
	places, pinned := make([]place, len(pins)), make([]bool, len(pins))
	err = s.lookAt(ctx, by, pins, func(i int, m rules.Member) { places[i], pinned[i] = listedAt(pins[i].Conversation, m, archived) })
	var top []place
	for i, p := range places {
		if pinned[i] {
			top = append(top, p)
		} else {
			l.put(p)
		}
	}
	slices.SortFunc(top, func(a, b place) int { return b.compare(&a) })
	for _, p := range top[min(len(top), ListMax):] {
		l.put(p)
	}
	return l, top[:min(len(top), ListMax)], err
}

// listedAt is where a conversation stands on a user's list, if it does.
func listedAt(c parley.ConversationID, m rules.Member, archived bool) (p place, pinned bool) {
	if m.Role() == 0 || m.Flag(rules.FlagArchived) != archived {
		return place{}, false
	}
	at := m.Row.Active()
	if m.Flag(rules.FlagBlocks) {
		at = m.Row.Created()
	}
	return place{at, c}, m.Flag(rules.FlagPinned)
}

// entries are conversations as a list shows them.
func (s *Service) entries(ctx context.Context, by parley.Identity, shown []place) ([]Entry, error) {
	states, err := s.states(ctx, by, shown)
	if err != nil {
		return nil, err
	}
	list := make([]Entry, 0, len(states))
	for i := range states {
		if !states[i].Left { // just now
			list = append(list, Entry{State: states[i]})
		}
	}
	return list, s.complete(ctx, by, list)
}

// completing is how many conversations are completed side by side: enough to keep a disk busy.
const completing = 16

// complete finds previews and settles counts.
func (s *Service) complete(ctx context.Context, by parley.Identity, list []Entry) error {
	var next atomic.Int64
	var previews previewBudget
	errs := make([]error, completing)
	var work sync.WaitGroup
	for w := range min(completing, len(list)) {
		work.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(list)) && errs[w] == nil; i = next.Add(1) - 1 {
				e := &list[i]
				if errs[w] = s.settle(ctx, by, &e.State); errs[w] == nil {
					e.Preview, errs[w] = s.preview(ctx, by, e.Conversation, e.Last)
					e.Preview.Card, e.Preview.Annotations, e.Preview.Summary = "", nil, nil
					previews.fit(&e.Preview)
				}
				s.veilState(by, &e.State)
			}
		})
	}
	work.Wait()
	return cmp.Or(errs...)
}

// previewLooks is how many messages are looked through for one that the reader can see, a few
// at first.
var previewLooks = []parley.Seq{1, 16, PageMax}

// preview is the newest message that the reader can see, among the last few.
func (s *Service) preview(ctx context.Context, by parley.Identity, c parley.ConversationID, last parley.Seq) (parley.Message, error) {
	for _, n := range previewLooks {
		if last == 0 {
			break
		}
		page, err := s.History(ctx, by, c, parley.SeqRange{From: last - min(last, n) + 1, To: last}, true)
		if err != nil {
			return parley.Message{}, err
		}
		for _, item := range slices.Backward(page.Items) {
			if item.Withheld == 0 {
				return item.Message, nil
			}
		}
		last = page.Range.From - min(page.Range.From, 1)
	}
	return parley.Message{}, nil
}

// Badge is what waits for a user in all of his conversations together, those without that he
// has muted or archived; mentions count in any.
type Badge struct {
	Unread        uint64
	Conversations int // with unread messages, or marked as unread
	Mentions      int
	Threads       int    // with unread replies; Unread and Conversations do not count those
	Replies       uint64 // that are unread in those threads
	UnreadBlocked uint64 // those of Unread whose authors the user has blocked
}

// Total counts the waiting messages in timelines and threads. It is the number for an app's icon.
func (b Badge) Total() uint64 { return b.Unread - b.UnreadBlocked + b.Replies }

// Waits is what waits for a user in one conversation.
type Waits struct {
	Conversation parley.ConversationID
	Adds         Badge     // to that of all
	Until        time.Time // when its mute ends, and it may add more; zero if it is not muted

	counts  parley.Counts
	recount parley.SeqRange // see member.recount
	muted   bool
	marked  bool
	threads int
	replies uint64
	blocked uint64
}

// Badge sums up what waits for the user in all of his conversations.
func (s *Service) Badge(ctx context.Context, by parley.Identity) (b Badge, err error) {
	all, err := s.Waiting(ctx, by)
	for i := range all {
		b.Add(all[i].Adds)
	}
	return b, err
}

// Add adds what another badge has.
func (b *Badge) Add(o Badge) {
	b.Unread += o.Unread
	b.Conversations += o.Conversations
	b.Mentions += o.Mentions
	b.Threads += o.Threads
	b.Replies += o.Replies
	b.UnreadBlocked += o.UnreadBlocked
}

// Sub takes away what was added.
func (b *Badge) Sub(o Badge) {
	b.Unread -= o.Unread
	b.Conversations -= o.Conversations
	b.Mentions -= o.Mentions
	b.Threads -= o.Threads
	b.Replies -= o.Replies
	b.UnreadBlocked -= o.UnreadBlocked
}

// WaitingIn tells what waits for the user in some conversations. Those to which he does not
// belong are left out.
func (s *Service) WaitingIn(ctx context.Context, by parley.Identity, ids []parley.ConversationID) ([]Waits, error) {
	now, all := s.now(), make([]Waits, len(ids))
	var states []*State // of the groups and channels of a user who has blocked someone
	if len(ids) > 0 && len(s.blocksOf(ctx, by.User)) > 0 {
		states = make([]*State, len(ids))
	}
	err := s.lookAll(ctx, by, len(ids), func(i int) parley.ConversationID { return ids[i] }, func(i int, m rules.Member, last parley.Seq) {
		if m.Role() != 0 {
			all[i] = waitsOf(ids[i], m, now)
			if states != nil && !ids[i].IsDirect() {
				states[i] = new(s.stateOf(ids[i], m, last))
			}
		}
	})
	for i := range all {
		if w := &all[i]; err == nil {
			err = s.recount(ctx, by, w.Conversation, w.recount, &w.counts)
			if err == nil && states != nil && states[i] != nil {
				err = s.waitsAfterBlocks(ctx, by, w, states[i])
			}
			w.sum()
		}
	}
	return slices.DeleteFunc(all, func(w Waits) bool { return w.Conversation.IsZero() }), err
}

func waitsOf(c parley.ConversationID, m rules.Member, now time.Time) Waits {
	threads := m.UnreadThreads()
	w := Waits{
		Conversation: c, Adds: Badge{Mentions: m.UnreadMentions()}, counts: m.Counts(),
		recount: m.Recount(), muted: m.Flag(rules.FlagArchived), marked: m.Flag(rules.FlagUnread),
		threads: len(threads), replies: rules.UnreadReplies(threads),
	}
	if until := m.Muted(); until > now.UnixMicro() {
		w.Until, w.muted = rules.TimeOf(until), true
	}
	return w
}

// recount completes the counts of one who follows a channel; see member.recount.
func (s *Service) recount(ctx context.Context, by parley.Identity, c parley.ConversationID, where parley.SeqRange, counts *parley.Counts) error {
	if where.From == 0 {
		return nil
	}
	gone, err := s.deletedIn(ctx, s.engine.Partition(by.Tenant, c), c, where, by.User)
	counts.Gone = uint64(gone)
	return err
}

// sum sets what it adds, by its counts.
func (w *Waits) sum() {
	if w.muted {
		return
	}
	w.Adds.Unread, w.Adds.UnreadBlocked = w.counts.Unread(), w.blocked
	w.Adds.Threads, w.Adds.Replies = w.threads, w.replies
	if w.marked || w.Adds.Unread > 0 {
		w.Adds.Conversations = 1
	}
}
