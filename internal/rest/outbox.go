package rest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
)

// outboxes number what callers send who keep no outbox of their own. The log takes
// each (stream, number) once, and the numbers of a stream in their order; so there is
// a stream for each author and conversation, and one message on its way in it.
//
// A number is used again only when the log has refused it. Where it is not known what
// became of a message, the next one begins another stream.
type outboxes struct {
	service  *chat.Service
	sessions Sessions
	keys     keyStore
	now      func() time.Time // by which keys expire

	mu   sync.Mutex // guards below, and the users of each outbox
	open map[place]*outbox
}

// place is where an outbox leads.
type place struct {
	from         parley.Identity
	conversation parley.ConversationID
	imported     bool // imports have their own streams; see importMark
	notice       bool // so do notices
}

// outbox is a stream with its next number.
type outbox struct {
	users int // who send, or wait to

	mu     sync.Mutex // held while a message is on its way
	stream parley.StreamID
	next   parley.Number

	lastImport parley.StreamID // see importStream
}

// outboxesMax bounds the outboxes. One that nobody uses makes room for another, whose
// author begins a new stream when he comes again.
const outboxesMax = 1 << 16

func newOutboxes(s *chat.Service, sessions Sessions, k keyStore, c *clock.Monitor) *outboxes {
	o := &outboxes{service: s, sessions: sessions, keys: k, now: time.Now, open: make(map[place]*outbox)}
	if c != nil {
		o.now = c.Steady
	}
	return o
}

func (o *outboxes) take(p place) *outbox {
	o.mu.Lock()
	defer o.mu.Unlock()
	b := o.open[p]
	if b == nil {
		if len(o.open) >= outboxesMax {
			o.makeRoom()
		}
		b = &outbox{}
		o.open[p] = b
	}
	b.users++
	return b
}

// makeRoom drops some outbox that is not in use: there are fewer requests at once than
// outboxes.
func (o *outboxes) makeRoom() {
	for p, b := range o.open {
		if b.users == 0 {
			delete(o.open, p)
			return
		}
	}
}

func (o *outboxes) put(b *outbox) {
	o.mu.Lock()
	defer o.mu.Unlock()
	b.users--
}

// letter is a message on its way to the log.
type letter struct {
	from  parley.Identity
	draft parley.Draft // its stream and number are filled in here
	key   keyID        // of the same message when it is sent again; zero for none

	imported bool // it comes from an import request
	stops    bool // its refusal ends that import
	backend  bool // it comes with an API key

	known   bool           // it has had its stream and number since it was sent first
	again   bool           // it has to be sent once more, under another number
	receipt parley.Receipt // once it is stored
	err     error          // why it was not
}

func (l *letter) place() place {
	p := place{l.from, l.draft.Conversation, l.imported, l.draft.Notice}
	if p.imported && p.notice { // a conversation remembers few streams of notices, so all authors share one
		p.from.User = parley.UserID{}
	}
	return p
}

// send sends one message.
func (o *outboxes) send(ctx context.Context, l letter) (parley.Receipt, error) {
	all := []letter{l}
	if err := o.sendAll(ctx, all); err != nil {
		return parley.Receipt{}, err
	}
	return all[0].receipt, all[0].err
}

// roundsMax bounds the rounds that settle no message. Every other one leaves fewer for the next:
// those that did not fit into it, or were numbered behind one that the log refused.
const roundsMax = 8

// sendAll sends messages in their order, together, but for those that have an error already.
// What became of each stands in it. An error says that it is not known: to send them again with their keys is safe.
func (o *outboxes) sendAll(ctx context.Context, all []letter) error {
	boxes := o.lock(all)
	defer o.unlock(boxes)
	if err := o.keys.find(all, o.now()); err != nil {
		return err
	}
	if err := newForecast(o.service, o.now(), all).refuseGaps(ctx, all); err != nil {
		return err
	}
	var todo []*letter
	for i := range all {
		if i > 0 && all[i].stops {
			all[i].err = cmp.Or(all[i].err, all[i-1].endsImport())
		}
		if all[i].err == nil {
			todo = append(todo, &all[i])
		}
	}
	whole := len(todo)
	for idle := 0; idle < roundsMax; {
		before := len(todo)
		if err := o.round(ctx, boxes, all, todo); err != nil {
			for _, b := range boxes {
				b.stream = 0
			}
			if _, ok := errors.AsType[parley.Code](err); !ok || before == whole {
				return err
			}
			for _, l := range todo { // who sends all again, and has no key, would double the others
				l.err, l.again = err, false
			}
			return nil
		}
		stopImport(todo)
		if todo = slices.DeleteFunc(todo, func(l *letter) bool { return !l.again }); len(todo) == 0 {
			return nil
		}
		if len(todo) == before {
			idle++
		}
		if slices.ContainsFunc(todo, (*letter).tooYoung) {
			select {
			case <-time.After(time.Second):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
	return nil
}

// tooYoung reports whether a new stream was refused: it was born in the same second as one
// that the log has forgotten, and can not be told from it.
func (l *letter) tooYoung() bool {
	return !l.known && l.draft.Number == 1 && errors.Is(l.err, parley.ResendUnknown)
}

// lock takes the outboxes of all messages, in an order that is the same for everybody.
func (o *outboxes) lock(all []letter) map[place]*outbox {
	boxes := make(map[place]*outbox)
	var order []place
	for i := range all {
		p := all[i].place()
		if boxes[p] == nil {
			boxes[p] = o.take(p)
			order = append(order, p)
		}
	}
	slices.SortFunc(order, func(a, b place) int {
		return cmp.Or(bytes.Compare(a.conversation[:], b.conversation[:]), bytes.Compare(a.from.User[:], b.from.User[:]))
	})
	for _, p := range order {
		boxes[p].mu.Lock()
	}
	return boxes
}

func (o *outboxes) unlock(boxes map[place]*outbox) {
	for _, b := range boxes {
		b.mu.Unlock()
		o.put(b)
	}
}

// store appends a batch and waits for it. A notice is alone in its batch.
func (o *outboxes) store(ctx context.Context, batch *chat.Batch, arrived chan struct{}, first *letter) error {
	store := func() error {
		if err := batch.Append(); err != nil {
			return err
		}
		return o.service.Engine().Wait(ctx, arrived)
	}
	if first.draft.Notice {
		return chat.Admin{Service: o.service, Tenant: first.from.Tenant}.UnlessErased(first.from.User, store)
	}
	return store()
}

// round numbers messages, writes down where their keys lead, and has the log take them
// with one write.
func (o *outboxes) round(ctx context.Context, boxes map[place]*outbox, all []letter, todo []*letter) error {
	arrived := make(chan struct{})
	batch := o.service.NewBatch(func(*chat.Batch) { close(arrived) })
	var sent []*letter
	full, now := false, o.now()
	ahead := newForecast(o.service, now, all)
	for _, l := range todo {
		if len(sent) > 0 && (l.draft.Notice || sent[0].draft.Notice) { // see store
			full = true
		}
		if l.again = full; full {
			l.err = parley.Overloaded // until the next round
			continue
		}
		batch.Backend = l.backend // the same for all letters of a request
		b := boxes[l.place()]
		if !l.known {
			if b.stream == 0 {
				b.stream, b.next = o.service.NewStream(), 1
				if l.imported {
					b.stream = importStream(b.stream, l.draft.Notice, o.now(), b.lastImport)
					b.lastImport = b.stream
				}
			}
			l.draft.Stream, l.draft.Number = b.stream, b.next
		}
		l.err = o.add(ctx, batch, ahead, l)
		switch {
		case l.err == nil:
			sent = append(sent, l)
			if !l.known {
				b.next++
			}
		case errors.Is(l.err, parley.Overloaded): // so many bytes do not go at once, or it would overtake another
			full, l.again = true, true
		case l.endsImport() != nil: // see stopImport
			full = true
		}
	}
	if len(sent) == 0 {
		return nil
	}
	if err := o.keys.put(sent, now); err != nil {
		return err
	}
	if err := o.store(ctx, batch, arrived, sent[0]); err != nil {
		return err
	}
	if err := batch.Err(); err != nil {
		return err
	}
	var refused, unstored []*letter // unstored are those since the last stored one
	var found parley.Receipt        // the last one
	for i, l := range sent {
		if found.Conversation != l.draft.Conversation {
			found.Seq = 0
		}
		if o.settle(ctx, l, batch.Outcome(i), found.Seq) {
			if l.err == nil {
				found = l.receipt
				refuseOvertaken(unstored, boxes)
				unstored = nil
			}
			continue
		}
		unstored = append(unstored, l)
		if !l.known { // else the number is its own for ever
			boxes[l.place()].refused(l)
			refused = append(refused, l)
		}
		l.known = l.known && !l.again
	}
	refused = slices.DeleteFunc(refused, func(l *letter) bool { return errors.Is(l.err, errOvertaken) })
	return o.keys.forget(refused, now)
}

// add claims the files of a numbered message and adds it to a batch, unless the forecast of its import keeps it out.
func (o *outboxes) add(ctx context.Context, batch *chat.Batch, ahead *forecast, l *letter) (err error) {
	stores := false
	if l.imported {
		stores, err = ahead.admit(ctx, l)
	}
	if err == nil {
		err = o.sessions.Claim(ctx, l.from, &l.draft)
	}
	if err == nil {
		_, err = batch.Send(l.from, &l.draft)
	}
	if err == nil && stores {
		ahead.add(l)
	}
	return err
}

// refused has the next message take the number of the first that was refused, or begin
// another stream where the log has forgotten this one: authors have only so many.
func (b *outbox) refused(l *letter) {
	if l.draft.Number >= b.next {
		return // it came behind the first
	}
	b.next = l.draft.Number
	if l.again {
		b.stream = 0
	}
}

// settle notes what the log made of a message. It is false where it has not stored it. near is where
// the one before it stands, 0 if that is not known.
func (o *outboxes) settle(ctx context.Context, l *letter, of chat.Outcome, near parley.Seq) bool {
	switch {
	case of.Repeat, l.known && of.Code == parley.ResendUnknown: // the stream may be forgotten, and the message there
		l.receipt, l.err = o.service.Repeated(ctx, l.from, &l.draft, true, near)
		l.again = errors.Is(l.err, parley.ResendUnknown)
		return !l.again
	case of.Code == parley.OK:
		l.receipt = parley.Receipt{Conversation: l.draft.Conversation, Seq: of.Seq, Version: of.Version, At: time.UnixMicro(of.At).UTC()}
		return true
	}
	l.err = of.Code
	if of.Code == parley.TooLarge && of.Expected != 0 {
		l.err = rules.TooLong(int(of.Expected))
	}
	if of.Code == parley.SlowMode {
		l.err = &chat.SlowModeError{RetryAfter: of.RetryAfter}
	}
	l.again = of.Code == parley.RetryInOrder || of.Code == parley.ResendUnknown // one before it was refused, or the stream is forgotten
	return false
}
