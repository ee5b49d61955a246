package streaming

import (
	"context"
	"errors"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/work"
)

const (
	// lifeMax ends a reply whose writer never finishes.
	lifeMax = time.Hour
	// sweepEvery is the longest pause between two searches for abandoned replies.
	sweepEvery = 2 * time.Second
)

// Start sends merged hints and ends abandoned replies until the pool closes. A new leader gives each
// writer the whole timeout.
func (x *Replies) Start() {
	x.opts.Service.OnReportedReply(x.shownText)
	ctx, every := x.opts.Pool.Context(), min(x.opts.Timeout/2, sweepEvery)
	x.mu.Lock() // a round may begin at once
	defer x.mu.Unlock()
	x.merger = x.opts.Pool.NewTask(hintEvery, func() time.Duration {
		x.hintHeld(ctx)
		return work.Idle
	})
	x.sweep = x.opts.Pool.Follow(every, func() time.Duration {
		x.markRestricted(ctx)
		for _, id := range x.due(time.Now()) {
			x.end(ctx, id)
		}
		x.mu.Lock()
		defer x.mu.Unlock()
		if len(x.open) > 0 {
			return every
		}
		return work.Idle
	})
}

// markRestricted calls endSoon for the replies that a freeze or a silence keeps from being finished.
func (x *Replies) markRestricted(ctx context.Context) {
	for _, id := range x.stored.Open() {
		_, err := x.stored.Writable(ctx, parley.Identity{Tenant: id.Tenant}, id.Conversation, id.Seq)
		if errors.Is(err, parley.Frozen) || errors.Is(err, parley.Silenced) {
			x.endSoon(id)
		}
	}
}

// due returns the replies to end, and forgets those that are no longer open.
func (x *Replies) due(now time.Time) (list []chat.OpenReply) {
	all := x.stored.Open()
	x.mu.Lock()
	defer x.mu.Unlock()
	open := make(map[chat.OpenReply]bool, len(all))
	for _, id := range all {
		open[id] = true
		r := x.entry(id)
		r.ending = r.ending || now.Sub(r.heard) > x.opts.Timeout || now.Sub(r.began) > max(lifeMax, x.opts.Timeout)
		if r.ending {
			list = append(list, id)
		}
	}
	for id, r := range x.open {
		if !open[id] && r.began.Before(now) { // a later one may be missing from all
			x.forget(id)
		}
	}
	return list
}

// endSoon marks a reply for the next sweep. It ignores the zero reply.
func (x *Replies) endSoon(id chat.OpenReply) {
	if id.Seq == 0 {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.entry(id).ending = true
}

// end stores the text so far, unless that would bypass the moderation hook. After a failure the
// next sweep tries again.
func (x *Replies) end(ctx context.Context, id chat.OpenReply) {
	var text []byte
	x.mu.Lock()
	if r := x.open[id]; r != nil && !r.unchecked {
		text = r.text // it no longer changes
	}
	x.mu.Unlock()
	if err := x.stored.Abandon(ctx, id, text); err != nil && !work.Transient(err) && ctx.Err() == nil {
		x.opts.Logger.Error("cannot end an abandoned streamed reply; retrying", "conversation", id.Conversation, "seq", id.Seq, "err", err)
	}
}
