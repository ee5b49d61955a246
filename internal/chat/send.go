package chat

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/chat/rules"
)

// birthSlack is how far in the future a stream may claim to be born: clocks of
// nodes differ, but a birth far ahead would have later streams forgotten.
const birthSlack = 300 // seconds

// check refuses what is plainly wrong with a send. The check that counts is apply's.
func (s *Service) check(d *parley.Draft, now int64) error {
	switch {
	case !d.Kind.BySender():
		return fmt.Errorf("%w: kind %v cannot be sent", parley.BadRequest, d.Kind)
	case d.Number == 0 || d.Stream == 0:
		return fmt.Errorf("%w: stream and number must both be set, and not 0", parley.BadRequest)
	case len(d.Body) > s.bodyMax:
		return fmt.Errorf("%w: message body is %d bytes, the limit is %d", parley.TooLarge, len(d.Body), s.bodyMax)
	}
	if int64(d.Stream.Birth()) > now+birthSlack {
		if err := s.checkBirth(d.Stream); err != nil {
			return err
		}
	}
	if d.Extras.Empty() {
		return nil
	}
	if d.Markdown && d.Kind != parley.KindText {
		return fmt.Errorf("%w: only a text message can be Markdown, and this one is of kind %v", parley.BadRequest, d.Kind)
	}
	if d.Streaming {
		if err := s.checkPlaceholder(d); err != nil {
			return err
		}
	}
	if err := s.checkCard(d.Card, d.Kind, d.Body); err != nil {
		return err
	}
	if err := s.checkReply(d); err != nil {
		return err
	}
	return s.checkExtras(&d.Extras)
}

// Send makes a message durable, applies it, and returns its receipt. A repeat
// gets the first receipt. A refusal is a parley.Code; with parley.RetryInOrder
// it is an *OrderError. When ctx ends first, the message may still be applied.
func (s *Service) Send(ctx context.Context, from parley.Identity, d parley.Draft) (parley.Receipt, error) {
	done := make(chan struct{})
	b := s.NewBatch(func(*Batch) { close(done) })
	if _, err := b.Send(from, &d); err != nil {
		return parley.Receipt{}, err
	}
	if err := b.Append(); err != nil {
		return parley.Receipt{}, err
	}
	if err := s.engine.Wait(ctx, done); err != nil {
		return parley.Receipt{}, err
	}
	if err := b.Err(); err != nil {
		return parley.Receipt{}, err
	}
	o := b.Outcome(0)
	switch {
	case o.Code != parley.OK:
		return parley.Receipt{}, refusal(&b.batch.Results[0])
	case o.Repeat:
		return s.Repeated(ctx, from, &d, false, 0)
	}
	return parley.Receipt{
		Conversation: d.Conversation, Stream: d.Stream, Number: d.Number,
		Seq: o.Seq, Version: o.Version, At: rules.TimeOf(o.At),
	}, nil
}

// Repeated is the first receipt of a send that was applied before, read from
// the conversation; its version is 0. If another body was sent then, it is
// parley.NumberReused, unless that is erased. Where much of the conversation must be
// read for it, and is for others, it waits for its turn, or is parley.Overloaded: it can
// be sent again. It looks first behind near, where the one stands that was sent just before it;
// 0 is none.
func (s *Service) Repeated(ctx context.Context, from parley.Identity, d *parley.Draft, wait bool, near parley.Seq) (parley.Receipt, error) {
	first, err := s.sent(ctx, &search{places: &s.searches, wait: wait, near: near}, from, d.Conversation, d.Stream, d.Number)
	if err != nil {
		return parley.Receipt{}, err
	}
	if d, err = s.withErasedMentions(ctx, d, &first); err != nil {
		return parley.Receipt{}, err
	}
	was := parley.Draft{Kind: first.Kind, Body: first.Body, Extras: first.Extras}
	now := parley.Draft{Kind: d.Kind, Body: d.Body, Extras: d.Extras}
	now.Markdown = was.Markdown // as in rules.SendHash
	if was.Card == "" && now.Card != "" && cardType(now.Card) == "link" {
		now.Card = "" // the list of blocked words can remove a preview
	}
	if !first.Deleted && string(rules.AppendSend(nil, from.User, &was)) != string(rules.AppendSend(nil, from.User, &now)) {
		return parley.Receipt{}, parley.NumberReused
	}
	return parley.Receipt{
		Conversation: d.Conversation, Stream: d.Stream, Number: d.Number, Seq: first.Seq, At: first.At,
	}, nil
}

// sentPage is how many messages are read at once in search of one.
const sentPage = 256

// Sent finds the message that a user sent under (stream, number), also when the
// stream is forgotten. It returns parley.ResendUnknown if there is none. It may read
// all of the conversation, and the caller bounds how many do.
func (s *Service) Sent(ctx context.Context, from parley.Identity, c parley.ConversationID, stream parley.StreamID, n parley.Number) (parley.Message, error) {
	return s.sent(ctx, &search{}, from, c, stream, n)
}

// sent is Sent with a search that says where it begins, and which places it needs to read much.
func (s *Service) sent(ctx context.Context, q *search, from parley.Identity, c parley.ConversationID, stream parley.StreamID, n parley.Number) (parley.Message, error) {
	q.s, q.p, q.conversation, q.from, q.stream, q.number = s, s.engine.Partition(from.Tenant, c), c, from.User, stream, n
	defer q.end()
	within := parley.SeqRange{From: 1}
	var newest engine.Stream
	err := s.lookUser(ctx, from, c, func(rows userRows) {
		row := rows.row
		if m := rows.author(); !m.None() {
			within.To, q.floor = m.LastOwn(), row.Floor()
			newest, _ = m.Streams().Known(stream)
		}
		if last, streams := row.Notices(); last != 0 && newest.Seq == 0 {
			within.To, q.floor = max(within.To, last), row.Floor()
			newest, _ = streams.Known(stream)
		}
	})
	if err != nil {
		return parley.Message{}, err
	}
	if found, err := q.beside(ctx, within.To); err != nil || found.Seq > 0 {
		return found, err
	}
	switch {
	case newest.Seq == 0:
		return q.walk(ctx, within)
	case n > newest.Last:
		return parley.Message{}, parley.ResendUnknown
	case n == newest.Last:
		return q.walk(ctx, parley.SeqRange{From: newest.Seq, To: newest.Seq})
	}
	within.To = newest.Seq - parley.Seq(newest.Last-n)
	return q.narrow(ctx, within, newest.Last)
}

// search looks for one send in a conversation.
type search struct {
	s            *Service
	p            parley.PartitionID
	conversation parley.ConversationID
	from         parley.UserID
	stream       parley.StreamID
	number       parley.Number
	near         parley.Seq // where the one stands that was sent just before it, or 0
	floor        parley.Seq // see rules.Deletion

	places *fair.Places[parley.UserID] // of which it takes one to go on past pagesFree; may be nil
	wait   bool                        // for a place
	pages  int                         // that it has read
	placed bool
}

// What was sent again is mostly found in a few pages. A search that goes on may read all of
// the conversation, and whoever sends chooses how often: few do so at once.
const (
	pagesFree   = 8
	searchesMax = 2
)

// goOn counts a page that is to be read, and takes a place when it must.
func (q *search) goOn(ctx context.Context) error {
	if q.pages++; q.placed || q.places == nil || q.pages <= pagesFree {
		return nil
	}
	switch limit := fair.OneMore(searchesMax); {
	case q.wait:
		if !q.places.Await(ctx, q.from, limit) {
			return ctx.Err()
		}
	case !q.places.Take(q.from, limit):
		return fmt.Errorf("%w: limit of %d concurrent searches reached; retry later", parley.Overloaded, searchesMax)
	}
	q.placed = true
	return nil
}

// end gives the place back.
func (q *search) end() {
	if q.placed {
		q.places.Release(q.from)
	}
}

// beside looks behind the one that was sent just before it, up to a sequence.
func (q *search) beside(ctx context.Context, last parley.Seq) (parley.Message, error) {
	page := parley.SeqRange{From: q.near, To: min(last, q.near+sentPage-1)}
	if q.near == 0 || page.Empty() {
		return parley.Message{}, nil
	}
	found, _, err := q.read(ctx, page)
	return found, err
}

// narrow uses that the numbers of a stream rise with the sequences: it looks at
// the end of the range, for what is sent again was mostly sent just now, then
// where the number would stand if they rose evenly, and again on the side where
// it must be. newest is the stream's number at the end of the range or behind.
func (q *search) narrow(ctx context.Context, within parley.SeqRange, newest parley.Number) (parley.Message, error) {
	oldest := parley.Number(0)
	page := parley.SeqRange{From: within.To - min(within.To, sentPage) + 1, To: within.To}
	for within.Len() > 2*sentPage {
		found, near, err := q.read(ctx, page)
		switch {
		case err != nil || found.Seq > 0:
			return found, err
		case near.Seq == 0 && page.To == within.To:
			within.To = page.From - 1
		case near.Seq == 0:
			return q.walk(ctx, within) // the stream is silent here
		case near.Number > q.number:
			within.To, newest = near.Seq-parley.Seq(near.Number-q.number), near.Number
		default:
			within.From, oldest = near.Seq+parley.Seq(q.number-near.Number), near.Number
		}
		share := uint64(q.number-oldest) * within.Len() / (uint64(newest-oldest) + 1)
		middle := within.From + parley.Seq(share)
		page = parley.SeqRange{From: max(within.From, middle-min(middle, sentPage/2)), To: min(within.To, middle+sentPage/2)}
	}
	return q.walk(ctx, within)
}

// walk reads the range from its end, page by page.
func (q *search) walk(ctx context.Context, within parley.SeqRange) (parley.Message, error) {
	for !within.Empty() {
		page := within
		if page.Len() > sentPage {
			page.From = page.To - sentPage + 1
		}
		found, _, err := q.read(ctx, page)
		if err != nil || found.Seq > 0 {
			return found, err
		}
		within.To = page.From - 1
	}
	return parley.Message{}, parley.ResendUnknown
}

// read looks through a page. near is the page's message of the stream whose
// number is nearest.
func (q *search) read(ctx context.Context, page parley.SeqRange) (found, near parley.Message, err error) {
	if err := q.goOn(ctx); err != nil {
		return found, near, err
	}
	for m, err := range q.s.engine.Read(ctx, q.p, q.conversation, page) {
		if err != nil {
			return found, near, err
		}
		if m.Kind != rules.KindSend {
			continue
		}
		from, stream, number, _ := rules.SendOf(m.Body)
		if from != q.from || stream != q.stream {
			continue
		}
		if number == q.number {
			m.Erased = m.Erased || m.Seq <= q.floor
			found, _ = rules.MessageOf(q.conversation, &m)
			found.Body = append([]byte(nil), found.Body...)
			return found, near, nil
		}
		if near.Seq == 0 || number < q.number {
			near = parley.Message{Seq: m.Seq, Number: number}
		}
	}
	return found, near, nil
}
