package request

import (
	"context"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

const (
	// A request for the timeline reads at most this many pages of history, and this many bytes.
	timelinePagesMax = 64
	timelineBytesMax = 4 << 20

	// runMin is the shortest run of replies that is withheld. Each run splits the range that a device holds.
	runMin = 16
	// runRootsMax limits the threads of one run.
	runRootsMax = 64

	withheldReplies = chat.Withheld(wire.Withheld_REPLIES)
)

// timeline answers a History that has a timeline limit.
func (h messages) timeline(ctx context.Context, j *work.Job, want parley.SeqRange) (*wire.ServerMessage, error) {
	q := j.Request.History
	t := timelineItems{lacking: int(min(q.TimelineLimit, chat.PageMax))}
	buffer := itemsPool.Get().(*pageItems)
	defer buffer.release()
	var page chat.Page
	for n := range timelinePagesMax {
		next, err := h.service.HistoryInto(ctx, buffer[:], j.Who, j.Conversation, want, chat.PageMax, q.Backward)
		if err != nil {
			return nil, err
		}
		if n == 0 { // every item is at least as new as the first page's version
			page, want.To = next, min(want.To, next.Last)
		}
		if q.Backward {
			slices.Reverse(next.Items)
			want.To = next.Range.From - 1
		} else {
			want.From = next.Range.To + 1
		}
		// A short page is the last one, or has large messages.
		if !t.addAll(next.Items) || next.Range.Len() < chat.PageMax {
			break
		}
	}
	if q.Backward {
		slices.Reverse(t.items)
		slices.Reverse(t.roots)
	}
	page.Items = t.items
	if n := len(t.items); n > 0 {
		page.Range = parley.SeqRange{From: covered(&t.items[0]).From, To: covered(&t.items[n-1]).To}
	}
	return convert.Build(ctx, h.service, func(e *convert.Encoder) *wire.ServerMessage {
		out := e.Page(j.Conversation, &page)
		for i, item := range out.Items {
			if item.Withheld != nil {
				item.Withheld.Roots = t.roots[i]
			}
		}
		return &wire.ServerMessage{Page: out}
	})
}

// timelineItems collects consecutive items in either direction, and replaces each long run of thread-only replies with a range.
type timelineItems struct {
	items   []chat.Item
	roots   [][]uint64 // for each item
	replies int        // at the end of items, and not in a run
	lacking int        // messages of the timeline
	bytes   int        // of items
	read    int        // bytes, including those of withheld replies
}

// addAll reports whether the page has room for more.
func (t *timelineItems) addAll(items []chat.Item) bool {
	for i := range items {
		if !t.add(&items[i]) || t.lacking == 0 {
			return false
		}
	}
	return t.read < timelineBytesMax
}

// add reports whether the item fits.
func (t *timelineItems) add(it *chat.Item) bool {
	n, reply := len(t.items), it.Withheld == 0 && it.Message.ThreadOnly
	t.read += it.Bytes()
	if reply && n > 0 && t.items[n-1].Withheld == withheldReplies && len(t.roots[n-1]) < runRootsMax {
		t.extend(&it.Message)
		return true
	}
	t.bytes += it.Bytes()
	if n == chat.PageMax || (n > 0 && t.bytes > pageBytesMax) {
		return false
	}
	t.items, t.roots = append(t.items, *it), append(t.roots, nil)
	switch {
	case reply:
		t.replies++
	case it.Withheld == 0:
		t.replies, t.lacking = 0, t.lacking-1
	default:
		t.replies = 0
	}
	if t.replies == runMin {
		t.startRun()
	}
	return true
}

// startRun replaces the replies at the end with a run.
func (t *timelineItems) startRun() {
	first := len(t.items) - t.replies
	replies := slices.Clone(t.items[first:])
	t.items = append(t.items[:first], chat.Item{Range: covered(&replies[0]), Withheld: withheldReplies})
	t.roots, t.replies = t.roots[:first+1], 0
	for i := range replies {
		t.bytes -= replies[i].Bytes()
		t.extend(&replies[i].Message)
	}
}

// extend adds a reply to the run at the end.
func (t *timelineItems) extend(m *parley.Message) {
	last := len(t.items) - 1
	run := &t.items[last].Range
	run.From, run.To = min(run.From, m.Seq), max(run.To, m.Seq)
	if root := uint64(m.Thread); !m.Deleted && !slices.Contains(t.roots[last], root) {
		t.roots[last] = append(t.roots[last], root)
	}
}
