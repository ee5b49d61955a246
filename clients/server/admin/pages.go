package admin

import (
	"context"
	"iter"
	"slices"
)

// pages yields pages until advance, which changes the query, returns false. An empty page does not end them.
func pages[Q, P any](query Q, get func(Q) (P, error), advance func(*Q, P) bool) iter.Seq2[P, error] {
	return func(yield func(P, error) bool) {
		for at := query; ; {
			page, err := get(at)
			more := err == nil && advance(&at, page)
			if !yield(page, err) || !more {
				return
			}
		}
	}
}

// Events yields the event feed. Store each page's cursor after its events. With Wait only an error ends it, and otherwise
// the newest event does.
func (c *Client) Events(ctx context.Context, query ListEventsQuery) iter.Seq2[EventPage, error] {
	get := func(at ListEventsQuery) (EventPage, error) { return c.ListEvents(ctx, at) }
	return pages(query, get, func(at *ListEventsQuery, page EventPage) bool {
		at.Cursor = page.Cursor
		return page.More || at.Wait > 0
	})
}

// Gap reports whether events are missing. One of [TypeGap] takes their place, and has the reason.
func (p EventPage) Gap() bool {
	return slices.ContainsFunc(p.Events, func(e CloudEvent) bool { return e.Type == TypeGap })
}

// ExportUser yields all data that a user can see: the user, and then each conversation followed by its messages.
func (c *Client) ExportUser(ctx context.Context, user string) iter.Seq2[Exported, error] {
	return func(yield func(Exported, error) bool) {
		var last Exported
		for !last.Complete {
			lines, err := c.ExportUserStep(ctx, user, ExportUserQuery{Cursor: last.Cursor})
			if err != nil {
				yield(Exported{}, err)
				return
			}
			last = lines[len(lines)-1]
			for _, line := range lines[:len(lines)-1] {
				if !yield(line, nil) {
					return
				}
			}
		}
	}
}

// EraseUser erases a user, with as many requests as that takes.
func (c *Client) EraseUser(ctx context.Context, user string, query EraseUserQuery) (Erased, error) {
	var total Erased
	for {
		step, err := c.EraseUserStep(ctx, user, query)
		total.Deleted += step.Deleted
		total.Kept += step.Kept
		if err != nil || step.Cursor == "" {
			return total, err
		}
		query.Cursor = step.Cursor
	}
}
