package gateway

import (
	"math/rand/v2"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/wire"
)

// reply puts the answer of one request in the outbox; nil is no answer.
func (c *session) reply(m *wire.ServerMessage) {
	if m != nil {
		c.answer(m)
	}
	// Only now, so that a session that has none unanswered has them all in its
	// outbox.
	c.unanswered.Add(-1)
}

// answer puts a message in the outbox that must not be dropped.
func (c *session) answer(m *wire.ServerMessage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.takesAnswerLocked() {
		c.outbox.add(c.server, c.protocol, m)
		c.repliedLocked()
	}
}

// takesAnswerLocked reports whether there is room for an answer. Where there is
// none, the session ends.
func (c *session) takesAnswerLocked() bool {
	if c.state != living {
		return false
	}
	if c.outbox.payload()+c.backlog > c.server.options.ReplyBytesMax {
		c.endLocked(wire.CloseSlow, "slow consumer: too many unread replies")
		c.server.counters.slowReplies.Add(1)
		return false
	}
	return true
}

// push puts n pushes in the outbox, or drops them. They are counted either way. What many get may
// wait a little.
func (c *session) push(items []byte, n int, f *fanout) {
	s := c.server
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state != living {
		return
	}
	if c.pushes == c.told {
		s.heart.checkPush(c)
	}
	c.pushes += uint64(n)
	if f.checkSpread > 0 {
		s.heart.checkLater(c, rand.Int64N(f.checkSpread))
	}
	room, shared := s.options.PushBytesMax-c.outbox.payload()-c.backlog, f.shares(c, len(items))
	if shared { // shared pushes take no space from the user's other conversations
		room = s.options.PushBytesMax - c.outbox.queued() - c.backlog
	} else if !f.toCrowd() {
		room += min(int(c.sharedUnsent), c.backlog)
	}
	if len(items) > room {
		all := n
		shared = false
		items, n = itemsWithin(items, c.protocol, room)
		s.counters.outboxes.Add(uint64(all - n))
	}
	switch {
	case n == 0, mutant.On(mutant.PushDropped):
	case c.backlog > 0 && int64(s.heart.shortNow()-c.wroteAt) > staleTicks:
		s.counters.stale.Add(uint64(n))
	case c.crowdedLocked(),
		f.toCrowd() && s.counters.outboxBytes.Load() > int64(s.options.OutboxBytesMax-s.options.OutboxBytesMax/crowdLeaves):
		s.counters.memory.Add(uint64(n))
	case shared:
		c.outbox.addShared(f.share(c, items), n)
		c.markPushLocked(alwaysWaits)
	default:
		c.outbox.addEncoded(s, items, n)
		c.markPushLocked(f.at)
	}
}

// crowdedLocked reports whether all outboxes together leave no room for more in
// this one. A session that has not read its last write finds less than others.
func (c *session) crowdedLocked() bool {
	room := int64(c.server.options.OutboxBytesMax)
	if c.backlog > 0 {
		room /= 2
	}
	return c.server.counters.outboxBytes.Load() > room
}

func (c *session) crowded() bool {
	if c.server.counters.outboxBytes.Load() <= int64(c.server.options.OutboxBytesMax)/2 {
		return false // nearly always, and without the lock
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.crowdedLocked()
}

// pushLost counts a push that did not come to us. The check is due so many ticks
// later than usual.
func (c *session) pushLost(later int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state != living {
		return
	}
	if c.pushes == c.told || c.server.options.SyncSpread > 0 { // busy sessions are spread out too
		c.server.heart.checkLater(c, later)
	}
	c.pushes++
}

// hint puts a hint in the outbox, or drops it. Nobody counts it.
func (c *session) hint(item []byte) {
	s := c.server
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.state != living:
	case c.outbox.queued()+c.backlog > s.options.HintBytesMax, c.crowdedLocked():
		s.counters.hintsDropped.Add(1)
	default:
		s.counters.hints.Add(1)
		c.outbox.addEncoded(s, item, 1)
		c.markLocked()
	}
}

var checks = sync.Pool{New: func() any { return &wire.ServerMessage{Check: new(wire.Check)} }}

// checkLocked tells the client how many pushes there were.
func (c *session) checkLocked() {
	c.told = c.pushes
	m := checks.Get().(*wire.ServerMessage)
	m.Check.Pushes = c.pushes
	c.outbox.add(c.server, c.protocol, m)
	checks.Put(m)
	c.markInTurnLocked()
}

// beat asks the client for a sign of life, and tells it the count of pushes.
func (c *session) beat() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state == living {
		c.outbox.ping = true
		c.markLocked()
		c.checkLocked()
	}
}

// pong answers a ping.
func (c *session) pong(payload []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state == living {
		c.outbox.answerPing(payload)
		c.markLocked()
	}
}

// encoding is a push that is encoded when the first session of a subprotocol
// needs it, once.
type encoding struct {
	binary, json []byte
}

var encodings = sync.Pool{New: func() any { return new(encoding) }}

func (e *encoding) of(m *wire.ServerMessage, p wire.Subprotocol) []byte {
	b := &e.binary
	if p == wire.JSON {
		b = &e.json
	}
	if len(*b) == 0 {
		*b = wire.AppendServerMessage(*b, p, m)
	}
	return *b
}

// encodingKept is the size of the buffers that are used again.
const encodingKept = 64 << 10

func (e *encoding) release() {
	if cap(e.binary)+cap(e.json) > encodingKept {
		return
	}
	e.binary, e.json = e.binary[:0], e.json[:0]
	encodings.Put(e)
}

// Reply gives a session the answer of one of its requests. A nil m says that a
// request with id 0 was done. m may be used again afterwards.
//
// Reply, Push, Hint and Online may be called from any goroutine, and wait for no
// socket. Flush ends a batch of them.
func (s *Server) Reply(session wire.SessionID, m *wire.ServerMessage) {
	if c := s.registry.find(session); c != nil {
		c.reply(m)
	}
}

// Push gives a message to every session of these users but one, which knows it
// already; none has the id 0. m is encoded once for each subprotocol, and may be
// used again afterwards.
func (s *Server) Push(to []parley.UserID, but wire.SessionID, m *wire.ServerMessage) {
	var e *encoding
	count, f := uint64(0), s.newFanout(len(to), but, m.Deletions != nil)
	for i, user := range to {
		s.expectNext(to, i)
		for _, c := range s.registry.of(user) {
			if c.id == but {
				continue
			}
			if e == nil {
				e = encodings.Get().(*encoding)
			}
			c.push(e.of(m, c.protocol), 1, &f)
			count++
		}
	}
	if e != nil {
		e.release()
		f.release(s)
		s.counters.pushes.Add(count)
	}
}

// Hint gives a message to some sessions, at once or never: it is not counted, and
// dropped for those that have not read what came before. m is encoded once for
// each subprotocol, and may be used again afterwards.
func (s *Server) Hint(sessions []wire.SessionID, m *wire.ServerMessage) {
	var e *encoding
	for _, id := range sessions {
		c := s.registry.find(id)
		if c == nil {
			continue
		}
		if e == nil {
			e = encodings.Get().(*encoding)
		}
		c.hint(e.of(m, c.protocol))
	}
	if e != nil {
		e.release()
	}
}

// Online reports whether a user has a session here besides one, or any if that
// is 0.
func (s *Server) Online(u parley.UserID, but wire.SessionID) bool {
	for _, c := range s.registry.of(u) {
		if c.id != but {
			return true
		}
	}
	return false
}
