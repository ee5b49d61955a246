// Package expiry deletes the messages whose timer or retention period has run out.
package expiry

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/work"
)

const (
	// roundMax is the number of conversations that one round handles.
	roundMax = 1000
	// skippedMax times Expirer.Every limits a pause, because the clock may be set meanwhile.
	skippedMax = 6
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

// Start runs the rounds until the pool closes.
func (e *Expirer) Start() {
	e.Pool.Loop(e.survey)
	e.Pool.Loop(e.endUserTimers)
	e.Pool.Follow(e.Every, e.Round)
}

// Late returns how long messages had been overdue at the last round.
func (e *Expirer) Late() time.Duration { return time.Duration(e.late.Load()) }

// Round deletes messages that are due, and returns the pause before the next round. With a
// backlog, as after a long downtime, the pause is as long as the round was. It is work.Idle
// if no message has a timer or a retention period.
func (e *Expirer) Round() time.Duration {
	if e.Service.MayLackHolds() {
		return e.Every
	}
	ctx, began := e.Pool.Context(), time.Now()
	n, err := e.Service.Expire(ctx, roundMax, e.Release)
	e.late.Store(int64(e.Service.ExpireLate()))
	if err != nil && !work.Transient(err) && ctx.Err() == nil {
		e.Logger.Error("cannot delete expired messages; retrying", "err", err)
	}
	switch {
	case err != nil:
		return e.Every
	case n < roundMax:
		return e.untilDue(ctx)
	}
	return min(time.Since(began), e.Every)
}

// untilDue returns the pause until the next conversation is due.
func (e *Expirer) untilDue(ctx context.Context) time.Duration {
	next, err := e.Service.Engine().Agenda(ctx, math.MaxInt32, 1)
	switch {
	case err != nil:
		return e.Every
	case len(next) == 0:
		return work.Idle
	}
	due := time.UnixMicro(int64(next[0].Minute) * rules.MinuteMicros)
	return min(max(time.Until(due), e.Every), skippedMax*e.Every)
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

// endUserTimers turns off the timers that users have set, if only the backend may delete messages.
func (e *Expirer) endUserTimers() {
	ctx := e.Pool.Context()
	for wait := e.Every; ; wait = min(2*wait, surveyRetry) {
		_, err := e.Service.EndUserTimers(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		if !work.Transient(err) {
			e.Logger.Warn("cannot turn off all timers that users have set; retrying", "err", err, "again in", wait)
		}
		if !e.Pool.Sleep(wait) {
			return
		}
	}
}
