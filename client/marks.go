package client

import (
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

const (
	// marksWait is how long an acknowledgement waits for others to ride along.
	marksWait = 5 * time.Millisecond
	// In a group of largeGroup or more members nobody sees delivered marks, which only stop
	// notifications. So they are sent at most once in deliveredInterval.
	largeGroup        = 50
	deliveredInterval = 100 * time.Millisecond
	// marksMax bounds the marks of one acknowledgement.
	marksMax = 256
	// unansweredMax is how many requests of marks go without an ID before one asks for a reply. It
	// limits what the server holds for this session during a failover.
	unansweredMax = 15
)

// MarkRead says that the user has seen every message up to a sequence; 0 means
// all that the device has heard of. A lower one than before changes nothing. It
// is told to the server at once, or when there is a connection again.
//
// Any call also stops counting the messages in [Conversation.Unseen] up to that sequence,
// and reads the threads that have no unread reply after it.
func (c *Client) MarkRead(id parley.ConversationID, seq parley.Seq) error {
	return c.markRead(id, seq, false)
}

func (c *Client) markRead(id parley.ConversationID, seq parley.Seq, timelineOnly bool) error {
	defer c.pin(id, true)()
	c.mu.Lock()
	if err := c.usable(); err != nil {
		c.mu.Unlock()
		return err
	}
	v := c.conversations[id]
	if v == nil {
		c.mu.Unlock()
		return ErrUnknown
	}
	if seq == 0 || seq > v.Last {
		seq = v.Last
	}
	if c.layer != nil {
		c.layer.Marked(id, seq)
	}
	seen := c.dropUnseen(v, parley.SeqRange{From: 1, To: seq})
	if !timelineOnly && c.markThreads(v, seq) {
		seen = true
	}
	if seq <= v.Marks.Read && seen {
		p := c.change()
		c.mu.Unlock()
		return c.await(p)
	}
	if seq <= v.Marks.Read {
		c.mu.Unlock()
		return nil
	}
	// The server takes the flag away as well, and does not always tell this device.
	v.Marks.Read, v.MarkedUnread = seq, false
	v.TimelineOnly = timelineOnly
	v.clearIfRead()
	messages := ranges(v.Held).within(parley.SeqRange{From: seq + 1, To: v.Counted})
	c.put(v)
	p := c.change()
	c.mu.Unlock()
	if err := c.await(p); err != nil {
		return err
	}
	return c.countRead(v, seq, messages)
}

// countRead follows with the counts: what counts up to the mark is what counts
// in all, less what the messages behind it add. Where the device does not hold
// all of those, the server's answer brings the counts.
func (c *Client) countRead(v *conversation, seq parley.Seq, behind ranges) error {
	var counting, own, gone, blocked uint64
	mentions := 0
	held := behind.size()
	if held <= MessagesMax {
		for _, r := range behind {
			messages, err := c.store.Messages(v.ID, r, MessagesMax)
			if err != nil {
				return err
			}
			c.mu.Lock()
			for i := range messages {
				t := c.tallyOf(v, &messages[i], 0)
				if t.counts {
					counting++
				}
				switch {
				case t.counts && t.own:
					own++
				case t.counts && messages[i].Deleted:
					gone++
				}
				if t.names {
					mentions++
				}
				if t.blocked {
					blocked++
				}
			}
			c.mu.Unlock()
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	end := seq + parley.Seq(held)                                                       // what was looked at, if it is without a gap
	hidden := len(ranges(v.Hidden).within(parley.SeqRange{From: seq + 1, To: end})) > 0 // they count, and are not here
	if v.Marks.Read == seq && v.Counted == end && uint64(v.Counts.Ordinal) >= counting && held <= MessagesMax && !hidden {
		v.Counts.ReadOrdinal = v.Counts.Ordinal - parley.Ordinal(counting)
		v.Counts.OwnAtRead = v.Counts.Own - own
		v.Counts.Gone, v.UnreadBlocked = gone, blocked
		v.setMentions(mentions)
		c.put(v)
	} else {
		c.askState(v)
	}
	c.dueMarks(v)
	return nil
}

// dueMarks has acknowledgements of conversations sent soon, together with
// others. c.mu is held.
func (c *Client) dueMarks(of ...*conversation) {
	for _, v := range of {
		if len(v.ThreadMarks) > 0 {
			c.threadMarked[v] = true
			c.attend(time.Now().Add(marksWait))
		}
		if v.mark() != nil && !c.unmarked[v] {
			c.unmarked[v], v.unmarkedAt = true, time.Now()
		}
	}
	if c.session != nil && len(c.unmarked) > 0 {
		c.attend(time.Now().Add(c.marksDelay()))
	}
}

// marksDelay is how long the most urgent acknowledgement may wait. c.mu is held.
func (c *Client) marksDelay() time.Duration {
	delay := deliveredInterval
	for v := range c.unmarked {
		delay = min(delay, deliveredInterval-time.Since(v.markedAt))
		if delay <= marksWait || v.Present < largeGroup || v.Marks.Read > max(v.Confirmed.Read, v.sentMarks.Read) {
			return marksWait
		}
	}
	return delay
}

// mark is what the server is to be told, nil if it knows. Delivered is the end
// of what is durable here without a gap. One's own messages alone are no reason
// to tell: nobody waits for their tick.
func (v *conversation) mark() *wire.Mark {
	if !v.stated() || v.Left || len(v.Doubt) > 0 {
		return nil
	}
	known := parley.Watermarks{
		Delivered: max(v.Confirmed.Delivered, v.sentMarks.Delivered),
		Read:      max(v.Confirmed.Read, v.sentMarks.Read),
	}
	arrived := v.Kind != parley.Channel && v.durable > known.Delivered && v.foreign > known.Delivered
	if !arrived && v.Marks.Read <= known.Read {
		return nil
	}
	id := v.ID
	return &wire.Mark{
		Conversation: id[:], Delivered: uint64(max(v.durable, known.Delivered)), Read: uint64(v.Marks.Read), TimelineOnly: v.TimelineOnly,
	}
}

// sendMarks sends the marks that the server does not know. They normally go without a request ID,
// so the server replies only if it fails. Silence proves nothing, so a later request with an ID
// repeats all unconfirmed marks, and nothing more is sent until its reply. Unlike in the TypeScript
// SDK, a timer sends that request even without new marks, because Conversation.Confirmed is public
// and must catch up. c.mu is held.
func (c *Client) sendMarks(s *session) {
	c.sendThreadMarks(s)
	if s.acknowledging > 0 || c.meta.Restoring || len(c.unmarked)+len(s.unconfirmed) == 0 {
		return
	}
	maps.DeleteFunc(s.unconfirmed, func(v *conversation, _ bool) bool { return v.Left || c.conversations[v.ID] != v })
	now := time.Now()
	if now.Before(s.marksAt) {
		c.attend(s.marksAt)
		return
	}
	if len(s.unconfirmed) == 0 {
		s.confirmAt = now.Add(c.o.confirmWait)
	}
	marks := c.takeMarks(s, now)
	if len(s.unconfirmed) == 0 {
		return
	}
	if c.settling > 0 || !now.Before(s.confirmAt) || len(s.unconfirmed) == marksMax || len(marks) > 0 && !s.mayGoUnanswered() {
		c.confirmMarks(s)
		return
	}
	if len(marks) > 0 {
		s.unanswered++
		s.hints = append(s.hints, &wire.Request{Acknowledge: &wire.Acknowledge{Marks: marks}})
		s.signal()
	}
	c.attend(s.confirmAt)
}

// mayGoUnanswered reports whether another request of marks may go without an ID. Such requests
// count against the server's requests_max too, so they get only a small part of it.
func (s *session) mayGoUnanswered() bool {
	most := int(s.welcome.RequestsMax)
	return s.unanswered < unansweredMax && (most == 0 || s.unanswered < most/8)
}

// takeMarks returns the new marks and records them as sent, as long as one request can confirm all.
func (c *Client) takeMarks(s *session, now time.Time) (marks []*wire.Mark) {
	for v := range c.unmarked {
		if len(s.unconfirmed) == marksMax {
			break
		}
		if until := v.unmarkedAt.Add(c.o.readWait); now.Before(until) && c.expectsRead(v) {
			c.attend(until)
			continue
		}
		delete(c.unmarked, v)
		m := s.clearedMark(v)
		if m == nil || c.conversations[v.ID] != v {
			continue
		}
		marks = append(marks, m)
		s.unconfirmed[v], v.markedAt = true, now
		v.sentMarks = parley.Watermarks{Delivered: parley.Seq(m.Delivered), Read: parley.Seq(m.Read)}
		if v.sentMarks.Delivered > v.Marks.Delivered {
			v.Marks.Delivered = v.sentMarks.Delivered
			c.putLater(v)
		}
	}
	return marks
}

// expectsRead reports whether a read mark is likely to follow the delivered mark, so that one request can carry both.
func (c *Client) expectsRead(v *conversation) bool {
	return c.settling == 0 && v.Marks.Read <= max(v.Confirmed.Read, v.sentMarks.Read) && slices.Contains(c.people.watched, v.ID)
}

// confirmMarks sends all unconfirmed marks in a request with an ID.
func (c *Client) confirmMarks(s *session) {
	marks := make([]*wire.Mark, 0, len(s.unconfirmed))
	for v := range s.unconfirmed {
		id := v.ID
		marks = append(marks, &wire.Mark{
			Conversation: id[:], Delivered: uint64(v.sentMarks.Delivered), Read: uint64(v.sentMarks.Read), TimelineOnly: v.TimelineOnly,
		})
	}
	s.acknowledging++
	s.ask(&wire.Request{Acknowledge: &wire.Acknowledge{Marks: marks}}, func(m *wire.ServerMessage) {
		s.acknowledging--
		switch {
		case m == nil:
			return
		case m.Done != nil:
			c.confirmed(s)
		case parley.Code(m.Error.GetCode()).Retry():
			c.marksRefused(s, m.Error)
			return
		default: // the server took the marks that it could, and the next session tries the others once more
			c.log.Debug("acknowledgement rejected", "error", m.Error)
		}
		clear(s.unconfirmed)
		s.unanswered = 0
		c.dueMarks()
	})
}

// confirmed takes note of what the server knows now.
func (c *Client) confirmed(s *session) {
	for v := range s.unconfirmed {
		if c.conversations[v.ID] != v {
			continue
		}
		read := v.sentMarks.Read > v.Confirmed.Read
		v.Confirmed.Delivered = max(v.Confirmed.Delivered, v.sentMarks.Delivered)
		v.Confirmed.Read = max(v.Confirmed.Read, v.sentMarks.Read)
		if read {
			c.put(v)
		} else {
			c.putLater(v)
		}
	}
}

// putLater is put for a delivered mark. The server accepts a mark twice, so the copy here needs no
// disk write of its own. It is stored with the conversation's next change, or by Close.
func (c *Client) putLater(v *conversation) {
	v.unsaved = true
	c.tell(note{kind: noteChanged, conversation: v.ID})
}

// marksRefused has the unconfirmed marks sent again with an ID, after a backoff if the error is
// retryable. An error without a request ID may also be that of a typing hint. c.mu is held.
func (c *Client) marksRefused(s *session, w *wire.Error) {
	if len(s.unconfirmed) == 0 {
		return
	}
	s.confirmAt = time.Now()
	if parley.Code(w.Code).Retry() {
		s.marksAt = s.confirmAt.Add(max(c.o.backoff(2), time.Duration(w.RetryAfterMs)*time.Millisecond))
	}
	c.attend(s.confirmAt)
}
