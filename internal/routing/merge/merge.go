// Package merge answers sync, list and badge requests from the answers of several shards. It is
// generic over the type of a conversation's state, and keeps nothing between requests.
//
// Each function takes an ask callback, which it calls concurrently. The callback must fail unless
// the shard that answers owns exactly the given range. If the map has changed by then, the
// request starts again with the new one.
package merge

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

// width limits the calls that one request has in flight.
const width = 16

// Shards says which shards a request concerns.
type Shards struct {
	// Map returns the newest map that is known.
	Map func() shard.Map
	// Need is the user's partitions, read after the request arrived, and their home partition.
	// Nil means all partitions.
	Need shard.Set
	// Unchanged, if set, asks several shards at once whether a sync finds nothing there. It replaces
	// the cursor of each such shard with that of its empty page, and every other one with nil.
	Unchanged func(ctx context.Context, in []shard.Range, cursors [][]byte)
}

func (s Shards) needs(r shard.Range) bool { return s.Need == nil || s.Need.Meets(r) }

// Summary is what merging must know of a conversation's state.
type Summary struct {
	Conversation    parley.ConversationID
	Version         parley.Version
	Changed, Active int64 // microseconds since 1970; 0 for the zero time
	Bytes           int   // encoded size, if Limits.Bytes is set
}

// Limits are the limits of a merged page.
type Limits struct {
	States int // at least 1, and no more than a shard accepts
	Bytes  int // 0 for no limit; a page that one shard returns is assumed to fit
}

func (l Limits) fits(bytes int) bool { return l.Bytes == 0 || bytes <= l.Bytes }

// All asks every needed shard and returns their answers, or the first error. A badge is the sum.
func All[R any](ctx context.Context, s Shards, ask func(context.Context, shard.Range) (R, error)) ([]R, error) {
	for {
		m := s.Map()
		needed := slices.DeleteFunc(slices.Clone(m), func(r shard.Range) bool { return !s.needs(r) })
		answers := make([]R, len(needed))
		var failed atomic.Pointer[error]
		parallel(len(needed), func(i int) {
			if failed.Load() != nil {
				return
			}
			var err error
			answers[i], err = ask(ctx, needed[i])
			if err != nil {
				failed.CompareAndSwap(nil, &err)
			}
		})
		if failed.Load() == nil {
			return answers, nil
		} else if slices.Equal(m, s.Map()) {
			return nil, *failed.Load()
		}
	}
}

// parallel calls f with each number below n, at most width at a time.
func parallel(n int, f func(i int)) {
	var next atomic.Int64
	work := func() {
		for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
			f(i)
		}
	}
	var others sync.WaitGroup
	for range min(n, width) - 1 {
		others.Go(work)
	}
	work()
	others.Wait()
}

// place is a position in a listing. Greater places come first.
type place struct {
	at           int64
	conversation parley.ConversationID
}

func (p place) compare(o place) int {
	return cmp.Or(cmp.Compare(p.at, o.at), bytes.Compare(p.conversation[:], o.conversation[:]))
}

// item is a state with its position and size.
type item[T any] struct {
	place
	bytes int
	state T
}

func sortItems[T any](items []item[T]) {
	slices.SortFunc(items, func(a, b item[T]) int { return b.compare(a.place) })
}

func statesOf[T any](items []item[T]) []T {
	states := make([]T, len(items))
	for i := range items {
		states[i] = items[i].state
	}
	return states
}

func badCursor(cursor []byte) error {
	return fmt.Errorf("%w: invalid cursor (%d bytes)", parley.BadRequest, len(cursor))
}
