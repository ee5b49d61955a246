package merge

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
)

// SyncPage is a page of a sync, of one shard or of all. The caller adds the incarnation, which
// all shards share.
type SyncPage[T any] struct {
	States        []T
	Cursor        []byte
	More          bool
	Authoritative bool
	Unavailable   bool // a shard was silent in this listing; ask does not set it
}

// A finished shard is checked for changes in pages of checkStates, at most checkPages of them.
const (
	checkStates = 200
	checkPages  = 64
)

// Sync returns the next page of a sync. A shard whose error matches parley.Unavailable is silent:
// the listing goes on without it. Any other error fails the request. With one shard, Sync returns
// that shard's own page or error.
//
// Each page is sorted newest first. The last page of a listing has asked every needed shard, so
// it includes the changes made between pages.
func Sync[T any](ctx context.Context, s Shards, cursor []byte, limits Limits, summary func(T) Summary,
	ask func(ctx context.Context, r shard.Range, cursor []byte, limit int) (SyncPage[T], error),
) (page SyncPage[T], err error) {
	for {
		m := s.Map()
		if len(m) == 1 {
			page, err = ask(ctx, m[0], cursor, limits.States)
		} else {
			y := syncer[T]{shards: s, limits: limits, summary: summary, ask: ask}
			y.position, err = decode(cursor, m)
			if err == nil {
				page, err = y.page(ctx)
			}
		}
		if (err == nil && !page.Unavailable) || slices.Equal(m, s.Map()) {
			return page, err
		}
	}
}

// syncer builds one page. A shard's cursor is opaque, so its page is taken whole or not at all.
type syncer[T any] struct {
	position
	shards  Shards
	limits  Limits
	summary func(T) Summary
	ask     func(context.Context, shard.Range, []byte, int) (SyncPage[T], error)

	items []item[T]
	bytes int
	full  bool
}

func (y *syncer[T]) page(ctx context.Context) (page SyncPage[T], err error) {
	y.skipUnchanged(ctx)
	for err == nil {
		// Shards that are underway come first, so that few have a long cursor at a time.
		if open := append(y.needed(underway), y.needed(pending)...); len(open) > 0 {
			room := y.limits.States - len(y.items)
			page.More = y.full || room <= 0
			if page.More {
				break
			}
			open = open[:min(len(open), width, room)]
			err = y.read(ctx, open, room/len(open))
		} else if earlier := y.needed(finished); len(earlier) > 0 && !mutant.On(mutant.MergeSkipsFinished) {
			err = y.check(ctx, earlier)
		} else if !y.restart() {
			break
		}
	}
	if err != nil {
		return SyncPage[T]{}, err
	}
	page.Unavailable = y.partial && !mutant.On(mutant.MergeHidesSilent)
	if !page.More {
		page.Authoritative = y.end()
	}
	page.States, page.Cursor = y.states(), y.encode()
	return page, nil
}

// skipUnchanged finishes the shards that have nothing to list, at the start of a listing.
func (y *syncer[T]) skipUnchanged(ctx context.Context) {
	if y.shards.Unchanged == nil || slices.ContainsFunc(y.parts, func(v part) bool { return v.progress != pending }) {
		return
	}
	parts := slices.DeleteFunc(y.needed(pending), func(v *part) bool { return len(v.cursor) == 0 })
	if len(parts) == 0 {
		return
	}
	ranges, cursors := make([]shard.Range, len(parts)), make([][]byte, len(parts))
	for i, v := range parts {
		ranges[i], cursors[i] = v.Range, v.cursor
	}
	y.shards.Unchanged(ctx, ranges, cursors)
	for i, v := range parts {
		if cursors[i] != nil {
			y.advance(v, &SyncPage[T]{Cursor: cursors[i]})
		}
	}
}

// needed returns the needed parts that have come so far.
func (y *syncer[T]) needed(p progress) (parts []*part) {
	for i := range y.parts {
		if v := &y.parts[i]; v.progress == p && y.shards.needs(v.Range) {
			parts = append(parts, v)
		}
	}
	return parts
}

// read adds the next page of each part.
func (y *syncer[T]) read(ctx context.Context, parts []*part, limit int) error {
	pages, errs := make([]SyncPage[T], len(parts)), make([]error, len(parts))
	parallel(len(parts), func(i int) { pages[i], errs[i] = y.ask(ctx, parts[i].Range, parts[i].cursor, limit) })
	for i, v := range parts {
		if errs[i] != nil {
			if err := y.failed(v, errs[i]); err != nil {
				return err
			}
			continue
		}
		before, bytes, sum := len(y.items), y.bytes, v.sum
		for _, state := range pages[i].States {
			s := y.summary(state)
			y.items = append(y.items, item[T]{place{s.Changed, s.Conversation}, s.Bytes, state})
			bytes, sum = bytes+s.Bytes, sum+s.hash()
		}
		if before > 0 && len(y.items) > before && !y.limits.fits(bytes) {
			y.items, y.full = y.items[:before], true
			continue
		}
		y.bytes, v.sum = bytes, sum
		y.advance(v, &pages[i])
	}
	return nil
}

// check finds out whether parts have changed since they finished. An empty answer is not
// required: a shard repeats the states whose time it knows only by the hour, and if there are
// more of those than fit on a page, the listing would not end.
func (y *syncer[T]) check(ctx context.Context, parts []*part) error {
	pages, errs, sums := make([]SyncPage[T], len(parts)), make([]error, len(parts)), make([]uint32, len(parts))
	parallel(len(parts), func(i int) {
		pages[i] = SyncPage[T]{Cursor: parts[i].cursor, More: true}
		for n := 0; n < checkPages && pages[i].More && errs[i] == nil; n++ {
			pages[i], errs[i] = y.ask(ctx, parts[i].Range, pages[i].Cursor, checkStates)
			for _, state := range pages[i].States {
				sums[i] += y.summary(state).hash()
			}
			pages[i].States = nil
		}
	})
	for i, v := range parts {
		switch {
		case errs[i] != nil:
			if err := y.failed(v, errs[i]); err != nil {
				return err
			}
		case !pages[i].More && (sums[i] == 0 || sums[i] == v.sum):
			y.advance(v, &pages[i])
		default:
			v.progress, v.sum = pending, 0
		}
	}
	return nil
}

// hash identifies a version of a conversation.
func (s Summary) hash() uint32 {
	h := uint64(s.Version)
	for _, half := range [][]byte{s.Conversation[:8], s.Conversation[8:]} {
		h *= 0x9e3779b97f4a7c15
		h = (h ^ h>>32 ^ binary.LittleEndian.Uint64(half)) * 0xd6e8feb86659fd93
		h ^= h >> 32
	}
	return uint32(h)
}

func (y *syncer[T]) advance(v *part, page *SyncPage[T]) {
	v.cursor, v.progress = page.Cursor, underway
	if page.More {
		return
	}
	if page.Authoritative {
		y.owed, v.whole = true, !v.resumed || mutant.On(mutant.MergeTrustsResumed)
	}
	v.progress, v.resumed = current, false
	if len(v.then) > 0 {
		v.cursor, v.then, v.progress, v.sum = v.then, nil, pending, 0
	}
}

// failed marks a part as silent, or returns the error if it has another cause.
func (y *syncer[T]) failed(v *part, err error) error {
	if !errors.Is(err, parley.Unavailable) {
		return err
	}
	if v.progress == underway { // keeps the cursor short
		v.cursor = nil
	}
	v.progress, y.partial = silent, true
	return nil
}

// restart makes the other shards list everything if one has, and reports whether any has to.
// Each then continues from its present cursor: a full listing omits a conversation that the user
// has left since an earlier page named it.
func (y *syncer[T]) restart() (restarted bool) {
	if !y.owed || y.partial || mutant.On(mutant.MergeForgetsLeft) {
		return false
	}
	for _, v := range y.needed(current) {
		if !v.whole {
			*v, restarted = part{Range: v.Range, then: v.cursor}, true
		}
	}
	return restarted
}

// end prepares the position for the next listing, and reports whether this one is authoritative.
func (y *syncer[T]) end() bool {
	whole := !y.partial
	// Without a cursor, the first conversation in another shard would cause a full listing, which
	// removes from the device every conversation that the user has left.
	var borrowed []byte
	if listed := y.needed(current); len(listed) > 0 {
		borrowed = append([]byte{shard.BorrowedCursor}, listed[0].cursor...)
	}
	for i := range y.parts {
		v := &y.parts[i]
		if borrowed != nil && !y.shards.needs(v.Range) {
			*v = part{Range: v.Range, cursor: borrowed}
			continue
		}
		whole = whole && (v.whole || !y.shards.needs(v.Range))
		if v.progress == underway || len(v.then) > 0 { // it is silent, or no longer needed
			v.cursor = v.then
		}
		*v = part{Range: v.Range, cursor: v.cursor, resumed: len(v.cursor) > 0 && v.progress != current}
	}
	y.owed, y.partial = y.owed && !whole, false
	return whole
}

// states returns the last state read of each conversation, newest first.
func (y *syncer[T]) states() []T {
	seen := make(map[parley.ConversationID]bool, len(y.items))
	slices.Reverse(y.items)
	items := slices.DeleteFunc(y.items, func(v item[T]) bool {
		again := seen[v.conversation]
		seen[v.conversation] = true
		return again
	})
	sortItems(items)
	return statesOf(items)
}
