package people

import (
	"log/slog"
	"time"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/work"
)

// StartErasures completes the erasures that have waited for a hold. It polls at the given interval while there are
// any, because the hold can be on another shard.
func StartErasures(s *chat.Service, pool *work.Pool, every time.Duration, logger *slog.Logger) {
	pool.Follow(every, func() time.Duration {
		if s.MayLackHolds() {
			return every
		}
		ctx := pool.Context()
		waiting, err := s.ResumeErasures(ctx)
		if err != nil && !work.Transient(err) && ctx.Err() == nil {
			logger.Error("cannot complete an erasure after a hold; retrying", "err", err)
		}
		if !waiting {
			return work.Idle
		}
		return every
	})
}
