package events

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
)

// composite is the cursor of several shards. Each entry holds from its partition up to the next
// entry's, so the halves of a split continue from their parent's position. Its text is
// PARTITION.CURSOR for each entry, joined by "~", or the plain cursor if there is only one.
type composite map[parley.PartitionID]string

func parseComposite(text string, partitions int) (composite, error) {
	if strings.HasPrefix(text, packedPrefix) {
		return unpack(text, partitions)
	}
	if !strings.Contains(text, "~") {
		return composite{0: text}, nil
	}
	c := composite{}
	for entry := range strings.SplitSeq(text, "~") {
		from, cursor, _ := strings.Cut(entry, ".")
		p, err := strconv.ParseUint(from, 10, 16)
		if err != nil || int(p) >= partitions || cursor == "" || (len(c) == 0 && p != 0) {
			return nil, errCursor
		}
		c[parley.PartitionID(p)] = cursor
	}
	return c, nil
}

func (c composite) at(p parley.PartitionID) string {
	for ; ; p-- {
		if cursor, ok := c[p]; ok {
			return cursor
		}
	}
}

func (c composite) set(r shard.Range, cursor string) {
	c[r.To] = c.at(r.To)
	for p := r.From; p < r.To; p++ {
		delete(c, p)
	}
	c[r.From] = cursor
}

func (c composite) text(partitions int) string {
	var entries []string
	last := ""
	for _, p := range slices.Sorted(maps.Keys(c)) {
		if int(p) < partitions && c[p] != last {
			last = c[p]
			entries = append(entries, fmt.Sprintf("%d.%s", p, last))
		}
	}
	if len(entries) == 1 {
		return last
	}
	return strings.Join(entries, "~")
}

// stretch is one shard's page.
type stretch struct {
	Page
	// Only with several shards:
	Start string // the cursor before its first event
	Marks []mark // one for each event
	Heads []head // instead of all else, in the answer to a survey
}

type mark struct {
	Time     int64 // 0 for a gap, which must not wait for other shards' events
	Position chat.Position
	Cursor   string // after the event's command
}

// waitMax limits one wait for events, so that a shard with a new leader is soon asked again.
const waitMax = 3 * time.Second

// feedAll reads a page from all shards.
func (h *Hub) feedAll(ctx context.Context, q Query) (Page, error) {
	until := time.Now().Add(q.Wait)
	for {
		page, delegates, err := h.mergePage(ctx, q)
		if err != nil || len(page.Events) > 0 || !time.Now().Before(until) {
			return page, err
		}
		q.Cursor = page.Cursor
		if !page.More {
			h.awaitAny(ctx, delegates, q, min(time.Until(until), waitMax))
		}
	}
}

// awaitAny returns when some shard has an event, or the wait is over.
func (h *Hub) awaitAny(ctx context.Context, delegates shard.Set, q Query, wait time.Duration) {
	cursors, _ := parseComposite(q.Cursor, h.peers.Map().Partitions()) // mergePage has made it
	ctx, cancel := context.WithTimeout(ctx, wait+time.Second)
	defer cancel()
	// A node answers when it has something or the wait is over, so the first answer ends the wait.
	h.ask(ctx, delegates, Query{Filter: q.Filter, Wait: wait}, cursors, func(shard.Range, []head) { cancel() })
}

// mergePage returns the oldest events of all shards. One that does not answer keeps its cursor.
// The page then has More set, and if it would be empty, the request fails.
func (h *Hub) mergePage(ctx context.Context, q Query) (_ Page, delegates shard.Set, _ error) {
	if q.Cursor == "" {
		q.Cursor = Oldest
	}
	shards := h.peers.Map()
	cursors, err := parseComposite(q.Cursor, shards.Partitions())
	if err != nil {
		return Page{}, nil, err
	}
	heads, delegates := h.survey(ctx, q.Filter, cursors)
	read, count, more := choose(shards, heads, cursors)
	limit := min(max(q.Limit, 1), PageMax)
	each := min(limit, max(2*limit/max(count, 1), 50))
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var parts []*part
	err = cause(callRead.Each(ctx, h.peers, read, func(r shard.Range) Query {
		return Query{Filter: q.Filter, Cursor: cursors.at(r.From), Limit: each}
	}, func(r shard.Range, s stretch) {
		parts = append(parts, &part{r, s})
		if heads[r].Range != r {
			delegates.Add(r.From)
		}
	}))
	// Neither "now" nor an event's ID can stand for a silent shard's position later.
	if _, isID := parseID(q.Cursor); err != nil && (final(err) || isID || q.Cursor == Now) {
		return Page{}, nil, err
	}
	page := merge(parts, limit)
	page.More = more
	if mutant.On(mutant.ShardFeedSkipsSilent) {
		cursors = composite{0: Now}
	}
	for _, p := range parts {
		if len(p.Events) == 0 {
			p.Start = p.Cursor
		}
		cursors.set(p.Range, p.Start)
		page.More = page.More || p.More || len(p.Events) > 0
	}
	if err != nil && len(page.Events) == 0 && !page.More {
		return Page{}, nil, err
	}
	page.Cursor, page.More = h.format(cursors), page.More || err != nil
	return page, delegates, nil
}

// part is what is left of a shard's page.
type part struct {
	shard.Range
	stretch
}

// merge takes the oldest events from the parts, while it is known which is next.
func merge(parts []*part, limit int) (page Page) {
	for bytes := 0; len(page.Events) < limit && bytes < pageBytesMax; {
		var next *part
		for _, p := range parts {
			if len(p.Events) == 0 && p.More {
				return page
			}
			if len(p.Events) > 0 && (next == nil || p.Marks[0].before(next.Marks[0])) {
				next = p
			}
		}
		if next == nil {
			break
		}
		for next.Start = next.Marks[0].Cursor; len(next.Events) > 0 && next.Marks[0].Cursor == next.Start; {
			page.Events, bytes = append(page.Events, next.Events[0]), bytes+len(next.Events[0])
			next.Events, next.Marks = next.Events[1:], next.Marks[1:]
		}
	}
	return page
}

// before keeps the events from before a split in the order of their common log.
func (m mark) before(o mark) bool {
	return m.Time < o.Time || (m.Time == o.Time && m.Position < o.Position)
}
