package calls

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/leader/usecase"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/rules"
)

const (
	pollEvery = 2 * time.Second
	pollers   = 16 // rooms that are polled at once

	// emptyTime is how long a call waits for a participant to connect, or to come back.
	emptyTime = 20 * time.Second
)

// round polls all rooms, and returns the pause before the next round.
func (x *Switchboard) round(ctx context.Context) time.Duration {
	x.adopted = x.adopted || x.adopt(ctx)
	x.mu.Lock()
	rooms := slices.Collect(maps.Values(x.rooms))
	x.mu.Unlock()
	var polls sync.WaitGroup
	for share := range slices.Chunk(rooms, len(rooms)/pollers+1) {
		polls.Go(func() {
			for _, r := range share {
				if err := x.poll(ctx, r); err != nil && !work.Transient(err) && ctx.Err() == nil {
					x.warn("cannot check an open call; retrying", err)
				}
			}
		})
	}
	polls.Wait()
	if x.adopted && x.Stats().Open == 0 {
		return work.Idle
	}
	return pollEvery
}

// adopt watches the rooms that earlier leaders have created for this shard, and reports whether LiveKit has answered.
func (x *Switchboard) adopt(ctx context.Context) bool {
	names, err := x.opts.LiveKit.Rooms(ctx)
	e, peers := x.opts.Service.Engine(), chat.PeersOf(x.opts.Service)
	for _, name := range names {
		if id, ok := x.parseRoom(name); ok && (peers == nil || peers.Owns(e.Partition(id.tenant, id.conversation))) {
			x.watch(id)
		}
	}
	return x.mediaError(err) == nil
}

// poll ends a room's call if that is due, and deletes the room of a call that is not open.
func (x *Switchboard) poll(ctx context.Context, r *room) error {
	present, unreachable := x.participants(ctx, r)
	defer x.lock(r.id.conversation)()
	row, err := x.row(ctx, r.id)
	if errors.Is(err, parley.NotMember) || (err == nil && row.OpenCall() != r.id.seq) {
		err = x.opts.Confirm(ctx) // a deposed leader does not know the calls of its successor
		if err == nil {
			x.closeRoom(ctx, r)
		}
		return err
	} else if err != nil {
		return err
	}
	c, err := x.load(ctx, r.id.backend(), r.id)
	if err != nil {
		return err
	}
	if !c.Open() { // its message has expired, and a successor can start only once that is removed
		if x.lostAccess(ctx, r, c, row) {
			x.closeRoom(ctx, r)
		}
		return nil
	}
	users := make(map[parley.UserID]bool)
	for _, p := range present {
		r.guests[p], users[p.user] = guest{left: r.guests[p].left}, true
	}
	needsTwo := r.id.conversation.IsDirect() && c.Phase == rules.PhaseActive
	if unreachable != nil || len(users) > 1 || (len(users) == 1 && !needsTwo) {
		r.occupied = x.opts.Now()
	}
	if final, due := x.outcome(ctx, r, c, row); due {
		return x.end(ctx, c, final)
	}
	return nil
}

// outcome returns the value that would end an open call, and whether it is due.
func (x *Switchboard) outcome(ctx context.Context, r *room, c *call, row rules.Conversation) (final rules.Call, due bool) {
	final, now, active := x.finished(c), x.opts.Now(), c.Phase == rules.PhaseActive
	unanswered := !active && now.Sub(time.UnixMicro(c.Started)) >= usecase.RingTime
	if unanswered || row.Controls().Frozen {
		return final, true
	}
	if now.Sub(r.occupied) >= emptyTime {
		return c.Finished(r.occupied.UnixMicro()), true // the wait is no part of its duration
	}
	if x.lostAccess(ctx, r, c, row) {
		final.Moved = active && !r.id.conversation.IsDirect()
		return final, true
	}
	r.keys.update(ctx, chat.Groups{Service: x.opts.Service}, c, row)
	final.Moved = true
	return final, active && r.keys.exposed
}
