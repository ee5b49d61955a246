package events

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/chat"
)

// The limits of a page of the pull feed.
const (
	PageMax      = 1000
	pageBytesMax = 1 << 20
)

// Query asks for a page of the pull feed.
type Query struct {
	Filter
	Cursor string        // of the page before, an event's ID, Oldest or Now; empty means Oldest
	Limit  int           // 1 to PageMax; a command's second event can exceed it by one
	Wait   time.Duration // how long to wait if there is no event yet

	// Survey, between nodes, is the cursor of all shards. It asks for their heads instead of a page.
	Survey string
}

// Page is a page of the pull feed.
type Page struct {
	Events []json.RawMessage
	Cursor string // continues after this page
	More   bool   // the next page can be read at once; this one may be empty all the same
}

// ErrOff says that the outbox is off.
var ErrOff = fmt.Errorf("%w: events are off; start the server with --events", parley.Unsupported)

// Feed reads a page of events.
func (h *Hub) Feed(ctx context.Context, q Query) (Page, error) {
	if h.peers != nil {
		return h.feedAll(ctx, q)
	}
	s, err := h.read(ctx, q)
	return s.Page, err
}

// read reads a page of this shard's events.
func (h *Hub) read(ctx context.Context, q Query) (stretch, error) {
	if q.Survey != "" {
		return h.serveSurvey(ctx, q)
	}
	if !h.on.Load() {
		return stretch{}, ErrOff
	}
	after, restored, err := h.resolve(q.Cursor)
	if err == nil && !restored && h.foreignID(q.Cursor) {
		err = errForeignID
	}
	if err != nil {
		return stretch{}, err
	}
	r := h.readers.Get().(*reader)
	defer h.readers.Put(r)
	sel := selection{Filter: q.Filter, after: after, count: min(max(q.Limit, 1), PageMax), bytes: pageBytesMax}
	if restored {
		if late, _ := r.nextLate(after); late == after+1 { // one gap is enough; after an error there are two
			after = late
		}
		r.gap(after, gapRestored)
		r.changes[0].Partition = parley.PartitionID(h.outbox.Service.Engine().Incarnation()) // so that each restore of a backup has another ID
	} else if err := h.await(ctx, r, &sel, q.Wait); err != nil {
		return stretch{}, err
	}
	events, err := r.render(ctx, complete)
	state := h.outbox.State()
	page := Page{
		Events: make([]json.RawMessage, len(events)),
		Cursor: cursorAt(&state, r.through),
		More:   r.full && (restored || r.through < h.last()),
	}
	for i := range events {
		page.Events[i] = slices.Clone(events[i].JSON)
	}
	s := stretch{Page: page, Start: q.Cursor}
	if !restored {
		s.Start = cursorAt(&state, after)
	}
	for i := 0; h.peers != nil && i < len(events); i++ {
		e := &events[i]
		s.Marks = append(s.Marks, mark{e.Time, e.Position, cursorAt(&state, e.Position)})
		if e.Number == gapNumber {
			s.Marks[i].Time = 0
		}
	}
	return s, err
}

// await scans until it has an event or the wait is over.
func (h *Hub) await(ctx context.Context, r *reader, sel *selection, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for {
		if err := r.scanForFeed(sel); err != nil || len(r.changes) > 0 {
			return err
		}
		sel.after = r.through
		if (!r.full && (!h.awaitChange(ctx, sel.after) || !timing.Sleep(ctx, linger))) || ctx.Err() != nil {
			return nil
		}
	}
}

// resolve returns the position of a cursor; see parseCursor.
func (h *Hub) resolve(cursor string) (after chat.Position, restored bool, err error) {
	switch cursor {
	case Now:
		return h.last(), false, nil
	case "", Oldest:
		for {
			missing, ok := errors.AsType[*engine.MissingEventsError](h.outbox.Read(after, func(*chat.Change) bool { return false }))
			if !ok || missing.Damage != nil {
				return after, false, nil
			}
			after = chat.Position(missing.Through)
		}
	}
	state := h.outbox.State()
	return parseCursor(&state, cursor)
}
