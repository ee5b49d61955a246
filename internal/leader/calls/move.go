package calls

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/callstate"
	"github.com/parleychat/parley/internal/chat/rules"
)

const (
	// successorTime is how long a moved call keeps new calls from taking its successor's place.
	successorTime = 15 * time.Second
	// moveEvery is how long a successor runs before it moves for a new member who has not asked to join.
	moveEvery = 10 * time.Second
)

var errMoving = fmt.Errorf("%w: the call is moving to a new message; try again in a moment", parley.Unavailable)

// conclude ends a call that may have moved.
func (x *Switchboard) conclude(ctx context.Context, c *call, final rules.Call, row rules.Conversation) error {
	expected := final.Moved && x.canContinue(x.watch(c.id), row)
	err := x.end(ctx, c, final)
	if err == nil && expected {
		x.moving.Set(c.id.conversation, true, x.opts.Now(), successorTime)
	}
	return err
}

// canContinue reports whether a participant could send the card of a successor.
func (x *Switchboard) canContinue(r *room, row rules.Conversation) bool {
	return slices.ContainsFunc(x.entitled(r, row), func(p participant) bool {
		return row.Member(p.user).Permissions(x.opts.Now().UnixMicro()).Has(parley.MaySend)
	})
}

// awaitsNewcomer reports whether a call is to move so that a new member sees it. In a large group, which may get members
// all the time, it moves only when one asks to join.
func (x *Switchboard) awaitsNewcomer(r *room, c *call, row rules.Conversation) bool {
	now := x.opts.Now()
	if !r.settled || (c.Follows != 0 && now.Sub(time.UnixMicro(c.Started)) < moveEvery) {
		return false
	}
	isNew := func(m rules.Member) bool { return !m.BelongsAt(c.id.seq) && mayCall(m, now) == nil }
	return slices.ContainsFunc(callees(c.message.From, row), isNew) && x.canContinue(r, row)
}

// moveToJoin moves a call whose card the device cannot read, and returns errMoving. It returns nil if the call was empty and has ended.
func (r *request) moveToJoin(ctx context.Context, c *call) error {
	room, row, now := r.watch(c.id), r.member.Row, r.opts.Now()
	if err := r.relist(ctx, room); err != nil {
		return err
	}
	if len(room.remaining(now)) == 0 {
		return r.end(ctx, c, r.finished(c))
	}
	if c.Phase == rules.PhaseRinging && c.message.From == r.who.User { // the move would count as an answer
		return fmt.Errorf("%w: the device cannot read the user's own call, and can join it once it is answered", parley.NotAllowed)
	}
	if !r.canContinue(room, row) {
		return fmt.Errorf("%w: the device cannot read the open call's message, and no participant may send a new one", parley.NotAllowed)
	}
	if !r.limits.moves.Take(r.who.User, 1, now) {
		return mustWait("too many attempts to join", max(r.limits.moves.Wait(r.who.User, now), 1))
	}
	if err := r.activate(ctx, c.id.backend(), c); err != nil { // clients continue only a call that was answered
		return err
	}
	final := r.finished(c)
	final.Moved = true
	if err := r.conclude(ctx, c, final, row); err != nil {
		return err
	}
	r.opts.Service.CallState().DenyPass(c.id.member(r.who.User), c.id.seq, r.opts.Now())
	return errMoving
}

// grantPass exempts a participant's next card from slow mode if the server has just moved their call.
// A call whose message was deleted has no participants, so its author cannot get passes that way.
func (r *request) grantPass(c *call) {
	now, row := r.opts.Now(), r.member.Row
	if c.Moved && c.Joined && row.SlowMode() != 0 && now.Sub(time.UnixMicro(c.Ended)) < callstate.PassTime {
		r.opts.Service.CallState().GrantPass(c.id.member(r.who.User), c.id.seq, now)
	}
}
