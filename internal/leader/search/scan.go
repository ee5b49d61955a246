package search

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sort"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/text/match"
	"github.com/parleychat/parley/internal/chat"
)

// The budget of a request at one shard, besides its time.
const (
	messagesMax      = 50_000
	conversationsMax = 500
)

// chunk is how many messages are read at once. The engine reads forwards, and a search backwards.
const chunk = 256

// cardBytesPerWork discounts a card, most of which is an image that a search only copies.
const cardBytesPerWork = 16

// scanner does one part.
type scanner struct {
	service *chat.Service
	matcher *match.Matcher
	query   Query
	pace    pace
	result

	deadline                time.Time
	messages, conversations int        // read so far
	found                   candidates // in the current chunk
}

// scan reads this shard's conversations from a position to the end of its pass, or of the budget.
func scan(ctx context.Context, s *chat.Service, m *match.Matcher, p part) (result, error) {
	x := &scanner{
		service:  s,
		matcher:  m,
		query:    p.Query,
		pace:     process.pace(s),
		result:   result{At: p.At, Bytes: p.Bytes},
		deadline: time.Now().Add(p.Time),
	}
	defer x.pace.rest(ctx)
	ctx, giveBack := engine.BorrowRows(ctx)
	defer giveBack()
	if x.At.Seq != 0 {
		if err := x.conversation(ctx); err != nil || x.Spent || !x.query.Conversation.IsZero() {
			return x.result, err
		}
	}
	list, next, err := x.list(ctx)
	if err != nil {
		return result{}, err
	}
	for _, key := range list {
		giveBack()
		x.Spent = x.spent()
		if x.Spent {
			return x.result, nil
		}
		x.At.Partition, x.At.Conversation, x.At.Seq = key.Partition, key.Conversation, newest
		if err := x.conversation(ctx); err != nil || x.Spent {
			return x.result, err
		}
	}
	x.Spent = next != nil
	if x.Spent {
		x.At.Partition, x.At.Conversation = next.Partition, next.Conversation
	} else {
		x.At = x.At.startOf(own(s).To)
	}
	return x.result, nil
}

// spent reports whether the part must end. It is false before anything was read, unless the page is full.
func (x *scanner) spent() bool {
	return x.full() || x.messages >= messagesMax || x.conversations >= conversationsMax ||
		(x.conversations > 0 && !time.Now().Before(x.deadline))
}

func (x *scanner) full() bool { return len(x.Page.Hits) >= x.query.Limit || x.Bytes <= 0 }

// list returns this shard's conversations after the position. If it has more, they come after next.
func (x *scanner) list(ctx context.Context) (list []engine.Position, next *engine.Position, err error) {
	s, by, after := x.service, x.query.By, engine.Position{Partition: x.At.Partition, Conversation: x.At.Conversation}
	var ids []parley.ConversationID
	if by.User.IsZero() {
		cursor := append(binary.LittleEndian.AppendUint16(nil, uint16(after.Partition)), after.Conversation[:]...)
		ids, cursor, err = chat.Admin{Service: s, Tenant: by.Tenant}.Conversations(ctx, cursor, conversationsMax)
		if len(cursor) > 0 {
			next = &engine.Position{
				Partition:    parley.PartitionID(binary.LittleEndian.Uint16(cursor)),
				Conversation: parley.ConversationID(cursor[2:]),
			}
		}
	} else {
		ids, err = s.Conversations(ctx, by)
	}
	list, partitions := make([]engine.Position, 0, len(ids)), own(s)
	for _, c := range ids {
		key := engine.Position{Partition: s.Engine().Partition(by.Tenant, c), Conversation: c}
		if partitions.Has(key.Partition) && compareKeys(key, after) > 0 {
			list = append(list, key)
		}
	}
	slices.SortFunc(list, compareKeys)
	return list, next, err
}

// conversation reads backwards from the position to the end of the pass's window, or of the budget.
func (x *scanner) conversation(ctx context.Context) error {
	x.conversations++
	x.pace.worked(ctx, conversationWork)
	one := !x.query.Conversation.IsZero()
	history, err := chat.NewScan(ctx, x.service, x.query.By, x.At.Conversation)
	if errors.Is(err, parley.NotMember) && !one { // a channel that the user has left, for example
		x.At.Seq = 0
		return nil
	} else if err != nil {
		return err
	}
	if history.Encrypted && x.At.Pass == 0 && x.At.Seq == newest {
		x.Page.Encrypted = append(x.Page.Encrypted, x.At.Conversation)
	}
	window := history.Range
	if !one {
		window = x.At.window(window)
	}
	for x.At.Seq = min(x.At.Seq, window.To); x.At.Seq >= window.From; {
		last, err := x.chunk(ctx, &history, parley.SeqRange{From: max(window.From, x.At.Seq-min(x.At.Seq, chunk)+1), To: x.At.Seq})
		if err != nil || last {
			x.At.Seq = 0
			return err
		}
		x.Spent = x.At.Seq >= window.From && (x.full() || x.messages >= messagesMax || !time.Now().Before(x.deadline))
		if x.Spent {
			return nil
		}
	}
	x.At.Seq, x.At.Deeper = 0, x.At.Deeper || window.From > history.Range.From
	return nil
}

// chunk adds the hits in a range to the page, newest first, and moves the position below what it
// has dealt with. last says that no older message of the conversation is wanted.
func (x *scanner) chunk(ctx context.Context, history *chat.Scan, want parley.SeqRange) (last bool, err error) {
	q := &x.query
	x.messages += int(want.Len())
	from := want.From
	if !q.Archive {
		from, err = firstLocal(ctx, x.service.Engine(), x.At.Partition, x.At.Conversation, want)
		if err != nil {
			return false, err
		}
	}
	x.found = candidates{list: x.found.list[:0]}
	err = history.Read(ctx, parley.SeqRange{From: from, To: want.To}, func(m *parley.Message) {
		x.pace.worked(ctx, readWork(m))
		if m.At.Before(q.Since) {
			last = true // an older message has a later time only if the clock was wrong
		} else if q.admits(m) && (m.Markdown || x.matcher.Finds(m)) {
			x.found.add(m)
		}
	})
	if err != nil || !x.addFound(ctx) {
		return false, err
	}
	x.At.Seq, x.Page.Archived = want.From-1, x.Page.Archived || (from > want.From && !last)
	return last || from > want.From, nil
}

// addFound adds the hits among the candidates to the page, and reports whether the chunk is done.
// Markdown is parsed here, newest first, because a chunk of it can take far longer than a request may.
func (x *scanner) addFound(ctx context.Context) bool {
	for _, m := range slices.Backward(x.found.list) {
		x.At.Seq = m.Seq
		matches := true
		if m.Markdown {
			matches = x.matcher.Finds(&m)
			x.pace.worked(ctx, markdownWork*len(m.Body))
		}
		if !matches || x.add(ctx, &m) {
			x.At.Seq--
		}
		if x.full() || (m.Markdown && !time.Now().Before(x.deadline)) {
			return false
		}
	}
	return !x.found.dropped
}

func readWork(m *parley.Message) int { return messageWork + len(m.Body) + len(m.Card)/cardBytesPerWork }

// hitBytes estimates the size of a hit in a reply.
func hitBytes(m *parley.Message, text string) int {
	const fixed, name = 256, 32 // about the bytes of the other fields, and of a user
	item := chat.Item{Message: *m}
	return fixed + item.Bytes() + len(text) + name*len(m.Mentions)
}

// add puts a hit on the page, or marks the page as full.
func (x *scanner) add(ctx context.Context, m *parley.Message) bool {
	text, first := x.matcher.Found(m), x.Bytes == pageBytesMax
	x.Bytes -= hitBytes(m, text)
	if x.Bytes < 0 && !first {
		return false
	}
	x.Page.Hits = append(x.Page.Hits, Hit{*m, text, match.UTF16(text, x.matcher.Ranges(text))})
	x.pace.worked(ctx, hitWork*len(text))
	return true
}

// firstLocal returns the first sequence of a range that is not in the archive, or the one after the range.
func firstLocal(
	ctx context.Context, e *engine.Engine, p parley.PartitionID, c parley.ConversationID, want parley.SeqRange,
) (_ parley.Seq, failed error) {
	local := func(i int) bool {
		away, err := e.Away(ctx, p, c, want.From+parley.Seq(i))
		if err != nil {
			failed = err
		}
		return !away
	}
	archived := 0
	if !local(0) {
		archived = sort.Search(int(want.Len()), local)
	}
	return want.From + parley.Seq(archived), failed
}
