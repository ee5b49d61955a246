package events

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/chat"
)

const (
	keepEvery = time.Second
	// keepIdle replaces it in one of several shards, while that has no new events and all positions are stored.
	keepIdle = 30 * time.Second

	// A lack of disk space does not shrink the outbox below backlogMin, and no limit drops
	// events younger than trimAgeMin: a healthy consumer may not have reached them yet.
	backlogMin = 64 << 20
	trimAgeMin = 10 * time.Second
)

// keep stores positions and trims the outbox until ctx ends.
func (h *Hub) keep(ctx context.Context) {
	h.dropForeignCursors(ctx)
	for timing.Sleep(ctx, keepEvery) {
		last := h.last()
		h.saving.Lock()
		err := errors.Join(h.sync(ctx), h.save(ctx), h.trim(ctx))
		h.saving.Unlock()
		if code, ok := errors.AsType[parley.Code](err); err != nil && ctx.Err() == nil && (!ok || !code.Retry()) {
			h.opts.Logger.Warn("cannot maintain the event outbox; retrying", "err", err)
		}
		if err == nil && h.peers != nil && h.settled(last) {
			select {
			case <-h.changed(last):
			case <-h.replayed:
			case <-time.After(min(keepIdle, h.opts.Retention/10)):
			case <-ctx.Done():
			}
		}
	}
}

// settled reports whether all consumers have stored a position, and the outbox is within its limit.
func (h *Hub) settled(last chat.Position) bool {
	state := h.outbox.State()
	for _, r := range h.runners {
		if stored, _ := state.PositionOf(r.Name); stored < last {
			return false
		}
	}
	return diskBytes(h.files.Spans()) <= h.opts.BacklogMax
}

// checkpoint is where a consumer was at a time.
type checkpoint struct {
	at       time.Time
	position chat.Position
}

// save stores the positions that have changed, as they were Consumer.Redo ago.
func (h *Hub) save(ctx context.Context) error {
	state, now := h.outbox.State(), h.opts.Now()
	if len(state.Epochs) == 0 { // the outbox was never on
		return nil
	}
	for _, r := range h.runners {
		r.mu.Lock()
		position := r.position
		r.mu.Unlock()
		limit := chat.Position(math.MaxUint64)
		if r.Unfinished != nil {
			limit = r.Unfinished() - 1 // 0 wraps around
		}
		position = min(position, limit)
		stored, known := state.PositionOf(r.Name)
		r.recent = append(r.recent, checkpoint{now, position})
		if known {
			for position = stored; len(r.recent) > 0 && (r.Redo == 0 || now.Sub(r.recent[0].at) >= r.Redo); r.recent = r.recent[1:] {
				position = r.recent[0].position
			}
		}
		position = min(position, limit)
		if !known || position != stored {
			if err := h.outbox.SavePosition(ctx, r.Name, position); err != nil {
				return err
			}
		}
	}
	return nil
}

// trim drops the files that nobody needs, and then the oldest while the outbox is too large.
func (h *Hub) trim(ctx context.Context) error {
	spans := h.files.Spans()
	if len(spans) == 0 || !spans[0].OnDisk {
		return nil
	}
	state, now, size := h.outbox.State(), h.opts.Now(), diskBytes(spans)
	consumed := chat.Position(math.MaxUint64)
	for _, r := range h.runners {
		stored, _ := state.PositionOf(r.Name)
		consumed = min(consumed, stored)
	}
	limit := h.opts.BacklogMax
	if free := h.outbox.Service.Engine().Stats().DiskFree; free != 0 && free < h.opts.DiskReserve {
		limit = min(limit, max(size-int64(h.opts.DiskReserve-free), backlogMin))
	}
	through := state.Trimmed
	old, safe := 0, h.opts.Safe() // a file is as old as any later one, whatever a wrong clock has made of its timestamp
	for i, s := range spans {
		if safe.Sub(time.UnixMicro(s.Time)) >= h.opts.Retention {
			old = i + 1
		}
	}
	for i, s := range spans {
		age := now.Sub(time.UnixMicro(s.Time))
		expired := i < old && chat.Position(s.Last) <= consumed
		if !s.OnDisk || (!expired && (size <= limit || age.Abs() < trimAgeMin)) {
			break
		}
		through, size = max(through, chat.Position(s.Last)), size-s.Bytes
	}
	return h.outbox.Trim(ctx, through)
}

func diskBytes(spans []engine.OutboxSpan) (n int64) {
	for _, s := range spans {
		if s.OnDisk {
			n += s.Bytes
		}
	}
	return n
}
