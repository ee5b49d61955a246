package verify

import (
	"encoding/binary"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wal"
)

type (
	// Timer has messages disappear so long after they were sent, from now on.
	Timer struct {
		Conversation parley.ConversationID
		Actor        parley.UserID
		Seconds      uint32 // 0: they stay
	}
	// Expire takes messages away whose time is over. They stand in one block up to To.
	Expire struct {
		Conversation parley.ConversationID
		From         parley.Seq
		To           parley.Seq // 0: there are none
		Sent         []expired

		root parley.Seq // of the replies among them
	}
	// expired are messages of one author in a block, a bit each.
	expired struct {
		author parley.UserID
		which  uint64
	}
	// term is messages that were sent under one timer and have not expired.
	term struct {
		parley.SeqRange
		seconds uint32
	}
)

func (f *fields) expire() *Expire {
	e := &Expire{Conversation: f.conv()}
	e.From, e.To = parley.Seq(f.num(8)), parley.Seq(f.num(8))
	f.num(8) // the last message then
	f.num(4) // when something else is due
	for len(f.b) > 5 {
		e.Sent = append(e.Sent, expired{f.user(), f.num(8)})
	}
	if len(e.Sent) > 0 {
		e.root = f.optionalRoot()
	}
	return e
}

func (b *Timer) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, by, code := m.authorized(c, b.Conversation, b.Actor, parley.MaySetTimer)
	switch {
	case b.Seconds != 0 && (b.Seconds < 3600 || b.Seconds > 366*24*3600):
		return 0, parley.BadRequest
	case code != parley.OK:
		return 0, code
	case by.Blocked && !m.past:
		return 0, parley.NotAllowed
	case m.obeyed(c.Partition).RefuseBlocked && conv.isBlocked() && !by.isBackend():
		return 0, parley.Blocked
	case conv.Timer == b.Seconds:
		return 0, parley.OK
	}
	seq := conv.system(c, b.Actor)
	conv.Timer = b.Seconds
	return seq, parley.OK
}

func (b *Expire) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv := m.of(c, b.Conversation)
	switch {
	case conv == nil:
		return 0, parley.NotMember
	case b.To > conv.last(), b.root != 0 && !m.allows(c, rules6):
		return 0, parley.BadRequest
	case b.From != 0 && conv.Controls.Hold:
		return 0, parley.Held
	case b.From != 0 && b.From <= conv.floor():
		return 0, parley.OK
	}
	b.each(func(s parley.Seq, _ parley.UserID) {
		conv.expire(s)
		m.closeReply(c, b.Conversation, s)
	})
	return 0, parley.OK
}

// each calls f for the messages, with who sent them.
func (b *Expire) each(f func(s parley.Seq, author parley.UserID)) {
	for _, a := range b.Sent {
		for place := range parley.Seq(amendedTogether) {
			if s := b.To/amendedTogether*amendedTogether + place; a.which>>place&1 != 0 && s <= b.To {
				f(s, a.author)
			}
		}
	}
}

// expire leaves of a message that it is gone.
func (conv *Conversation) expire(s parley.Seq) {
	if !conv.IsGone(s) {
		conv.deleted = append(conv.deleted, s)
	}
	conv.Amendments[s] = &Amendment{Expired: true}
	if s > 0 { // otherwise checkExpire reports it
		conv.unindex(s)
	}
}

// checkExpire holds what a command says of messages to these.
func (f *folder) checkExpire(lsn wal.LSN, c *Command, b *Expire) {
	conv := f.report.Model.of(c, b.Conversation)
	if conv == nil || b.To > conv.last() {
		return // refused
	}
	b.each(func(s parley.Seq, author parley.UserID) {
		if s == 0 || conv.Messages[s-1].countedAuthor() != author {
			f.report.flaw("log record %d: expires message %v/%d with the wrong author %v", lsn, b.Conversation, s, author)
		} else if conv.Messages[s-1].root != 0 {
			f.checkThreadOf(lsn, c, b.Conversation, s, b.root)
		}
	})
}

// expired are the messages of a block of which a row says that they have.
func (j *judge) expired(block parley.Seq, list []expired) {
	e := &Expire{To: min(block*amendedTogether+amendedTogether-1, j.conv.last()), Sent: list}
	e.each(func(s parley.Seq, author parley.UserID) {
		if m := &j.conv.Messages[max(s, 1)-1]; s == 0 || m.countedAuthor() != author || !m.Kind.BySender() {
			j.flaw("message %d from %v is wrongly recorded as expired", s, author)
			return
		}
		if s > j.conv.floor() {
			j.conv.expire(s)
		}
	})
}

// timers holds the terms of a conversation to its messages: those in a term came under its
// timer and stand, or came under another one and have expired. All others have.
func (j *judge) timers() {
	conv, terms, n := j.conv, j.conv.claims.terms, 0
	if len(terms) == 0 {
		return // its row was named
	}
	for i, m := range conv.Messages {
		s := parley.Seq(i + 1)
		for terms[n].To != 0 && terms[n].To < s {
			n++
		}
		a := conv.Amendments[s]
		switch gone, in := a != nil && a.Expired, s >= terms[n].From; {
		case !m.Kind.BySender() || s <= conv.floor():
		case in && gone == (terms[n].seconds == m.timer):
			j.flaw("message %d was sent with a timer of %d s, but is in a timer period of %d s with expired=%v", s, m.timer, terms[n].seconds, gone)
		case !in && !gone:
			j.flaw("message %d was sent with a timer of %d s but is not scheduled to expire", s, m.timer)
		}
	}
	if due := conv.claims.due; due != j.f.agenda[j.id] {
		j.flaw("row has its next expiry in minute %d, but the expiry index has %d", due, j.f.agenda[j.id])
	}
}

// timers are the first part of a row's texts.
func (f *fields) timers(r *row) error {
	t := &fields{b: f.next(int(f.num(2)))}
	r.due = uint32(t.num(4))
	for len(t.b) > 0 {
		r.terms = append(r.terms, term{t.sequences(), uint32(t.num(4))})
	}
	if n := len(r.terms); t.short || n < 1 || n > 65 {
		return fmt.Errorf("invalid timer periods (%d found)", n)
	}
	for i, m := range r.terms {
		if (m.To == 0) != (i == len(r.terms)-1) || m.To != 0 && m.Empty() || i > 0 && m.From <= r.terms[i-1].To {
			return fmt.Errorf("timer period %d has invalid range %d to %d", i, m.From, m.To)
		}
	}
	r.timer = r.terms[len(r.terms)-1].seconds
	return nil
}

// readAgenda reads when conversations are due. Each stands there once.
func (f *folder) readAgenda() error {
	return f.each('d', func(k, v []byte) {
		if len(k) != 22 || len(v) > 0 {
			f.report.flaw("invalid expiry index entry (%d-byte key, %d-byte value)", len(k), len(v))
			return
		}
		if f.skips(parley.PartitionID(binary.BigEndian.Uint16(k[4:])), "an expiry index entry") {
			return
		}
		id, minute := parley.ConversationID(k[6:]), binary.BigEndian.Uint32(k)
		if other, ok := f.agenda[id]; ok {
			f.report.flaw("%v is in the expiry index twice, at minutes %d and %d", id, other, minute)
		}
		f.agenda[id] = minute
	})
}
