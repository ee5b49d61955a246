// Package expiry deletes the messages whose timer or retention period has run out.
package expiry

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/leader/work"
)

const (
	// roundMax is the number of conversations that one round handles.
	roundMax = 1000
	// surveyRetry is the pause after a failed survey. It is long, because a survey changes every row.
	surveyRetry = 24 * time.Hour
)

// Expirer has the background loops of expiry. Set its fields before use.
type Expirer struct {
	Service *chat.Service
	Pool    *work.Pool
	Release func([]parley.MediaID) // deletes the attachments of expired messages
	Every   time.Duration
	Logger  *slog.Logger

	late atomic.Int64
}

// Start runs the loops until the pool closes.
func (e *Expirer) Start() {
	e.Pool.Loop(e.survey)
	e.Pool.Loop(func() {
		for wait := e.Every; e.Pool.Sleep(wait); {
			wait = e.Round()
		}
	})
}

// Late returns how long messages had been overdue at the last round.
func (e *Expirer) Late() time.Duration { return time.Duration(e.late.Load()) }

// Round deletes messages that are due, and returns the pause before the next round. With a
// backlog, as after a long downtime, the pause is as long as the round was.
func (e *Expirer) Round() time.Duration {
	ctx, began := e.Pool.Context(), time.Now()
	n, err := e.Service.Expire(ctx, roundMax, e.Release)
	e.late.Store(int64(e.Service.ExpireLate()))
	if err != nil && !work.Transient(err) && ctx.Err() == nil {
		e.Logger.Error("cannot delete expired messages; retrying", "err", err)
	}
	if err != nil || n < roundMax {
		return e.Every
	}
	return min(time.Since(began), e.Every)
}

// survey schedules expiry in all conversations after the retention period was set or shortened.
func (e *Expirer) survey() {
	ctx := e.Pool.Context()
	for {
		err := e.Service.Survey(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		wait := e.Every
		if !errors.Is(err, chat.ErrUnsettled) {
			wait = surveyRetry
			e.Logger.Warn("retention has not been applied to all conversations yet; retrying", "err", err, "again in", wait)
		}
		if !e.Pool.Sleep(wait) {
			return
		}
	}
}
