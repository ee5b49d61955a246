package chat

import (
	"context"
	"encoding/binary"
	"fmt"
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

// timers say when the messages of a conversation expire. Where they are not noTimers they
// stand in front of its texts, as flagTimed says, as a long text:
//
//	due (4)  terms, each: from (5) to (5) seconds (4)
//
// due is the minute since 1970 under which the conversation stands on the agenda, 0 where it
// does not.
type timers struct {
	due   uint32
	terms []term
}

// term is messages that were sent under one timer, 0 for none. Those at its beginning that
// have expired are not in it any more. The last one is to 0: it goes on. Between two of one
// timer there were others, which have all expired.
type term struct {
	parley.SeqRange
	seconds uint32
}

func noTimers() timers { return timers{terms: []term{{SeqRange: parley.SeqRange{From: 1}}}} }

const (
	timersSize = 4 // without terms
	termSize   = 5 + 5 + 4
	// termsMax bounds the terms that have messages left, where one more begins with a timer. It
	// decided the log, so it never changes.
	termsMax     = 64
	timersMaxLen = 2 + timersSize + (termsMax+1)*termSize
)

// timerBytes are where the timers stand in a row, nil where there are none.
func (c conversation) timerBytes() []byte {
	if c[atRowFlags]&flagTimed == 0 {
		return nil
	}
	b := c[c.timersAt():]
	return b[2 : 2+binary.LittleEndian.Uint16(b)]
}

// timer is how many seconds messages stay that are sent now, 0 for ever.
func (c conversation) timer() uint32 {
	b := c.timerBytes()
	if b == nil {
		return 0
	}
	return binary.LittleEndian.Uint32(b[len(b)-4:])
}

func (c conversation) timers() (t timers) {
	b := c.timerBytes()
	if b == nil {
		return noTimers()
	}
	t.due = binary.LittleEndian.Uint32(b)
	for b = b[timersSize:]; len(b) > 0; b = b[termSize:] {
		t.terms = append(t.terms, term{parley.SeqRange{From: parley.Seq(u40(b)), To: parley.Seq(u40(b[5:]))}, binary.LittleEndian.Uint32(b[10:])})
	}
	return t
}

// withTimers is the row with other timers.
func (c conversation) withTimers(t timers) conversation {
	said := c.said()
	out := append(make(conversation, 0, len(c)+timersMaxLen), c[:c.timersAt()]...)
	out[atRowFlags] &^= flagTimed
	if t.due != 0 || !slices.Equal(t.terms, noTimers().terms) {
		out[atRowFlags] |= flagTimed
		out = appendU32(appendU16(out, uint16(timersSize+len(t.terms)*termSize)), t.due)
		for _, m := range t.terms {
			out = appendU32(append40(append40(out, uint64(m.From)), uint64(m.To)), m.seconds)
		}
	}
	binary.LittleEndian.PutUint16(out[atTexts:], uint16(len(out)-conversationSize+len(said)))
	return append(out, c[conversationSize+c.texts()-len(said):]...)
}

// hasTimers reports whether the timers of a row are whole, if it has some.
func (c conversation) hasTimers() bool {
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
	t, next := c.timers(), parley.Seq(1)
	for i, m := range t.terms {
		if m.From < next || (m.To == 0) != (i == len(t.terms)-1) || m.To != 0 && m.Empty() {
			return false
		}
		next = m.To + 1
	}
	return len(t.terms) > 0
}

// set has messages stay for so many seconds that are sent from now on. The one that says so
// follows the last, and goes by the timer before.
func (t *timers) set(seconds uint32, last parley.Seq) {
	open := &t.terms[len(t.terms)-1]
	if open.To = last + 1; open.From > last {
		t.terms = t.terms[:len(t.terms)-1]
	}
	t.terms = append(t.terms, term{parley.SeqRange{From: last + 2}, seconds})
	t.join()
}

// join makes one of neighbours of one timer.
func (t *timers) join() {
	for i := len(t.terms) - 1; i > 0; i-- {
		if t.terms[i-1].seconds == t.terms[i].seconds {
			t.terms[i-1].To = t.terms[i].To
			t.terms = slices.Delete(t.terms, i, i+1)
		}
	}
}

// expired takes note that messages have; it is false where they are not the first of a term.
func (t *timers) expired(r parley.SeqRange) bool {
	if r.From == 0 {
		return true
	}
	i := slices.IndexFunc(t.terms, func(m term) bool { return m.From == r.From && (m.To == 0 || r.To <= m.To) })
	if i < 0 {
		return false
	}
	if m := &t.terms[i]; m.To == r.To {
		t.terms = slices.Delete(t.terms, i, i+1)
		t.join()
	} else {
		m.From = r.To + 1
	}
	return true
}

// over reports whether the time of a message is over that was sent at some time.
func (t *timers) over(s parley.Seq, at, now int64, retention uint32) bool {
	for _, m := range t.terms {
		if s >= m.From && (m.To == 0 || s <= m.To) {
			life := least(m.seconds, retention)
			return life != 0 && ends(at, life) <= now
		}
	}
	return false
}

// least is the shorter one of two times, of which 0 is for ever.
func least(a, b uint32) uint32 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// ends is when a message expires.
func ends(at int64, life uint32) int64 { return at + int64(life)*1_000_000 }

// minuteAfter is the first minute that begins at a time or after it.
func minuteAfter(micros int64) uint32 { return uint32((micros + minuteMicros - 1) / minuteMicros) }

const minuteMicros = 60_000_000

// schedule has a conversation looked at once the message expires that was just sent, unless it
// is before.
func schedule(tx *engine.Tx, at *engine.Conversation, row conversation, retention uint32) conversation {
	life := least(row.timer(), retention)
	if life == 0 {
		return row
	}
	if row.timerBytes() == nil {
		t := noTimers()
		t.due = minuteAfter(ends(tx.Time(), life))
		tx.Plan(at, 0, t.due)
		return replace(tx, at, row.withTimers(t))
	}
	b, due := row.timerBytes(), minuteAfter(ends(tx.Time(), life))
	if was := binary.LittleEndian.Uint32(b); was == 0 || due < was {
		tx.Plan(at, was, due)
		binary.LittleEndian.PutUint32(b, due)
	}
	return row
}

// setTimer has messages that are sent from now on stay for a time, or for ever.
func (m *Machine) setTimer(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, actor, seconds := d.conversation(), d.user(), d.u32()
	if !d.whole() || seconds != 0 && (seconds < uint32(TimerMin/time.Second) || seconds > uint32(TimerMax/time.Second)) {
		return refuse(parley.BadRequest)
	}
	at, by, code := authorized(tx, c, id, actor, toTime)
	switch {
	case code != parley.OK:
		return refuse(code)
	case !by.none() && by.flag(flagBlocks):
		return refuse(parley.NotAllowed)
	case !by.none() && m.obeyed(tx).refuseBlocked && by.isBlocked():
		return refuse(parley.Blocked)
	case by.row.timer() == seconds:
		return engine.Result{Repeat: true, Version: by.row.version()}
	}
	t := by.row.timers()
	t.set(seconds, at.Last())
	if seconds != 0 && len(t.terms) > termsMax {
		return refuse(parley.TooLarge)
	}
	seq := tx.Link(at, by.row.ordinal())
	was := t.due
	t.due = minuteAfter(tx.Time()) + 1 // terms in which nothing was sent are found then
	tx.Plan(at, was, t.due)
	row := replace(tx, at, conversation(at.Row()).withTimers(t))
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c})
}

// SetTimer has messages of a conversation disappear for everybody so long after they were
// sent, from an hour to a year, by the second; 0 ends that. It holds for those that are sent
// from now on. In a group whoever may rename it may, in a direct conversation both.
func (s *Service) SetTimer(ctx context.Context, by parley.Identity, c parley.ConversationID, d time.Duration) error {
	if d != 0 && (d < TimerMin || d > TimerMax) {
		return fmt.Errorf("%w: disappearing-message timer is %v, must be 0 or from %v to %v", parley.BadRequest, d, TimerMin, TimerMax)
	}
	return s.appendTo(ctx, by, c, kindTimer, appendU32(appendActor(nil, c, by.User), uint32(d/time.Second)))
}
