package calls

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/work"
)

const (
	pollEvery = 2 * time.Second
	pollers   = 16 // rooms that are polled at once

	// emptyTime is how long a call waits for a participant to connect, or to come back.
	emptyTime = 20 * time.Second
	// abandonedTime is how long a call rings on after the caller has disconnected.
	abandonedTime = 3 * time.Second
)

// round polls all rooms, and returns the pause before the next round.
func (x *Switchboard) round(ctx context.Context) time.Duration {
	x.adopted = x.adopted || x.adopt(ctx)
	x.mu.Lock()
	rooms := slices.Collect(maps.Values(x.rooms))
	x.mu.Unlock()
	counts, unreachable := x.counts(ctx, rooms)
	var polls sync.WaitGroup
	for share := range slices.Chunk(rooms, len(rooms)/pollers+1) {
		polls.Go(func() {
			for _, r := range share {
				surveyed := unreachable == nil && x.survey(ctx, r, counts)
				if err := x.poll(ctx, r, surveyed); err != nil && !work.Transient(err) && ctx.Err() == nil {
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

// counts asks for the number of participants in each room.
func (x *Switchboard) counts(ctx context.Context, rooms []*room) (map[string]int, error) {
	if len(rooms) == 0 {
		return map[string]int{}, nil
	}
	names := make([]string, len(rooms))
	for i, r := range rooms {
		names[i] = r.name
	}
	counts, err := x.opts.LiveKit.Counts(ctx, names...)
	return counts, x.mediaError(err)
}

// owns reports whether a conversation is in this shard.
func (x *Switchboard) owns(id callID) bool {
	peers := chat.PeersOf(x.opts.Service)
	return peers == nil || peers.Owns(x.opts.Service.Engine().Partition(id.tenant, id.conversation))
}

// adopt watches the rooms that earlier leaders have created for this shard, and reports whether LiveKit has answered.
func (x *Switchboard) adopt(ctx context.Context) bool {
	names, err := x.opts.LiveKit.Rooms(ctx)
	for _, name := range names {
		if id, ok := x.parseRoom(name); ok && x.owns(id) {
			x.watch(id)
		}
	}
	return x.mediaError(err) == nil
}

// poll ends a room's call if that is due, and deletes the room of a call that is not open.
func (x *Switchboard) poll(ctx context.Context, r *room, surveyed bool) error {
	defer x.lock(ctx, r.id.conversation)()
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
	if surveyed && c.Phase == rules.PhaseActive && len(r.present) > 0 && r.deserted() { // they left while LiveKit could not be asked
		return x.conclude(ctx, c, x.finished(c), row)
	}
	r.settled = c.Phase == rules.PhaseActive && r.hasCompany(x.opts.Now())
	if !surveyed || r.settled || (c.Phase == rules.PhaseRinging && len(r.present) > 0) {
		r.occupied = x.opts.Now()
	}
	if final, due := x.outcome(ctx, r, c, row); due {
		return x.conclude(ctx, c, final, row)
	}
	return nil
}

// outcome returns the value that would end an open call, and whether it is due.
func (x *Switchboard) outcome(ctx context.Context, r *room, c *call, row rules.Conversation) (final rules.Call, due bool) {
	final, now, active := x.finished(c), x.opts.Now(), c.Phase == rules.PhaseActive
	unanswered := !active && now.Sub(time.UnixMicro(c.Started)) >= actions.RingTime
	if unanswered || row.Controls().Frozen {
		return final, true
	}
	abandoned := !active && len(r.guests) > 0 && len(r.remaining(now)) == 0
	if empty := now.Sub(r.occupied); empty >= emptyTime || (abandoned && empty >= abandonedTime) {
		return c.Finished(r.occupied.UnixMicro()), true // the wait is no part of its duration
	}
	if x.lostAccess(ctx, r, c, row) {
		final.Moved = active && (!r.id.conversation.IsDirect() || severalUsers(x.entitled(r, row)))
		return final, true
	}
	r.keys.update(ctx, chat.Groups{Service: x.opts.Service}, c, row)
	final.Moved = true
	return final, active && (r.keys.exposed || x.awaitsNewcomer(r, c, row))
}
