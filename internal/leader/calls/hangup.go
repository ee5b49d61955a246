package calls

import (
	"context"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

func (r *request) decline(ctx context.Context, c *call) error {
	if !c.Open() || c.Joined || c.message.From == r.who.User {
		return nil
	}
	err := r.answer(ctx, r.who, c.id, rules.AnswerDeclined)
	if err != nil || c.Phase != rules.PhaseRinging || !r.allDeclined(ctx, c) {
		return err
	}
	declined := r.finished(c)
	declined.Phase = rules.PhaseDeclined
	return r.end(ctx, c, declined)
}

// allDeclined also waits for members whose devices do not ring, or the caller would learn who has muted or blocked them.
func (r *request) allDeclined(ctx context.Context, c *call) bool {
	members := callees(c.message.From, r.member.Row)
	return len(members) > 0 && !slices.ContainsFunc(members, func(m rules.Member) bool {
		if !m.BelongsAt(c.id.seq) || mayCall(m, r.opts.Now()) != nil {
			return false
		}
		theirs, err := r.load(ctx, parley.Identity{Tenant: c.id.tenant, User: m.User()}, c.id)
		return err != nil || !theirs.Declined
	})
}

// leave ends a direct call with the user's last device, and a group call with the last of all.
func (r *request) leave(ctx context.Context, c *call) error {
	if !c.Open() || (!c.Joined && c.message.From != r.who.User) {
		return nil
	}
	room, direct := r.watch(c.id), c.id.conversation.IsDirect()
	listed := r.relist(ctx, room) == nil
	if room.otherDevices(r.from) < guestsMax { // a new leader may not know the device
		room.guests[r.from] = guest{left: true}
	}
	if !listed && !direct && c.Phase == rules.PhaseActive {
		return nil // a new leader may not know the others; the task ends the call
	}
	if slices.ContainsFunc(room.remaining(r.opts.Now()), func(p participant) bool { return !direct || p.user == r.who.User }) {
		return nil
	}
	return r.end(ctx, c, r.finished(c))
}

// relist asks who is in a room now.
func (r *request) relist(ctx context.Context, room *room) error {
	present, err := r.participants(ctx, room)
	if err == nil {
		room.record(present, r.opts.Now())
		room.settled = false // the next round compares the list with a count
	}
	return err
}
