package gateway

import (
	"math/rand/v2"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// These are for a backend in another process, whose messages come encoded: each is
// one item of the binary subprotocol, as wire.AppendServerMessage makes it. It is
// only read, and the caller's again afterwards.

// ReplyEncoded is Reply with an encoded message.
func (s *Server) ReplyEncoded(session wire.SessionID, item []byte) error {
	c := s.registry.find(session)
	if c == nil {
		return nil
	}
	var e translation
	b, err := e.of(item, c.protocol)
	if err != nil {
		return err
	}
	c.mu.Lock()
	if c.takesAnswerLocked() {
		c.outbox.addEncoded(s, b)
		c.markLocked()
	}
	c.mu.Unlock()
	c.unanswered.Add(-1)
	return nil
}

// PushEncoded is Push with an encoded message.
func (s *Server) PushEncoded(to []parley.UserID, but wire.SessionID, item []byte) error {
	var e translation
	count, at := uint64(0), stampFor(len(to))
	for _, user := range to {
		for _, c := range s.registry.of(user) {
			if c.id == but {
				continue
			}
			b, err := e.of(item, c.protocol)
			if err != nil {
				return err
			}
			c.push(b, at)
			count++
		}
	}
	s.counters.pushes.Add(count)
	return nil
}

// HintEncoded is Hint with an encoded message.
func (s *Server) HintEncoded(sessions []wire.SessionID, item []byte) error {
	var e translation
	for _, id := range sessions {
		c := s.registry.find(id)
		if c == nil {
			continue
		}
		b, err := e.of(item, c.protocol)
		if err != nil {
			return err
		}
		c.hint(b)
	}
	return nil
}

// translation is an encoded message for the sessions of both subprotocols.
type translation struct{ json []byte }

func (t *translation) of(item []byte, p wire.Subprotocol) ([]byte, error) {
	if p == wire.Binary {
		return item, nil
	}
	if t.json == nil {
		var d wire.ServerMessageDecoder
		m, err := d.Decode(wire.Binary, item)
		if err != nil {
			return nil, err
		}
		t.json = wire.AppendServerMessage(nil, p, m[0])
	}
	return t.json, nil
}

// PushesLost says that pushes for anybody here may have been lost on their way to
// this process. Every client learns it by its next wire.Check, and syncs: about a
// thousand of them a second.
func (s *Server) PushesLost() {
	spread := s.syncSpread(s.registry.len())
	for c := range s.registry.all() {
		c.pushLost(rand.Int64N(spread))
	}
}

// PushesLostFor is PushesLost for some sessions.
func (s *Server) PushesLostFor(sessions []wire.SessionID) { s.pushesLost(sessions, 0) }

// SyncSoon is PushesLostFor without the usual pause before a check. The checks are still spread out.
func (s *Server) SyncSoon(sessions []wire.SessionID) { s.pushesLost(sessions, checkTicks-1) }

func (s *Server) pushesLost(sessions []wire.SessionID, earlier int64) {
	spread := s.syncSpread(len(sessions))
	for _, id := range sessions {
		if c := s.registry.find(id); c != nil {
			c.pushLost(rand.Int64N(spread) - earlier)
		}
	}
}

// syncSpread returns the number of ticks over which n clients are asked to sync.
func (s *Server) syncSpread(n int) int64 {
	return max(min(ticks(s.options.SyncSpread+time.Duration(n)*time.Second/reconnectsPerSecond), s.heart.period), 1)
}

// EndSession closes one session in good order.
func (s *Server) EndSession(session wire.SessionID, code wire.CloseCode, reason string) {
	if c := s.registry.find(session); c != nil {
		c.end(code, reason)
	}
}
