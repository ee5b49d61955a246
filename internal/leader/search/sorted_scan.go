package search

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/text/match"
	"github.com/parleychat/parley/internal/chat"
)

// singlesMax is how many candidates of a chunk are queued one by one. The others wait as one span, which keeps the queue small.
const singlesMax = 32

// A part that has done little work on the local disk may take a multiple of its time. Otherwise a
// brief stall of the process would give even a small account an empty page.
const (
	littleSteps      = 64
	littleMessages   = 1000
	littleTimeFactor = 8
)

// sortedScanner does one part of a sorted search. It always works on the highest span, so it finds hits in their order.
type sortedScanner struct {
	service *chat.Service
	matcher *match.Matcher
	query   Query
	pace    pace
	queue   *queue
	began   time.Time
	budget  time.Duration

	opened   parley.ConversationID
	history  chat.Scan // of opened
	giveBack func()    // its rows

	hits                                  []rankedHit
	bytes, messages, conversations, steps int    // so far
	candidates                            []rank // in the current span
}

// scanSorted returns this shard's next hits, as many as the budget allows.
func scanSorted(ctx context.Context, s *chat.Service, p sortedPart) (sortedResult, error) {
	m, err := p.Query.matcher()
	if err != nil {
		return sortedResult{}, err
	}
	x := &sortedScanner{service: s, matcher: m, query: p.Query, pace: process.pace(s), began: time.Now(), budget: p.Time}
	defer x.pace.rest(ctx)
	key := keyOf(s, &p)
	q, err := queues.take(key, time.Now())
	if err == nil && (q == nil || p.At.Last.above(q.at.Last)) {
		q, err = newQueue(ctx, s, p.Query.By)
	}
	if err != nil {
		return sortedResult{}, err
	}
	if q.at.Page != p.At.Page {
		q.encrypted = nil
	}
	q.at, x.queue = p.At, q
	if err := x.run(ctx); err != nil {
		return sortedResult{}, err
	}
	r := sortedResult{Hits: x.hits, Rest: lowest, Encrypted: q.encrypted, Archived: q.archived}
	if q.Len() > 0 {
		r.Rest = q.spans[0].top
	}
	x.save(key)
	return r, nil
}

// save caches the queue with this part's hits, because only the next cursor says which of them were returned.
func (x *sortedScanner) save(key queueKey) {
	var pinned time.Time
	if x.queue.Len() > 0 && !x.full() {
		pinned = time.Now().Add(pinnedFor)
	}
	for i := range x.hits {
		x.queue.add(span{top: x.hits[i].Rank, stage: single})
	}
	if x.queue.Len() > 0 || chat.PeersOf(x.service).Several() { // a shard is asked until all have finished
		queues.put(key, x.queue, pinned)
	}
}

func (x *sortedScanner) full() bool { return len(x.hits) >= x.query.Limit || x.bytes >= pageBytesMax }

// run deals with at least one span, and goes on until the budget is spent.
func (x *sortedScanner) run(ctx context.Context) error {
	ctx, x.giveBack = engine.BorrowRows(ctx)
	defer x.giveBack()
	for x.queue.Len() > 0 {
		s := x.queue.next()
		returned := s.stage == single && !x.queue.at.Last.above(s.top)
		if returned || s.top.Sent < x.query.Since.UnixMicro() {
			continue
		}
		if err := x.step(ctx, s); err != nil && !errors.Is(err, parley.NotMember) { // a channel that the user has left, for example
			return err
		}
		if x.full() || x.messages >= messagesMax || x.conversations >= conversationsMax || x.outOfTime() {
			break
		}
	}
	return nil
}

func (x *sortedScanner) outOfTime() bool {
	budget := x.budget
	if x.steps < littleSteps && x.messages < littleMessages && !x.query.Archive {
		budget *= littleTimeFactor
	}
	return time.Since(x.began) >= budget
}

func (x *sortedScanner) step(ctx context.Context, s span) error {
	x.steps++
	if c := s.top.Conversation; c != x.opened {
		x.giveBack()
		x.pace.worked(ctx, conversationWork)
		history, err := chat.NewScan(ctx, x.service, x.query.By, c)
		if err != nil {
			return err
		}
		x.opened, x.history = c, history
	}
	switch s.stage {
	case single:
		return x.readHit(ctx, s.top)
	case matching:
		_, err := x.queueCandidates(ctx, s, singlesMax)
		return err
	case unopened:
		x.conversations++
		s.seqs = x.history.Range
		if x.history.Encrypted {
			x.queue.encrypted = append(x.queue.encrypted, x.opened)
		}
	}
	return x.readChunk(ctx, s)
}

// readChunk reads the newest chunk of a span, and queues the rest.
func (x *sortedScanner) readChunk(ctx context.Context, s span) (err error) {
	if s.seqs.Empty() {
		return nil
	}
	older := parley.SeqRange{From: s.seqs.From, To: max(s.seqs.From-1, s.seqs.To-min(s.seqs.To, chunk))}
	s.seqs.From = older.To + 1
	if e := x.service.Engine(); !x.query.Archive {
		s.seqs.From, err = firstLocal(ctx, e, e.Partition(x.query.By.Tenant, x.opened), x.opened, s.seqs)
		if err != nil {
			return err
		}
	}
	oldest, err := x.queueCandidates(ctx, s, 1)
	switch {
	case err != nil || oldest < x.query.Since.UnixMicro():
	case s.seqs.From > older.To+1:
		x.queue.archived = true
	case !older.Empty():
		// Imported dates set no limit, because an import can follow newer messages.
		x.queue.add(span{top: rank{oldest, x.opened, older.To}, seqs: older, ceiling: oldest, stage: unread})
	}
	return err
}

// queueCandidates reads a span, and queues its highest candidates singly and the others together.
// It returns the ceiling of the messages before the span.
func (x *sortedScanner) queueCandidates(ctx context.Context, s span, singles int) (oldest int64, err error) {
	x.messages += int(s.seqs.Len())
	x.candidates, oldest = x.candidates[:0], s.ceiling
	err = x.history.Read(ctx, s.seqs, func(m *parley.Message) {
		x.pace.worked(ctx, readWork(m))
		stored := m.At.UnixMicro()
		oldest = min(oldest, stored)
		if !x.query.admits(m) || !x.mayMatch(ctx, m) || (stored > s.ceiling && x.arrivedLater(stored)) {
			return
		}
		r := rank{min(sentAt(m).UnixMicro(), stored, s.ceiling), x.opened, m.Seq}
		if !r.above(s.top) && x.queue.at.Last.above(r) {
			x.candidates = append(x.candidates, r)
		}
	})
	slices.SortFunc(x.candidates, func(a, b rank) int { return b.compare(a) })
	singles = min(singles, len(x.candidates))
	for _, r := range x.candidates[:singles] {
		x.queue.add(span{top: r, stage: single})
	}
	if others := x.candidates[singles:]; len(others) > 0 {
		seqs := parley.SeqRange{From: newest}
		for _, r := range others {
			seqs = parley.SeqRange{From: min(seqs.From, r.Seq), To: max(seqs.To, r.Seq)}
		}
		x.queue.add(span{top: others[0], seqs: seqs, ceiling: s.ceiling, stage: matching})
	}
	return oldest, err
}

// arrivedLater reports whether a message was stored during the search, and not earlier by a clock that was ahead.
func (x *sortedScanner) arrivedLater(stored int64) bool {
	now := max(x.service.Engine().Floor(), time.Now().UnixMicro())
	return x.queue.began <= stored && stored <= now+time.Second.Microseconds()
}

// mayMatch leaves Markdown to readHit once the time is up, because a chunk of it can take far longer than a request may.
func (x *sortedScanner) mayMatch(ctx context.Context, m *parley.Message) bool {
	return (m.Markdown && time.Since(x.began) >= x.budget) || x.matches(ctx, m)
}

func (x *sortedScanner) matches(ctx context.Context, m *parley.Message) bool {
	found := x.matcher.Finds(m)
	if m.Markdown {
		x.pace.worked(ctx, markdownWork*len(m.Body))
	}
	return found
}

// readHit reads a candidate as the user sees it now. It may have been edited or deleted since it was queued.
func (x *sortedScanner) readHit(ctx context.Context, r rank) error {
	return x.history.Read(ctx, parley.SeqRange{From: r.Seq, To: r.Seq}, func(m *parley.Message) {
		x.pace.worked(ctx, conversationWork+readWork(m))
		if !x.query.admits(m) || !x.matches(ctx, m) {
			return
		}
		text := x.matcher.Found(m)
		hit := Hit{*m, text, match.UTF16(text, x.matcher.Ranges(text))}
		hit.Message.Body = bytes.Clone(m.Body)
		x.hits, x.bytes = append(x.hits, rankedHit{hit, r}), x.bytes+hitBytes(m, text)
		x.pace.worked(ctx, hitWork*len(text))
	})
}
