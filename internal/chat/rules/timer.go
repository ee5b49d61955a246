package rules

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// The bounds of a timer.
const (
	TimerMin = time.Hour
	TimerMax = 366 * 24 * time.Hour
)

// Timers say when the messages of a conversation expire. Where they are not noTimers they
// stand in front of its texts, as flagTimed says, as a long text:
//
//	due (4)  terms, each: from (5) to (5) seconds (4)
//
// due is the minute since 1970 under which the conversation stands on the agenda, 0 where it
// does not.
type Timers struct {
	Due   uint32
	Terms []Term
	Held  bool // no message's time is over; see Conversation.Held
}

// Term is messages that were sent under one timer, 0 for none. Those at its beginning that
// have expired are not in it any more. The last one is to 0: it goes on. Between two of one
// timer there were others, which have all expired.
type Term struct {
	parley.SeqRange
	Seconds uint32
}

func noTimers() Timers { return Timers{Terms: []Term{{SeqRange: parley.SeqRange{From: 1}}}} }

const (
	timersSize = 4 // without terms
	termSize   = 5 + 5 + 4
	// TermsMax bounds the terms that have messages left, where one more begins with a timer. It
	// decided the log, so it never changes.
	TermsMax     = 64
	timersMaxLen = 2 + timersSize + (TermsMax+1)*termSize
)

// TimerBytes are where the timers stand in a row, nil where there are none.
func (c Conversation) TimerBytes() []byte {
	if c[atRowFlags]&flagTimed == 0 {
		return nil
	}
	b := c[c.timersAt():]
	return b[2 : 2+binary.LittleEndian.Uint16(b)]
}

// Timer is how many seconds messages stay that are sent now, 0 for ever.
func (c Conversation) Timer() uint32 {
	b := c.TimerBytes()
	if b == nil {
		return 0
	}
	return binary.LittleEndian.Uint32(b[len(b)-4:])
}

// Timers decodes the conversation's timers.
func (c Conversation) Timers() (t Timers) {
	b := c.TimerBytes()
	if b == nil {
		return Timers{Terms: noTimers().Terms, Held: c.Held()}
	}
	t.Due, t.Held = binary.LittleEndian.Uint32(b), c.Held()
	for b = b[timersSize:]; len(b) > 0; b = b[termSize:] {
		t.Terms = append(t.Terms, Term{parley.SeqRange{From: parley.Seq(u40(b)), To: parley.Seq(u40(b[5:]))}, binary.LittleEndian.Uint32(b[10:])})
	}
	return t
}

// withTimers is the row with other timers.
func (c Conversation) withTimers(t Timers) Conversation {
	said := c.said()
	out := append(make(Conversation, 0, len(c)+timersMaxLen), c[:c.timersAt()]...)
	out[atRowFlags] &^= flagTimed
	if t.Due != 0 || !slices.Equal(t.Terms, noTimers().Terms) {
		out[atRowFlags] |= flagTimed
		out = AppendU32(AppendU16(out, uint16(timersSize+len(t.Terms)*termSize)), t.Due)
		for _, m := range t.Terms {
			out = AppendU32(append40(append40(out, uint64(m.From)), uint64(m.To)), m.Seconds)
		}
	}
	binary.LittleEndian.PutUint16(out[atTexts:], uint16(len(out)-conversationSize+len(said)))
	return append(out, c[conversationSize+c.texts()-len(said):]...)
}

// hasTimers reports whether the timers of a row are whole, if it has some.
func (c Conversation) hasTimers() bool {
	if c[atRowFlags]&flagTimed == 0 {
		return true
	}
	texts := conversationSize + c.texts() - c.timersAt()
	if texts < 2+timersSize {
		return false
	}
	n := int(binary.LittleEndian.Uint16(c[c.timersAt():]))
	if n < timersSize || (n-timersSize)%termSize != 0 || n+2 > min(texts, timersMaxLen) {
		return false
	}
	t, next := c.Timers(), parley.Seq(1)
	for i, m := range t.Terms {
		if m.From < next || (m.To == 0) != (i == len(t.Terms)-1) || (m.To != 0 && m.Empty()) {
			return false
		}
		next = m.To + 1
	}
	return len(t.Terms) > 0
}

// set has messages stay for so many seconds that are sent from now on. The one that says so
// follows the last, and goes by the timer before.
func (t *Timers) set(seconds uint32, last parley.Seq) {
	open := &t.Terms[len(t.Terms)-1]
	open.To = last + 1
	if open.From > last {
		t.Terms = t.Terms[:len(t.Terms)-1]
	}
	t.Terms = append(t.Terms, Term{parley.SeqRange{From: last + 2}, seconds})
	t.join()
}

// join makes one of neighbours of one timer.
func (t *Timers) join() {
	for i := len(t.Terms) - 1; i > 0; i-- {
		if t.Terms[i-1].Seconds == t.Terms[i].Seconds {
			t.Terms[i-1].To = t.Terms[i].To
			t.Terms = slices.Delete(t.Terms, i, i+1)
		}
	}
}

// expired takes note that messages have; it is false where they are not the first of a term.
func (t *Timers) expired(r parley.SeqRange) bool {
	if r.From == 0 {
		return true
	}
	i := slices.IndexFunc(t.Terms, func(m Term) bool { return m.From == r.From && (m.To == 0 || r.To <= m.To) })
	if i < 0 {
		return false
	}
	if m := &t.Terms[i]; m.To == r.To {
		t.Terms = slices.Delete(t.Terms, i, i+1)
		t.join()
	} else {
		m.From = r.To + 1
	}
	return true
}

// Over reports whether the time of a message is over that was sent at some time.
func (t *Timers) Over(s parley.Seq, at, now int64, retention uint32) bool {
	for _, m := range t.Terms {
		if s >= m.From && (m.To == 0 || s <= m.To) {
			life := ShorterLife(m.Seconds, retention)
			return life != 0 && !t.Held && ExpiresAt(at, life) <= now
		}
	}
	return false
}

// ShorterLife is the shorter one of two times, of which 0 is for ever.
func ShorterLife(a, b uint32) uint32 {
	if a == 0 || (b != 0 && b < a) {
		return b
	}
	return a
}

// ExpiresAt is when a message expires.
func ExpiresAt(at int64, life uint32) int64 { return at + int64(life)*1_000_000 }

// MinuteAfter is the first minute that begins at a time or after it.
func MinuteAfter(micros int64) uint32 { return uint32((micros + MinuteMicros - 1) / MinuteMicros) }

// MinuteMicros is a minute in microseconds.
const MinuteMicros = 60_000_000

// schedule has a conversation looked at once the message expires that was just sent, unless it
// is before.
func schedule(tx *engine.Tx, at *engine.Conversation, row Conversation, retention uint32) Conversation {
	life := ShorterLife(row.Timer(), retention)
	if life == 0 {
		return row
	}
	if row.TimerBytes() == nil {
		t := noTimers()
		t.Due = MinuteAfter(ExpiresAt(tx.Time(), life))
		tx.Plan(at, 0, t.Due)
		return replace(tx, at, row.withTimers(t))
	}
	b, due := row.TimerBytes(), MinuteAfter(ExpiresAt(tx.Time(), life))
	if was := binary.LittleEndian.Uint32(b); was == 0 || due < was {
		tx.Plan(at, was, due)
		binary.LittleEndian.PutUint32(b, due)
	}
	return row
}

// setTimer has messages that are sent from now on stay for a time, or for ever.
func (m *Machine) setTimer(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, seconds := d.Conversation(), d.User(), d.U32()
	outOfRange := seconds != 0 && (seconds < uint32(TimerMin/time.Second) || seconds > uint32(TimerMax/time.Second))
	if !d.Whole() || outOfRange {
		return refuse(parley.BadRequest)
	}
	at, by, code := authorized(tx, c, id, actor, parley.MaySetTimer)
	switch {
	case code != parley.OK:
		return refuse(code)
	case !by.None() && by.Flag(FlagBlocks):
		return refuse(parley.NotAllowed)
	case !by.None() && m.obeyed(tx).RefuseBlocked && by.IsBlocked():
		return refuse(parley.Blocked)
	case by.Row.Timer() == seconds:
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	}
	t := by.Row.Timers()
	t.set(seconds, at.Last())
	if seconds != 0 && len(t.Terms) > TermsMax {
		return refuse(parley.TooLarge)
	}
	seq := tx.Link(at, by.Row.Ordinal())
	was := t.Due
	t.Due = MinuteAfter(tx.Time()) + 1 // terms in which nothing was sent are found then
	tx.Plan(at, was, t.Due)
	row := replace(tx, at, Conversation(at.Row()).withTimers(t))
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c})
}

// HourMicros is an hour in microseconds.
const HourMicros = 3_600_000_000
