package chat

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// place is where a conversation stands in a listing: by when it changed, or by its newest
// message.
type place struct {
	at           int64 // microseconds since 1970
	conversation parley.ConversationID
}

func (p *place) compare(o *place) int {
	if c := cmp.Compare(p.at, o.at); c != 0 {
		return c
	}
	return bytes.Compare(p.conversation[:], o.conversation[:])
}

// due is a line of a user's list whose conversation may have to be asked when it changed:
// before until.
type due struct {
	engine.Listed
	until int64 // microseconds since 1970
}

func dueOf(l engine.Listed) due {
	if !l.Left && l.Note&rules.NoteAsks != 0 {
		return due{l, math.MaxInt64}
	}
	return due{l, int64(l.Hour)*rules.HourMicros + rules.HourMicros}
}

func (d *due) from() int64 { return int64(d.Hour) * rules.HourMicros }

// listing is a user's list on its way to a device, the newest first. Lines tell the hour, so
// of the conversations that did not change in the hours of a page none is looked at. What
// was looked at for one page is there for the next: all pages together look at each once.
type listing struct {
	dues   turns[due]   // that were not looked at
	found  turns[place] // that were, and were not told
	before place        // what stands there or above was told, or moved up since
}

func newListing(before place) *listing {
	return &listing{
		dues:  turns[due]{compare: func(a, b *due) int { return cmp.Compare(a.until, b.until) }},
		found: turns[place]{compare: (*place).compare}, before: before,
	}
}

func (l *listing) size() int { return len(l.dues.all) + len(l.found.all) }

// page takes the next conversations, and says whether there are more. look puts into places
// where some of them stand; one that it leaves empty is not in this listing.
func (l *listing) page(limit int, look func(some []due, places []place) error) (page []place, more bool, err error) {
	for len(page) <= limit {
		found, due := l.found.first(), l.dues.first()
		switch {
		case found != nil && (due == nil || found.at >= due.until):
			page = append(page, l.found.take())
		case due == nil:
			slices.SortFunc(page, func(a, b place) int { return b.compare(&a) })
			return page, false, nil
		default:
			if err := l.look(max(limit+1-len(page)-len(l.found.all), 1), look); err != nil {
				return nil, false, err
			}
		}
	}
	// What was found late may stand above what was found first.
	slices.SortFunc(page, func(a, b place) int { return b.compare(&a) })
	l.found.add(page[limit])
	l.before = page[limit-1]
	return page[:limit], true, nil
}

// look looks at the next conversations that are due: at least so many, if there are, and
// those of the same hour, for they may stand between them.
func (l *listing) look(least int, look func(some []due, places []place) error) error {
	var some []due
	for next := l.dues.first(); next != nil; next = l.dues.first() {
		if n := len(some); n >= least && (n >= loadsTogether || next.until != some[n-1].until) {
			break
		}
		some = append(some, l.dues.take())
	}
	places := make([]place, len(some))
	if err := look(some, places); err != nil {
		return err
	}
	for i := range places {
		l.put(places[i])
	}
	return nil
}

// put puts in a conversation that was looked at, if it is there and was not told.
func (l *listing) put(p place) {
	if !p.conversation.IsZero() && p.compare(&l.before) < 0 {
		l.found.add(p)
	}
}

// listings are those of which the next page may be asked for, the oldest first. They save
// work and nothing else: who asks for a page again, or late, has the listing made anew
// from his cursor.
type listings struct {
	mu    sync.Mutex // guards below
	all   []pending
	lines int
}

type pending struct {
	user   parley.UserID
	cursor string // of the next page
	*listing
}

// What is kept: a line takes 32 bytes. Listings of few lines are made anew as fast.
const (
	listingsMax      = 256
	listingsLinesMax = 1 << 20
	listingLinesMin  = 4 * SyncMax
)

func (x *listings) keep(u parley.UserID, cursor []byte, l *listing) {
	if l.size() < listingLinesMin {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.all = append(x.all, pending{u, string(cursor), l})
	x.lines += l.size()
	for len(x.all) > listingsMax || x.lines > listingsLinesMax {
		x.drop(0)
	}
}

// take gives up a listing to whoever asks for its next page; nil where there is none.
func (x *listings) take(u parley.UserID, cursor []byte) *listing {
	x.mu.Lock()
	defer x.mu.Unlock()
	i := slices.IndexFunc(x.all, func(p pending) bool { return p.user == u && p.cursor == string(cursor) })
	if i < 0 {
		return nil
	}
	l := x.all[i].listing
	x.drop(i)
	return l
}

func (x *listings) drop(i int) {
	x.lines -= x.all[i].size()
	x.all = slices.Delete(x.all, i, i+1)
}

// lookAt shows a user's places in conversations that are due.
func (s *Service) lookAt(ctx context.Context, by parley.Identity, some []due, f func(i int, m rules.Member)) error {
	return s.lookAll(ctx, by, len(some), func(i int) parley.ConversationID { return some[i].Conversation }, func(i int, m rules.Member, _ parley.Seq) { f(i, m) })
}
