package rest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
)

// The log keeps only each author's messages in order. An import is in order across authors because:
//
//   - Its rows stay in memory, so that no message waits for the disk while a later one is appended (keepRows).
//   - A message that the log would refuse gets no number, so it holds up no other. One that will have to be
//     sent again ends its round (forecast).
//   - A temporary failure also fails the later messages (stopImport).
//   - If the conversation changes between the forecast and apply, a message that was overtaken is refused
//     permanently (refuseOvertaken), also when the request is repeated (refuseGaps).
//   - A repeated request does not store a refused message after later ones, even if the cause is gone (refuseAgain).
//
// A refusal moves the later messages to other sequences than the caller may have counted on, so references to those are refused.

var (
	errEarlierFailed  = fmt.Errorf("%w: an earlier message of the import failed temporarily; retry from that message", parley.Unavailable)
	errEarlierRefused = fmt.Errorf("%w: an earlier message of the import was refused, and the request has stop", parley.NotAllowed)
	errOvertaken      = fmt.Errorf("%w: the conversation changed during the import, and a later message is already stored; "+
		"a new request would store this one out of order", parley.TooLate)
	errRefusedBefore = fmt.Errorf("%w: an earlier request with this key has refused the message, and stored a later one; "+
		"a request with a new key would store this one out of order", parley.TooLate)
)

// keepRows loads the rows that an import's messages need, and keeps them in memory until release is called.
func keepRows(ctx context.Context, e *engine.Engine, t parley.TenantID, c parley.ConversationID, all []letter) (release func(), _ error) {
	rows := []parley.ConversationID{c}
	if c.IsChannel() {
		listed := map[parley.UserID]bool{}
		for i := range all {
			if author := all[i].from.User; all[i].err == nil && !listed[author] {
				listed[author] = true
				rows = append(rows, rules.FollowerOf(c, author))
			}
		}
	}
	partition := e.Partition(t, c)
	release = e.KeepRows(partition, rows)
	for _, id := range rows {
		if err := e.Look(ctx, partition, id, func(*engine.View, *engine.Conversation) {}); err != nil {
			release()
			return nil, err
		}
	}
	return release, nil
}

// forecast predicts what the log makes of one round of an import.
type forecast struct {
	service *chat.Service
	now     time.Time

	// The state of screen, which allocates nothing for each message.
	look   func(*engine.View, *engine.Conversation)
	tenant parley.TenantID
	body   []byte
	result engine.Result
	last   parley.Seq

	added   parley.Seq                     // messages that the round will store
	newest  map[authorStream]parley.Number // of those
	delayed bool                           // the round has a message that will be sent again

	rest    []letter   // of the request, from the first one that reach has not passed
	refused bool       // one of the others is refused
	moved   parley.Seq // of the first message that is stored after that; 0 if there is none
}

type authorStream struct {
	author parley.UserID
	stream parley.StreamID
}

func newForecast(s *chat.Service, now time.Time, all []letter) *forecast {
	return &forecast{service: s, now: now, rest: all}
}

// reach notes the outcomes of the request's messages before l.
func (f *forecast) reach(l *letter) {
	for ; &f.rest[0] != l; f.rest = f.rest[1:] {
		if earlier := &f.rest[0]; earlier.err != nil {
			f.refused = true
		} else if f.refused && f.moved == 0 {
			f.moved = earlier.receipt.Seq
		}
	}
}

// screen returns rules.ScreenImport of a numbered message, and the conversation's last sequence.
func (f *forecast) screen(ctx context.Context, l *letter) (engine.Result, parley.Seq, error) {
	if f.look == nil {
		f.look = func(v *engine.View, at *engine.Conversation) {
			f.result = rules.ScreenImport(v, at, f.tenant, f.body, f.now.UnixMicro())
			if f.result.Code != parley.NotMember {
				f.last = at.Last()
			}
		}
	}
	e, c := f.service.Engine(), l.draft.Conversation
	f.tenant, f.body = l.from.Tenant, rules.AppendSend(f.body[:0], l.from.User, &l.draft)
	err := e.Look(ctx, e.Partition(f.tenant, c), c, f.look)
	return f.result, f.last, err
}

// admit decides whether a numbered message joins the round, and reports whether the log will store it there. The error
// is the message's refusal, or parley.Overloaded if it must wait for the next round.
func (f *forecast) admit(ctx context.Context, l *letter) (stores bool, _ error) {
	r, last, err := f.screen(ctx, l)
	if err != nil {
		return false, err
	}
	if r.Code == parley.RetryInOrder && l.draft.Number == f.newest[authorStream{l.from.User, l.draft.Stream}]+1 {
		r.Code = parley.OK
	}
	f.reach(l)
	switch target := max(l.draft.ReplyTo, l.draft.Thread); {
	case wasStored(r):
		f.delayed = f.delayed || (f.refused && f.moved == 0) // its sequence is known after this round
		return false, nil
	case r.Code == parley.RetryInOrder, r.Code == parley.ResendUnknown:
		f.delayed = true
		return false, nil
	case f.delayed:
		return false, parley.Overloaded
	case r.Code != parley.OK:
		_, invalid := f.service.NewBatch(nil).Send(l.from, &l.draft) // its errors have an explanation
		return false, cmp.Or(invalid, error(r.Code))
	case l.draft.ReplyTo > last+f.added:
		return false, errReplyAhead(l, last+f.added)
	case f.moved != 0 && target >= f.moved:
		return false, errTargetMoved(target)
	}
	return true, nil
}

// add counts a message that the round will store.
func (f *forecast) add(l *letter) {
	if f.newest == nil {
		f.newest = map[authorStream]parley.Number{}
	}
	f.newest[authorStream{l.from.User, l.draft.Stream}] = l.draft.Number
	f.added++
	if f.refused && f.moved == 0 {
		f.moved = f.last + f.added
	}
}

// wasStored reports whether the log already has a message under the number of a send with this result.
func wasStored(r engine.Result) bool { return r.Repeat || r.Code == parley.NumberReused }

// refuseGaps keeps a repeated import from storing a message after later ones only because it is repeated. A message that
// the rules have refused has no number. It gets another try only if no later one is stored.
func (f *forecast) refuseGaps(ctx context.Context, all []letter) error {
	var next *letter // the nearest later message that an earlier attempt has stored
	for i := range slices.Backward(all) {
		switch l := &all[i]; {
		case !l.imported || l.err != nil:
		case l.known:
			r, _, err := f.screen(ctx, l)
			if err != nil {
				return err
			}
			if wasStored(r) {
				next = l
			} else if next != nil && (r.Code == parley.OK || r.Code == parley.RetryInOrder) {
				l.err = errOvertaken
			}
		case next != nil:
			if err := f.refuseAgain(ctx, l, next); err != nil {
				return err
			}
		}
	}
	return nil
}

// refuseAgain refuses a message that an earlier attempt has refused before it stored next. It reports the cause if that still holds.
func (f *forecast) refuseAgain(ctx context.Context, l, next *letter) error {
	numbered := *l
	numbered.draft.Stream, numbered.draft.Number = f.service.NewStream(), 1
	r, _, err := f.screen(ctx, &numbered)
	if err != nil {
		return err
	}
	_, l.err = f.service.NewBatch(nil).Send(l.from, &numbered.draft)
	if l.err == nil && r.Code != parley.OK && r.Code != parley.ResendUnknown {
		l.err = r.Code
	}
	if l.err == nil && l.draft.ReplyTo != 0 {
		later, err := f.service.Sent(ctx, next.from, next.draft.Conversation, next.draft.Stream, next.draft.Number)
		if err != nil && !errors.Is(err, parley.ResendUnknown) { // with that, it has expired
			return err
		}
		if err == nil && l.draft.ReplyTo >= later.Seq {
			l.err = errReplyAhead(l, later.Seq-1)
		}
	}
	l.err = cmp.Or(l.err, errRefusedBefore)
	return nil
}

func errReplyAhead(l *letter, last parley.Seq) error {
	return fmt.Errorf("%w: reply_to is %d, but the last message is %d", parley.BadRequest, l.draft.ReplyTo, last)
}

func errTargetMoved(target parley.Seq) error {
	return fmt.Errorf("%w: reply_to or thread is %d, which may name the wrong message, because an earlier one of this request was refused; "+
		"send it in a new request, with the sequence from the outcomes", parley.BadRequest, target)
}

// refuseOvertaken ends the retries of imported messages that the log has not stored, although it has stored a later one.
// Their keys keep their numbers for refuseGaps, so their authors begin new streams.
func refuseOvertaken(unstored []*letter, boxes map[place]*outbox) {
	for _, l := range unstored {
		if l.imported && isTemporary(l.err) {
			l.err, l.again = errOvertaken, false
			boxes[l.place()].stream = 0
		}
	}
}

// isTemporary reports whether a message's outcome asks for a retry. An error without a code is reported as parley.Unavailable.
func isTemporary(err error) bool {
	code, ok := errors.AsType[parley.Code](err)
	return err != nil && (!ok || code.Retry())
}

// endsImport returns the error of the later messages if this one's outcome keeps them from being stored, or nil.
func (l *letter) endsImport() error {
	switch {
	case !l.imported || l.again || l.err == nil:
		return nil
	case isTemporary(l.err):
		return errEarlierFailed
	case l.stops:
		return errEarlierRefused
	}
	return nil
}

// stopImport fails the unsent messages after one that they must not overtake.
func stopImport(round []*letter) {
	var stopped error
	for _, l := range round {
		if stopped != nil && l.again {
			l.err, l.again = stopped, false
		}
		stopped = cmp.Or(stopped, l.endsImport())
	}
}
