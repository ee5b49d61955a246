package gateway

import (
	"bytes"
	"math/rand/v2"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/routing/runs"
	"github.com/parleychat/parley/wire"
)

// These are for a backend whose messages come encoded: each is
// one item of the binary subprotocol, as wire.AppendServerMessage makes it. It is
// only read, and the caller's again afterwards.

// ReplyEncoded is Reply with one or more encoded messages.
func (s *Server) ReplyEncoded(session wire.SessionID, items []byte) error {
	c := s.registry.find(session)
	if c == nil {
		return nil
	}
	var e translation
	b, err := e.of(items, c.protocol)
	if err != nil {
		return err
	}
	n := runs.Count(items)
	c.mu.Lock()
	if c.takesAnswerLocked() {
		c.outbox.addEncoded(s, b, n)
		c.repliedLocked()
	}
	c.mu.Unlock()
	c.unanswered.Add(-int32(n))
	return nil
}

// PushEncoded is Push with one or more encoded messages.
func (s *Server) PushEncoded(to []parley.UserID, but wire.SessionID, items []byte) error {
	var e translation
	n, count, f := runs.Count(items), uint64(0), s.newFanout(len(to), but, runs.IsDeletions(items))
	defer f.release(s)
	for i, user := range to {
		s.expectNext(to, i)
		for _, c := range s.registry.of(user) {
			if c.id == but {
				continue
			}
			b, err := e.of(items, c.protocol)
			if err != nil {
				return err
			}
			c.push(b, n, &f)
			count += uint64(n)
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

// translation has encoded messages for the sessions of both subprotocols.
type translation struct{ json []byte }

func (t *translation) of(items []byte, p wire.Subprotocol) (_ []byte, err error) {
	if p == wire.Binary {
		return items, nil
	}
	if t.json == nil {
		err = runs.Each(items, func(m *wire.ServerMessage) { t.json = wire.AppendServerMessage(t.json, p, m) })
	}
	return t.json, err
}

// itemsWithin returns the first n items, as many as fit in a limit that all together exceed.
func itemsWithin(items []byte, p wire.Subprotocol, limit int) (first []byte, n int) {
	for rest := items; len(rest) > 0; n++ {
		if p == wire.Binary {
			_, rest = runs.Cut(rest)
		} else {
			_, rest, _ = bytes.Cut(rest, []byte{'\n'})
		}
		if len(items)-len(rest) > limit {
			break
		}
		first = items[:len(items)-len(rest)]
	}
	return first, n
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
