package sockets

import (
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// read takes what a connection has.
func (c *clients) read(u *client) {
	c.now = time.Since(c.began)
	b, err := c.receive(u)
	if err != nil {
		c.broken(u)
		return
	}
	if len(b) == 0 {
		return
	}
	c.tally.Reads++
	if d := c.device(u); d != nil {
		c.deviceHears(d)
	}
	if u.state == shaking {
		b = c.shake(u, b)
	}
	turn := u.turn
	for u.state > shaking && u.turn == turn {
		h, payload, rest, whole, err := nextFrame(b)
		if err != nil {
			c.flaws.add(altered, "user %d: %v", u.number, err)
			c.dropped(u)
			return
		}
		if !whole {
			break
		}
		b = rest
		c.frame(u, h, payload)
	}
	if u.turn == turn && u.fd != 0 {
		u.in = keep(u.in, b)
	}
}

func (c *clients) frame(u *client, h wire.Header, payload []byte) {
	switch h.Opcode {
	case wire.OpPing:
		u.out = appendMasked(u.out, wire.OpPong, payload, c.mask())
		c.touch(u)
	case wire.OpPong:
	case wire.OpClose:
		code, reason, err := wire.ParseClose(payload)
		if err != nil || !code.Retry() {
			c.flaws.add(disconnected, "user %d: closed with %v, %q", u.number, code, reason)
		}
		c.course.count(fmt.Sprintf("close_%d", code))
		_, _, _ = c.transmit(u, appendMasked(nil, wire.OpClose, payload, c.mask())) // the connection is closing anyway
		c.dropped(u)
	default:
		if c.Serves == Chat && c.room == nil && h.Fin && len(payload) > 0 {
			payload = c.takeCommon(u, payload)
			if len(payload) == 0 {
				return
			}
		}
		messages, err := c.decoder.Decode(wire.Binary, payload)
		if err != nil || !h.Fin {
			c.flaws.add(altered, "user %d: invalid frame %+v: %v", u.number, h, err)
			return
		}
		c.tally.Frames += uint64(len(messages))
		for _, m := range messages {
			c.take(u, m)
		}
	}
}

func (c *clients) take(u *client, m *wire.ServerMessage) {
	t := u.talk
	switch d := c.device(u); {
	case d != nil && c.deviceTake(u, d, m):
	case c.room != nil:
		c.viewerTake(u, m)
	case m.ReplyTo != 0:
		c.reply(u, m)
	case m.Message != nil:
		u.pushes++
		c.pushed(u, m.Message)
	case m.Marks != nil:
		u.pushes++
		c.heard(t, m.Marks.Delivered)
	case m.State != nil:
		u.pushes++
	case m.Check != nil:
		c.check(u, m.Check.Pushes)
	case m.Welcome != nil:
		if t.stream == 0 && c.sends(u) {
			t.stream = m.Welcome.Stream // it is kept for as long as the outbox
		}
		c.enter(u)
	case m.GoingAway != nil:
		c.goAway(u, time.Duration(m.GoingAway.RetryAfterMs)*time.Millisecond)
	case m.Error != nil:
		u.owes = true // a receipt was refused; another one says it all
		c.refused(u, idMarks, m.Error)
	}
}

// The ids of requests. Those of sends are their number below the turn of their
// conversation, which is never 0.
const (
	idCreate  = 1
	idHistory = 2
	idState   = 3
	idGather  = 4
	idMarks   = 5
	idSends   = 1 << 24
)

func (c *clients) reply(u *client, m *wire.ServerMessage) {
	t := u.talk
	switch {
	case m.Error != nil:
		c.refusedRequest(u, m.ReplyTo, m.Error)
	case m.ReplyTo == answerAny && c.Serves == Frames:
		c.acknowledged(t, t.acked+1, 0)
	case m.ReplyTo >= idSends && m.Sent != nil:
		c.acknowledged(t, t.numbered(m.ReplyTo), m.Sent.Seq)
	case m.ReplyTo == idMarks && m.Done != nil:
		u.receipts = 0
		c.touch(u)
	case m.ReplyTo == idCreate:
		c.created(t, m)
	case m.ReplyTo == idGather:
		c.gathered(t, followsTogether)
	case m.ReplyTo == idHistory && m.Page != nil:
		c.page(u, m.Page)
	case m.ReplyTo == idState && m.State != nil && m.State.Peer != nil:
		c.heard(t, m.State.Peer.Delivered)
	default:
		c.flaws.add(altered, "user %d: unexpected reply to %#x: %v", u.number, m.ReplyTo, m)
	}
}

// numbered is the number of which an id has the lower bits: one of those on their
// way, or before.
func (t *conversation) numbered(id uint32) uint32 {
	return t.top - (t.top-id)&(idSends-1)
}

func (c *clients) acknowledged(t *conversation, number uint32, seq uint64) {
	if number > t.top {
		c.flaws.add(doubled, "conversation %d: message %d was acknowledged but never sent", t.index, number)
		return
	}
	if c.Serves == Chat && seq != t.base+uint64(number) {
		c.flaws.add(altered, "conversation %d: message %d has sequence %d, want %d", t.index, number, seq, t.base+uint64(number))
	}
	f := t.flight(number)
	if number <= t.acked || f.acked {
		return // it was sent twice, and has two answers
	}
	f.acked = true
	c.tally.Acknowledged++
	c.ack.record(c.now - f.at)
	if d := c.device(c.sender(t)); d != nil {
		c.course.acknowledged(f.at, c.now)
		c.deviceSent(c.sender(t), d)
	}
	for t.acked < t.top && t.flight(t.acked+1).acked {
		t.acked++
	}
	c.advance(t)
}

// refusedRequest takes a refusal. What may be tried again is.
func (c *clients) refusedRequest(u *client, id uint32, e *wire.Error) {
	t := u.talk
	switch {
	case id == idCreate:
		t.asked = true
	case id == idGather:
		t.gathers = true
	case id == idHistory:
		u.pulling, u.misses = false, true
	case id == idMarks:
		u.owes, u.receipts = true, confirmEvery-1
	case id == idState:
		u.asks = true
	case id>>24 != uint32(t.turn):
		return // it was sent again since, and that will be answered
	case parley.Code(e.Code) == parley.RetryInOrder:
		if e.Expected <= t.acked {
			c.flaws.add(lost, "conversation %d: the server expects message %d but has acknowledged %d", t.index, e.Expected, t.acked)
		}
		c.countRefusal(requestName(id), e)
		t.sendAgain(e.Expected)
		c.touch(u)
		return
	default:
		t.sendAgain(t.numbered(id))
		t.holds = c.now + patience(e)
	}
	c.refused(u, id, e)
}

// refused has a client go on after the time that it was told.
func (c *clients) refused(u *client, id uint32, e *wire.Error) {
	c.countRefusal(requestName(id), e)
	if !parley.Code(e.Code).Retry() || parley.Code(e.Code) == parley.ResendUnknown {
		c.flaws.add(refused, "user %d: %s (%d) %s", u.number, e.Name, e.Code, e.Message)
		return
	}
	c.later(u, patience(e))
}

func patience(e *wire.Error) time.Duration {
	return max(time.Duration(e.RetryAfterMs)*time.Millisecond, 5*time.Millisecond)
}

// pushed takes a message that came unasked.
func (c *clients) pushed(u *client, m *wire.Message) {
	switch {
	case !u.talk.made:
		// Of the making of a group; the reply to its maker says where it stands.
	case m.Seq == u.last+1:
		c.got(u, m)
	case m.Seq > u.last:
		c.pull(u)
	case m.Seq > u.late:
		c.flaws.add(doubled, "conversation %d: user %d got sequence %d again", u.talk.index, u.number, m.Seq)
	}
}

// got takes the next message of a conversation.
func (c *clients) got(u *client, m *wire.Message) {
	t := u.talk
	u.last++
	number := uint32(u.last - t.base)
	at, ok := c.fits(m.Data, t, number)
	if !ok || number > t.top {
		c.flaws.add(altered, "conversation %d: user %d got the wrong content for message %d", t.index, u.number, number)
		return
	}
	c.tally.Delivered++
	c.moved = c.now
	if c.Receipts {
		u.owes = true
		c.touch(u)
	}
	if c.Marks > 0 && !u.owes {
		u.owes = true // people do not look at the same moment
		c.later(u, time.Duration((0.5+c.random.Float64())*float64(c.Marks)))
	}
	if c.slow(u) {
		return
	}
	c.arrive.record(c.now - at)
	f := t.flight(number)
	if c.Rate > 0 {
		c.taken.record(c.now - f.sent)
	}
	if f.first == 0 {
		f.first = c.now
	}
	if f.left--; f.left == 0 && c.Members > 2 {
		c.spread.record(c.now - f.first)
	}
	for t.delivered < t.top && t.flight(t.delivered+1).left == 0 {
		t.delivered++
	}
	c.advance(t)
}

// heard takes how far the recipient has got.
func (c *clients) heard(t *conversation, delivered uint64) {
	if delivered > t.base+uint64(t.told) {
		told := min(uint32(delivered-t.base), t.top)
		c.tally.Told += uint64(told - t.told)
		t.told, c.moved = told, c.now
		c.advance(t)
	}
}

// check compares the pushes that were counted here and there.
func (c *clients) check(u *client, pushes uint64) {
	if pushes > u.pushes {
		c.tally.Missed += pushes - u.pushes
		u.pushes = pushes
		u.asks = c.Receipts && c.sends(u)
		c.pull(u)
		c.touch(u)
	}
}

// pull has a client read what it may have missed.
func (c *clients) pull(u *client) {
	switch {
	case c.sends(u):
	case c.Serves != Chat:
		c.flaws.add(lost, "conversation %d: user %d got a message with a gap after sequence %d", u.talk.index, u.number, u.last)
	default:
		u.misses = true
		c.touch(u)
	}
}

// page takes what was pulled, and pulls on until there is no more.
func (c *clients) page(u *client, p *wire.Page) {
	u.pulling = false
	for _, item := range p.Items {
		if m := item.Message; m != nil && m.Seq == u.last+1 {
			c.got(u, m)
		}
	}
	u.late = max(u.late, u.last)
	if p.Last > u.last && p.To >= p.From {
		c.pull(u)
	}
}
