package people

import (
	"context"
	"log/slog"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/work"
)

const (
	// suspensionsPauseMin limits how often all users are looked at.
	suspensionsPauseMin = time.Second
	// suspensionsPauseMax limits a pause, because the clock may be set or a recovery may repeat a suspension meanwhile.
	suspensionsPauseMax = 10 * time.Minute
	suspensionsRetry    = 10 * time.Second
)

// Suspensions suspends the users of this shard, and reinstates them when their time is over.
type Suspensions struct {
	devices *Devices
	ending  *work.Task
}

// StartSuspensions ends suspensions until the pool closes.
func StartSuspensions(d *Devices, pool *work.Pool, logger *slog.Logger) *Suspensions {
	ending := pool.NewTask(suspensionsPauseMin, func() time.Duration {
		next, err := d.Service.EndSuspensions(pool.Context())
		switch {
		case err != nil:
			if !work.Transient(err) && pool.Context().Err() == nil {
				logger.Error("cannot end suspensions; retrying", "err", err)
			}
			return suspensionsRetry
		case next.IsZero():
			return suspensionsPauseMax
		}
		return pauseUntil(next)
	})
	ending.Wake()
	return &Suspensions{d, ending}
}

func pauseUntil(end time.Time) time.Duration {
	return min(max(time.Until(end), suspensionsPauseMin), suspensionsPauseMax)
}

// Suspend suspends a user and closes their sessions. It runs at their home.
func (s *Suspensions) Suspend(ctx context.Context, who parley.Identity, terms chat.SuspensionTerms) error {
	err := chat.Admin{Service: s.devices.Service, Tenant: who.Tenant}.SuspendWith(ctx, who.User, terms)
	// The user may be suspended despite an error.
	s.devices.Revocations.check(who.User)
	s.devices.Revocations.Recheck(who.User) // a handshake may be in progress
	if !terms.Until.IsZero() {
		s.ending.Within(pauseUntil(terms.Until))
	}
	return err
}
