package search

import (
	"container/heap"
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
)

// stage says what is known about a span.
type stage uint8

const (
	unopened stage = iota // a whole conversation
	unread                // its older messages
	matching              // a part of one chunk, which has candidates
	single                // one candidate
)

// span is some messages of one conversation that a sorted search has yet to deal with.
type span struct {
	top  rank // no hit among them ranks higher
	seqs parley.SeqRange
	// ceiling is a time after which none of them was stored. A later date, from an import or a wrong clock, ranks as this one.
	ceiling int64
	stage   stage
}

// queue is what is left of a sorted search on one shard: a heap of spans, the highest first.
// It has every hit below at.Last, and no text.
type queue struct {
	spans []span
	at    sortedCursor // of the latest request
	began int64        // messages that are newer than the user's list have this timestamp or a later one

	encrypted []parley.ConversationID // opened for at.Page
	archived  bool
}

// newQueue reads the user's list, which has the hour of each conversation's last change.
func newQueue(ctx context.Context, s *chat.Service, by parley.Identity) (*queue, error) {
	e, partitions := s.Engine(), own(s)
	began := e.Floor()
	list, err := e.Conversations(ctx, by.User)
	if err != nil {
		return nil, err
	}
	q := &queue{spans: make([]span, 0, len(list)), began: began}
	for _, l := range list {
		ceiling := (int64(l.Hour) + 1) * rules.HourMicros
		if !l.Left && l.Note&rules.NoteAsks != 0 { // a large conversation does not update the lists
			ceiling = highest.Sent
		}
		if partitions.Has(e.Partition(by.Tenant, l.Conversation)) {
			q.spans = append(q.spans, span{top: rank{ceiling, l.Conversation, newest}, ceiling: ceiling})
		}
	}
	heap.Init(q)
	return q, nil
}

func (q *queue) add(s span) { heap.Push(q, s) }
func (q *queue) next() span { return heap.Pop(q).(span) }

func (q *queue) Len() int           { return len(q.spans) }
func (q *queue) Less(i, j int) bool { return q.spans[i].top.above(q.spans[j].top) }
func (q *queue) Swap(i, j int)      { q.spans[i], q.spans[j] = q.spans[j], q.spans[i] }
func (q *queue) Push(s any)         { q.spans = append(q.spans, s.(span)) }

func (q *queue) Pop() any {
	last := q.spans[len(q.spans)-1]
	q.spans = q.spans[:len(q.spans)-1]
	return last
}
