package client

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/layer"
	"github.com/parleychat/parley/wire"
)

// lane is the outbox of one conversation. Its drafts go out pipelined: several
// are on their way at once, in the order of their numbers.
//
// What the server promises is the rule that the whole file rests on: of a
// stream it takes number n+1 only after n. So when a draft is refused, those
// behind it that are already on their way are refused too, with retry_in_order,
// and none of them overtakes it. After any refusal the lane therefore sends
// nothing, waits until all that is on its way is answered, and then does what
// the worst answer asks for (see plan).
//
// A number may be used again only when nothing that was ever written under it
// can still arrive. Bytes of an earlier connection can, after the client has
// given it up: they may lie in a buffer of the server's. After unavailable, too,
// nobody knows. So a number that was freed by a refusal is used again only inside
// the connection in which every draft behind it was written for the first time,
// and was refused for certain. In every other case the rest of the lane moves to a
// new stream: in the old one the freed number stays empty for ever, and so nothing
// late is taken there.
type lane struct {
	Lane
	drafts []*draft // queued, in the order of their numbers

	sent     int // of drafts, how many have been written in this session
	inFlight int // unanswered sends and searches of this session
	plan     plan
	freed    parley.Number // the lowest number that a refusal has freed
	until    time.Time     // nothing is done before
	attempts int           // refusals to retry in a row
	queued   bool          // in Client.busy
	slow     bool          // slow mode has refused a draft, so the rest go one at a time
}

// plan is what a lane does once all that is on its way is answered; of two, the
// higher.
type plan uint8

const (
	planNone     plan = iota
	planResend        // send all that is unanswered again, under the same numbers
	planRenumber      // a draft was refused for good: those behind it move up
	planFind          // look for each draft at the server; what is not there goes to a new stream
)

// draft is a draft of the outbox, with what is not stored.
type draft struct {
	Draft
	generation uint64 // in which it is stored as it stands here; it is written only after
	written    bool   // under its number, and not refused for certain since: it may be at the server
	earlier    bool   // was written before the last time, too, and that copy may be stored, or still arrive
	refused    *Refusal
}

// oldest is the id of the lane's first draft, 0 if it has none.
func (l *lane) oldest() uint64 {
	if len(l.drafts) == 0 {
		return 0
	}
	return l.drafts[0].ID
}

// lane is the outbox of a conversation, made if there is none. c.mu is held.
func (c *Client) lane(id parley.ConversationID) *lane {
	l := c.lanes[id]
	if l == nil {
		l = &lane{Lane: Lane{Conversation: id, Stream: c.meta.Stream, Next: 1}}
		c.lanes[id] = l
	}
	return l
}

// store has a lane and drafts of it stored. c.mu is held.
func (c *Client) storeLane(l *lane, drafts ...*draft) {
	p := c.change()
	p.lanes[l] = true
	for _, d := range drafts {
		d.generation = p.generation
		p.drafts[d.ID] = d
	}
}

// enqueue gives a lane its turns.
func (c *Client) enqueue(l *lane) {
	if !l.queued && (len(l.drafts) > 0 || l.plan != planNone) {
		l.queued = true
		c.busy = append(c.busy, l)
	}
}

// sendable reports whether a draft could be written now. c.mu is held.
func (c *Client) sendable() bool {
	now := time.Now()
	for _, l := range c.busy {
		if c.session.gate(l) == layer.Closed {
			continue
		}
		if l.plan == planNone && l.sent < len(l.drafts) || l.plan != planNone && !now.Before(l.until) {
			return true
		}
	}
	return false
}

// pump writes drafts while the window has room, one of each lane in turn. Only
// what is durable is written: after a crash the same number must have the same
// body. c.mu is held.
func (c *Client) pump() {
	s := c.session
	if s == nil || c.meta.Restoring || s.leaving != nil {
		return
	}
	now := time.Now()
	if now.Before(s.sendAt) {
		c.attend(s.sendAt)
		return
	}
	for idle := 0; idle < len(c.busy) && s.sends < s.window && s.leaving == nil; {
		l := c.busy[0]
		c.busy = c.busy[1:]
		worked := c.turn(s, l, now)
		if len(l.drafts) == 0 && l.plan == planNone {
			l.queued, l.slow = false, false
			continue
		}
		c.busy = append(c.busy, l)
		if worked {
			idle = 0
		} else {
			idle++
		}
	}
}

// turn does one thing for a lane, and reports whether it did.
func (c *Client) turn(s *session, l *lane, now time.Time) bool {
	if l.plan != planNone {
		if l.inFlight > 0 {
			return false
		}
		if now.Before(l.until) {
			c.attend(l.until)
			return false
		}
		c.follow(s, l)
		return true
	}
	if l.sent == len(l.drafts) {
		return false
	}
	if l.Stream == 0 {
		c.assign(l, c.meta.Stream, 1)
		return true
	}
	d := l.drafts[l.sent]
	if d.generation > c.applied || s.gate(l) != layer.Open || c.awaitsComparison(d) {
		return false
	}
	if l.inFlight > 0 && l.slow {
		return false
	}
	d.earlier = d.earlier || d.written
	d.written = true
	l.sent++
	l.inFlight++
	s.sends++
	s.ask(sendOf(&d.Draft), func(m *wire.ServerMessage) { c.answered(s, l, d, m) })
	return true
}

// follow carries out the plan of a lane that has nothing on its way.
func (c *Client) follow(s *session, l *lane) {
	late := func(d *draft) bool { return d.Number > l.freed && (d.written || d.earlier) }
	if l.plan == planRenumber && slices.ContainsFunc(l.drafts, late) {
		l.plan = planFind // what may still arrive of them must find the gap still there
	}
	p := l.plan
	if p == planFind {
		c.find(s, l, 0)
		return
	}
	l.plan, l.sent = planNone, 0
	if p == planRenumber {
		c.assign(l, l.Stream, l.freed)
	}
}

// assign gives the drafts of a lane a stream, and numbers from one on. Those in
// front of it keep theirs: a number that is missing between them may be a
// message's.
func (c *Client) assign(l *lane, stream parley.StreamID, from parley.Number) {
	l.sent, l.freed, l.Broken = 0, 0, false
	l.Stream, l.Next = stream, from
	for _, d := range l.drafts {
		if d.Number < from {
			continue
		}
		d.Stream, d.Number = stream, l.Next
		d.written, d.earlier = false, false
		l.Next++
	}
	c.storeLane(l, l.drafts...)
}

// answered takes the answer to a draft; nil when the connection ended first.
func (c *Client) answered(s *session, l *lane, d *draft, m *wire.ServerMessage) {
	if m == nil {
		return // see lost
	}
	l.inFlight--
	s.sends--
	switch {
	case d.Status != Queued: // settled by its own message, which came before
	case m.Sent != nil:
		l.attempts = 0
		s.window = min(s.window+1, s.windowMax)
		c.arrived(l, d, m.Sent)
	case m.Error != nil:
		d.written = parley.Code(m.Error.Code) == parley.Unavailable // with which it may have been stored
		c.refusedSend(s, l, d, refusalOf(m.Error))
	default:
		c.log.Warn("unexpected reply to a send", "answer", m)
		l.plan = max(l.plan, planResend)
	}
	c.enqueue(l)
	c.pump()
}

// refusedSend decides what a refusal asks for.
func (c *Client) refusedSend(s *session, l *lane, d *draft, r *Refusal) {
	c.refusedByControl(l.Conversation, r.Code)
	switch {
	case r.Code == parley.NumberReused:
		// Something else is stored under this number. The number is used up, so
		// those behind it are not held up.
		c.fail(l, d, r)
	case r.Code == parley.ResendUnknown:
		l.plan = planFind
	case r.Code == parley.RetryInOrder:
		if !l.Broken && r.Expected < l.drafts[0].Number {
			// The server knows less of the stream than was acknowledged.
			l.plan = planFind
		}
		c.retry(l, r)
	case r.Code == parley.SlowMode:
		c.slowLane(l, r.RetryAfter)
	case r.Code.Retry():
		if r.Code == parley.Overloaded {
			s.slowDown(r.RetryAfter)
		}
		c.retry(l, r)
	case r.Code == parley.Revoked:
		l.plan = max(l.plan, planResend) // of a session that ends now
		c.giveUp(fmt.Errorf("%w: %w", ErrRevoked, r))
	case r.Code >= 3000:
		s.renew("authentication required")
		c.retry(l, r)
	case d.earlier:
		// It may have been stored before, when it would have been taken, or be
		// stored now. That is looked up before it counts as failed.
		d.refused = r
		l.Broken = true
		l.plan = planFind
		l.until = time.Now().Add(c.o.lateWait)
		c.attend(l.until)
		c.storeLane(l)
	default:
		if l.freed == 0 || d.Number < l.freed {
			l.freed = d.Number
		}
		l.Broken = true
		l.plan = max(l.plan, planRenumber)
		c.fail(l, d, r)
	}
}

// retry has a lane send again what is unanswered, after a pause. Those behind a
// refused draft come back with retry_in_order, which is no reason to wait: only
// when it happens again and again.
func (c *Client) retry(l *lane, r *Refusal) {
	if l.plan == planNone {
		l.attempts++ // the first refusal of this round
	}
	l.plan = max(l.plan, planResend)
	if r.Code == parley.RetryInOrder && l.attempts <= roundsAtOnce {
		return
	}
	if until := time.Now().Add(max(r.RetryAfter, c.o.backoff(l.attempts))); until.After(l.until) {
		l.until = until
	}
	c.attend(l.until)
}

// roundsAtOnce is how often retry_in_order is followed without a pause.
const roundsAtOnce = 4

// arrived makes a draft a message. One that had arrived before, of which the receipt says
// no version, may have been changed since.
func (c *Client) arrived(l *lane, d *draft, w *wire.Sent) {
	m := Message{
		Conversation: d.Conversation, Seq: parley.Seq(w.Seq), From: c.meta.User, Stream: d.Stream, Number: d.Number,
		Kind: d.Kind, At: timeOf(w.At), Body: d.Body, Extras: d.Extras,
	}
	c.sentAs(l, d, m.Seq, m.At)
	v := c.known(d.Conversation)
	if c.take(v, m, 0) {
		v.heldAsOf(parley.Version(w.Version))
	}
	if m.Thread > 0 {
		v.replied(parley.Version(w.Version))
	}
	c.grown(v)
}

// sentAs takes a draft out of its lane: it is the message seq now.
func (c *Client) sentAs(l *lane, d *draft, seq parley.Seq, at time.Time) {
	c.leave(l, d)
	c.typingEnded(d.Conversation)
	c.waitingBytes -= d.size()
	c.waiting--
	d.Status, d.Seq, d.At, d.Body, d.Metadata, d.Card = Sent, seq, at, nil, "", ""
	c.storeLane(l, d)
	c.tell(note{kind: noteDraft, draft: d.ID})
	c.sent = append(c.sent, d.ID)
	if len(c.sent) > sentMax {
		old := c.sent[0]
		c.sent = c.sent[1:]
		delete(c.drafts, old)
		p := c.change()
		p.changes.Dropped = append(p.changes.Dropped, old)
		c.notes.forget(note{kind: noteDraft, draft: old})
	}
}

// sentMax is how many drafts that were sent are kept, for their status.
const sentMax = 1000

// fail takes a draft out of its lane with the server's reason.
func (c *Client) fail(l *lane, d *draft, r *Refusal) {
	c.leave(l, d)
	d.Status, d.Code, d.Reason = Failed, r.Code, r.Message
	c.storeLane(l, d)
	c.tell(note{kind: noteDraft, draft: d.ID})
}

// leave takes a draft out of its lane.
func (c *Client) leave(l *lane, d *draft) {
	i := slices.Index(l.drafts, d)
	if i < 0 {
		return
	}
	l.drafts = slices.Delete(l.drafts, i, i+1)
	if i < l.sent {
		l.sent--
	}
}

// find looks at the server for the drafts of a lane, from the nth on, one after
// the other. What was stored is settled; what was not has failed if it was
// refused, and else goes to a new stream.
func (c *Client) find(s *session, l *lane, n int) {
	if s.leaving != nil {
		return // the plan stands
	}
	for n < len(l.drafts) && !l.drafts[n].written && !l.drafts[n].earlier {
		n++
	}
	if n == len(l.drafts) {
		c.restream(s, l)
		return
	}
	d := l.drafts[n]
	l.inFlight++
	s.sends++
	q := &wire.FindSent{Conversation: bytes.Clone(d.Conversation[:]), Stream: uint64(d.Stream), Number: uint32(d.Number)}
	s.ask(&wire.Request{FindSent: q}, func(m *wire.ServerMessage) {
		if m == nil {
			return
		}
		l.inFlight--
		s.sends--
		c.found(s, l, d, n, m)
		c.enqueue(l)
		c.pump()
	})
}

// found takes the answer to a search.
func (c *Client) found(s *session, l *lane, d *draft, n int, m *wire.ServerMessage) {
	switch {
	case d.Status != Queued: // settled meanwhile
	case m.Sent != nil:
		c.arrived(l, d, m.Sent)
	case m.Error != nil && parley.Code(m.Error.Code).Retry() && parley.Code(m.Error.Code) != parley.ResendUnknown:
		c.retry(l, refusalOf(m.Error))
		return // the plan stands: all over again, later
	case d.refused != nil:
		c.fail(l, d, d.refused)
	default:
		d.written, d.earlier = false, false
		n++
	}
	c.find(s, l, n)
}

// restream moves a lane to the stream that this session was given. Where the
// lane uses that one already, another login gives another.
func (c *Client) restream(s *session, l *lane) {
	stream := parley.StreamID(s.welcome.Stream)
	if stream == l.Stream {
		s.renew("a new stream is needed")
		return
	}
	l.plan = planNone
	c.assign(l, stream, 1)
	c.useStream(stream)
}

// streamsMax bounds the streams that a device remembers to have used.
const streamsMax = 64

// useStream makes a stream that of conversations to come.
func (c *Client) useStream(stream parley.StreamID) {
	c.meta.Stream = stream
	if !slices.Contains(c.meta.Streams, stream) {
		c.meta.Streams = append(c.meta.Streams, stream)
		if len(c.meta.Streams) > streamsMax {
			c.meta.Streams = slices.Delete(c.meta.Streams, 0, 1)
		}
	}
	c.putMeta()
}

// lost prepares the lanes for the next session: nothing is on its way any more,
// and what was may have arrived.
func (c *Client) lost() {
	for _, l := range c.lanes {
		l.sent, l.inFlight = 0, 0
		if l.Broken {
			l.plan = planFind
		} else if l.plan != planFind {
			l.plan = planNone
		}
		if l.slow { // the server says again how long to wait
			l.until = time.Time{}
		}
		c.enqueue(l)
	}
}

// own matches a message with the draft that it was: its receipt may have been
// lost, or its refusal been given to a repeat while the first was still on its
// way. c.mu is held.
func (c *Client) own(m *Message) {
	if m.From != c.meta.User || m.Notice || !slices.Contains(c.meta.Streams, m.Stream) {
		return
	}
	changed := m.Deleted || !m.EditedAt.IsZero()
	is := func(d *draft) bool {
		// The number of a refused draft is used again, perhaps for the same text alone.
		extras := d.Code == parley.OK || d.Card == m.Card && d.MentionsEveryone == m.MentionsEveryone && d.Thread == m.Thread
		return d.Stream == m.Stream && d.Number == m.Number && d.Kind == m.Kind &&
			(bytes.Equal(d.Body, m.Body) && extras || changed && d.Code != parley.NumberReused)
	}
	l := c.lane(m.Conversation)
	for _, d := range l.drafts {
		if is(d) && (d.written || d.earlier) {
			c.sentAs(l, d, m.Seq, m.At)
			return
		}
	}
	if c.waiting == len(l.drafts) {
		return // no draft has failed
	}
	for _, d := range c.drafts {
		if d.Status == Failed && d.Code != parley.OK && d.Conversation == m.Conversation && is(d) {
			d.Code, d.Reason = parley.OK, ""
			c.sentAs(l, d, m.Seq, m.At)
			return
		}
	}
}
