package activity

import (
	"cmp"
	"context"
	"math"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// The limits on the work of one query. A page that reaches one of the last two is short.
const (
	updateWithin = 3 * time.Second // well below the timeout of a call between shards
	stepsMax     = 200_000         // searches in the table
	rejectedMax  = 2000            // rows that are read and do not match
)

// Page is the result of a query.
type Page struct {
	Found []Place
	Next  Place // for Query.After; zero on the last page
}

// Find returns up to q.Limit conversations, most recently active first.
func (x *Index) Find(ctx context.Context, q *Query) (page Page, err error) {
	if err := x.update(ctx, updateWithin); err != nil {
		return page, err
	}
	w := walk{tenant: q.Tenant, clauses: q.clauses(), notFrom: q.NotFrom, at: cmp.Or(q.After, Place{Active: math.MaxInt64}), steps: stepsMax}
	for rejected := 0; !w.ended; {
		if w.steps <= 0 || rejected >= rejectedMax {
			page.Next = w.at
			break
		}
		places, changes, err := x.proposed(ctx, &w, q.Limit+1-len(page.Found)+rejected)
		if err != nil {
			return Page{}, err
		}
		some := make([]reference, len(places))
		for i, p := range places {
			some[i] = reference{q.Tenant, p.Conversation}
		}
		rows, err := read(ctx, x.engine, some)
		if err != nil {
			return Page{}, err
		}
		for i, f := range rows {
			switch {
			case f == nil: // deleted; the next query removes it from the table
				changes.add(q.Tenant, places[i].Conversation)
				rejected++
			case !q.matches(f):
				rejected++
			case len(page.Found) == q.Limit:
				page.Next = page.Found[q.Limit-1]
				return page, nil
			default:
				page.Found = append(page.Found, places[i])
			}
		}
	}
	return page, nil
}

// proposed continues a walk. The rows are read without the lock, so that queries wait for the disk together.
func (x *Index) proposed(ctx context.Context, w *walk, n int) ([]Place, *watch, error) {
	if err := x.lock(ctx); err != nil {
		return nil, nil, err
	}
	defer x.unlock()
	if x.state == nil || !x.scanned { // it was dropped after this query's update
		return nil, nil, ErrBuilding
	}
	return x.propose(w, n), x.watch, nil
}

// reference locates a conversation's row.
type reference struct {
	tenant parley.TenantID
	id     parley.ConversationID
}

// readers is how many rows are read from disk at once.
const readers = 16

// read returns the facts of each conversation, or nil for one that listings do not show.
func read(ctx context.Context, e *engine.Engine, some []reference) ([]*facts, error) {
	rows := make([]*facts, len(some))
	take := func(i int, at *engine.Conversation) {
		if row, ok := rules.RowOf(at, some[i].tenant); ok && listed(row) {
			rows[i] = factsOf(row)
		}
	}
	var onDisk []int
	for i, r := range some {
		var at *engine.Conversation
		e.View(e.Partition(r.tenant, r.id), func(v *engine.View) {
			at = v.Conversation(r.id)
			take(i, at)
		})
		if at == nil {
			onDisk = append(onDisk, i)
		}
	}
	var errs [readers]error
	var reading sync.WaitGroup
	for w := range min(readers, len(onDisk)) {
		reading.Go(func() {
			for n := w; n < len(onDisk) && errs[w] == nil; n += readers {
				i := onDisk[n]
				errs[w] = e.Look(ctx, e.Partition(some[i].tenant, some[i].id), some[i].id, func(_ *engine.View, at *engine.Conversation) {
					take(i, at)
				})
			}
		})
	}
	reading.Wait()
	return rows, cmp.Or(ctx.Err(), cmp.Or(errs[:]...))
}
