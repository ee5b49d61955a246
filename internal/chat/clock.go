package chat

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	clocks "github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/chat/rules"
)

// safeNow returns the time by which messages expire, in microseconds; see clock.Monitor.Safe.
func (s *Service) safeNow() int64 {
	if c := s.opts.Engine.Clock; c != nil {
		return c.Safe().UnixMicro()
	}
	return s.now().UnixMicro()
}

// expiryNow is safeNow for a read. It spares conversations in which nothing expires the monitor's lock.
func (s *Service) expiryNow(t *rules.Timers) int64 {
	if s.retention == 0 && len(t.Terms) <= 1 && (len(t.Terms) == 0 || t.Terms[0].Seconds == 0) {
		return 0
	}
	return s.safeNow()
}

// steadyNow ignores a jump. It is the time for what devices keep or act on, and what therefore outlives a
// wrong clock: stream IDs, the lifetimes of keys, and the devices of an encrypted conversation.
func (s *Service) steadyNow() time.Time {
	if c := s.opts.Engine.Clock; c != nil {
		return c.Steady()
	}
	return s.now()
}

// checkBirth checks a stream that is dated after the clock. The log's highest time counts too: the
// stream may have been issued before the clock was set back.
func (s *Service) checkBirth(stream parley.StreamID) error {
	born := int64(stream.Birth())
	if born <= max(s.engine.Floor(), s.lastRewind().From)/1e6+birthSlack {
		return nil
	}
	return fmt.Errorf("%w: the stream ID is dated %s, ahead of the server's clock; use a stream that the server has issued",
		parley.BadRequest, time.Unix(born, 0).UTC().Format(time.RFC3339))
}

// doubtful returns the period that the next command's timestamp may skip wrongly. Apply drops what
// expires up to that timestamp, so a command that would drop something in the period must wait.
func (s *Service) doubtful() (from, to int64, doubt bool) {
	if s.opts.Engine.Clock == nil {
		return 0, 0, false
	}
	from, to = s.safeNow(), max(s.now().UnixMicro(), s.engine.Floor())
	return from, to, to-from > clocks.JumpMin.Microseconds()
}

var errClockInDoubt = fmt.Errorf("%w: the server's clock is in doubt, and this request would delete data that has expired by it",
	parley.Unavailable)

// sparePackages refuses to publish or claim while that would drop a device's key packages early.
func (s *Service) sparePackages(u parley.UserID, device parley.DeviceID) (err error) {
	from, to, doubt := s.doubtful()
	if !doubt {
		return nil
	}
	incarnation := s.engine.Incarnation()
	s.engine.View(s.place(u), func(v *engine.View) {
		if k := rules.FindRingDevice(v.Find(rules.KeyRingKey(u)), device); k != nil && k.Left(to, incarnation) < k.Left(from, incarnation) {
			err = errClockInDoubt
		}
	})
	return err
}

// spareInvitations refuses a new invitation while that would drop another early.
func (s *Service) spareInvitations(ctx context.Context, by parley.Identity, c parley.ConversationID) (err error) {
	from, to, doubt := s.doubtful()
	if !doubt {
		return nil
	}
	_ = s.ask(ctx, by, c, func(m rules.Member) { // the command gets the same error
		for n := range m.Row.Invites() {
			if i := m.Row.Invite(n); i.Over(to) && !i.Over(from) {
				err = errClockInDoubt
			}
		}
	})
	return err
}
