package chat

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	clocks "github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/chat/rules"
)

// RepairTime sets the log's time back to the clock if it is in the future, and returns by how much. Messages from
// the future keep their timestamps, but expire as if they were sent now. Every device syncs in full once.
// RepairTime reads all conversations; if it fails, call it again.
func RepairTime(ctx context.Context, s *Service) (by time.Duration, err error) {
	if c := s.opts.Engine.Clock; c != nil && c.Check().Held() {
		return 0, fmt.Errorf("%w: the clock is in doubt; first correct it, or run `parley clock confirm`", parley.NotAllowed)
	}
	if ahead := s.timeAhead(); ahead > 0 {
		if err := engine.Rewind(ctx, s.engine); err != nil {
			return 0, err
		}
		by = ahead
	}
	if s.lastRewind().From <= s.now().UnixMicro() || mutant.On(mutant.ClockRewindSkipsRows) {
		return by, nil
	}
	return by, s.commandConversations(ctx, rules.KindRetime, func(id parley.ConversationID, row rules.Conversation) []byte {
		if !row.NeedsRetime(s.now().UnixMicro()) {
			return nil
		}
		return id[:]
	})
}

func (s *Service) timeAhead() time.Duration {
	if ahead := rules.TimeOf(s.engine.Floor()).Sub(s.now()); ahead > clocks.JumpMin {
		return ahead
	}
	return 0
}

// lastRewind asks the first partition, which a rewind reaches first.
func (s *Service) lastRewind() (r rules.Rewind) {
	s.engine.View(engine.Owned(s.engine).From, func(v *engine.View) { r = rules.RewindIn(v) })
	return r
}

// timeline identifies the period in which the log's timestamps can be compared. Cursors and summaries from another
// one would skip changes. Call it before engine.Floor, so that a floor from before a rewind never gets the later value.
func (s *Service) timeline() parley.Incarnation {
	if mutant.On(mutant.ClockCursorSurvivesRewind) {
		return s.engine.Incarnation()
	}
	return s.engine.Incarnation() ^ parley.Incarnation(s.lastRewind().To)
}
