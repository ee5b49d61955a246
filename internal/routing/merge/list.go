package merge

import (
	"context"
	"encoding/binary"
	"math"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

// ListPage is a page of a user's conversation list, of one shard or of all.
type ListPage[T any] struct {
	Pinned []T // on the first page
	States []T
	Cursor []byte // nil on the last page
}

// PinnedMax is how many pinned conversations are listed apart. It equals chat.ListMax.
const PinnedMax = 100

// A list's cursor is a place, which means the same on every shard: the time of the newest message
// (8 bytes, little-endian) and the conversation's ID. If the user has PinnedMax or more pinned
// conversations, the place of the last one that was listed apart follows.
const placeSize = 8 + 16

func placeOf(b []byte) place {
	return place{int64(binary.LittleEndian.Uint64(b)), parley.ConversationID(b[8:placeSize])}
}

func (p place) append(b []byte) []byte {
	return append(binary.LittleEndian.AppendUint64(b, uint64(p.at)), p.conversation[:]...)
}

// List returns the page that a single shard with all conversations would return. It fails if a
// needed shard fails.
func List[T any](ctx context.Context, s Shards, cursor []byte, limits Limits, summary func(T) Summary,
	ask func(ctx context.Context, r shard.Range, cursor []byte, limit int) (ListPage[T], error),
) (ListPage[T], error) {
	from, lastPin := place{at: math.MaxInt64}, []byte(nil)
	switch len(cursor) {
	case 0:
	case placeSize, 2 * placeSize:
		from, cursor, lastPin = placeOf(cursor), cursor[:placeSize:placeSize], cursor[placeSize:]
	default:
		return ListPage[T]{}, badCursor(cursor)
	}
	pages, err := All(ctx, s, func(ctx context.Context, r shard.Range) (ListPage[T], error) {
		page, err := ask(ctx, r, cursor, limits.States)
		if err == nil && len(lastPin) > 0 { // a shard returns its pinned conversations on its first page only
			var first ListPage[T]
			first, err = ask(ctx, r, nil, 1)
			page.Pinned = first.Pinned
		}
		return page, err
	})
	if err != nil {
		return ListPage[T]{}, err
	}

	var pinned, rest []item[T]
	var end *place // below it, some shard has conversations that it has not returned
	add := func(to []item[T], states []T) []item[T] {
		for _, state := range states {
			v := summary(state)
			to = append(to, item[T]{place{v.Active, v.Conversation}, v.Bytes, state})
		}
		return to
	}
	for _, page := range pages {
		pinned, rest = add(pinned, page.Pinned), add(rest, page.States)
		if len(page.Cursor) == placeSize {
			if p := placeOf(page.Cursor); end == nil || p.compare(*end) > 0 {
				end = &p
			}
		}
	}
	sortItems(pinned)
	switch {
	case len(lastPin) > 0:
		rest = append(rest, slices.DeleteFunc(pinned, func(v item[T]) bool {
			return v.compare(placeOf(lastPin)) >= 0 || v.compare(from) >= 0
		})...)
		pinned = nil
	case len(pinned) >= PinnedMax:
		pinned, rest = pinned[:PinnedMax], append(rest, pinned[PinnedMax:]...)
		lastPin = pinned[PinnedMax-1].append(nil)
	}
	sortItems(rest)

	n, size := 0, 0
	for i := range pinned {
		size += pinned[i].bytes
	}
	for ; n < len(rest) && (end == nil || rest[n].compare(*end) >= 0); n++ {
		size += rest[n].bytes
		if n == limits.States || (n > 0 && !limits.fits(size)) {
			// A conversation that got a message while the shard read it is above the cursor.
			end = &rest[n-1].place
			if end.compare(from) > 0 {
				end = &from
			}
			break
		}
	}
	page := ListPage[T]{Pinned: statesOf(pinned), States: statesOf(rest[:n])}
	if end != nil {
		page.Cursor = append(end.append(nil), lastPin...)
	}
	return page, nil
}
