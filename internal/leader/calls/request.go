package calls

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// startWithin is the age up to which a message can become a call.
const startWithin = 30 * time.Second

// SubmitCall queues a call request without waiting. An error is its reply.
func (x *Switchboard) SubmitCall(session wire.SessionID, who parley.Identity, q *wire.Request, h work.Handler) error {
	err := x.opts.Pool.Submit(session, who, q, h)
	if errors.Is(err, parley.Overloaded) { // that code would pause the connection's sends
		return fmt.Errorf("%w: too many call requests are waiting", parley.Unavailable)
	}
	return err
}

// request is a member's call request while it holds the conversation's lock.
type request struct {
	*Switchboard
	who    parley.Identity
	from   participant
	id     callID
	member rules.Member
}

// HandleCall serves wire.Call.
func (x *Switchboard) HandleCall(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Call
	device, connected := x.opts.Device(j.Session)
	switch {
	case !connected:
		return nil, fmt.Errorf("%w: the session has ended", parley.Unavailable)
	case j.Conversation.IsChannel():
		return nil, fmt.Errorf("%w: a channel has no calls", parley.NotAllowed)
	}
	defer x.lock(ctx, j.Conversation)()
	id := callID{j.Who.Tenant, j.Conversation, parley.Seq(q.Seq)}
	row, err := x.row(ctx, id)
	switch {
	case err != nil:
		return nil, err
	case row.Member(j.Who.User).None():
		return nil, parley.NotMember
	case x.opts.LiveKit == nil || !slices.Contains(x.opts.Service.Features(), "calls"):
		return nil, fmt.Errorf("%w: calls need --livekit-url", parley.Unsupported)
	}
	r := request{x, j.Who, participant{j.Who.User, device}, id, row.Member(j.Who.User)}
	status, err := r.serve(ctx, q)
	return &wire.ServerMessage{CallStatus: status}, err
}

func (r *request) serve(ctx context.Context, q *wire.Call) (*wire.CallStatus, error) {
	if q.Action == wire.CallAction_CALL_ACTION_CHECK && q.Seq == 0 {
		return r.preflight(ctx, q.Keyless && r.member.Row.Encrypted())
	}
	c, err := r.load(ctx, r.who, r.id)
	if err != nil {
		return nil, err
	}
	switch q.Action {
	case wire.CallAction_CALL_ACTION_START:
		return r.start(ctx, c, q.Video, parley.Seq(q.Follows))
	case wire.CallAction_CALL_ACTION_JOIN:
		return r.join(ctx, c)
	case wire.CallAction_CALL_ACTION_CHECK:
		return r.check(ctx, c, q.Busy)
	case wire.CallAction_CALL_ACTION_DECLINE:
		err = r.decline(ctx, c)
	case wire.CallAction_CALL_ACTION_LEAVE:
		err = r.leave(ctx, c)
	default:
		err = fmt.Errorf("%w: call action %d is unknown", parley.BadRequest, q.Action)
	}
	return c.status(), err
}

func (c *call) status() *wire.CallStatus {
	status := &wire.CallStatus{Seq: uint64(c.id.seq)}
	if c.Phase != 0 {
		status.Value = c.AppendTo(nil)
	}
	return status
}

// authorize returns nil if the device may start and join calls.
func (r *request) authorize() error {
	if err := mayCall(r.member, r.opts.Now()); err != nil {
		return err
	}
	return r.opts.Service.Admits(r.who, r.from.device) // its session can outlast a revocation by seconds
}

// verifyRoom ends an open call whose room is missing, or that all have left.
func (r *request) verifyRoom(ctx context.Context, c *call) error {
	if !c.Open() {
		return nil
	}
	room := r.watch(c.id)
	found, err := r.opts.LiveKit.Rooms(ctx, room.name)
	if err != nil {
		return r.mediaError(err)
	}
	deserted := room.deserted() && r.relist(ctx, room) == nil && room.deserted() // the list can add devices
	if len(found) > 0 && !deserted {
		return nil
	}
	return r.end(ctx, c, r.finished(c))
}

// prepare returns the open call that a start would join, or else nil if a new one can start.
func (r *request) prepare(ctx context.Context, rings, keyless bool) (*call, error) {
	if err := r.authorize(); err != nil {
		return nil, err
	}
	if seq := r.member.Row.OpenCall(); seq != 0 {
		c, err := r.load(ctx, r.id.backend(), r.id.withSeq(seq))
		if err == nil {
			err = r.verifyRoom(ctx, c)
		}
		switch {
		case err != nil:
			return nil, err
		case c.Moved:
			return nil, fmt.Errorf("%w: the message of the open call has expired, and is being removed", parley.Unavailable)
		case c.Open() && (keyless || !r.member.BelongsAt(seq)):
			if err := r.moveToJoin(ctx, c); err != nil {
				return nil, err
			}
		case c.Open():
			return c, nil
		}
	}
	if moving, _ := r.moving.Get(r.id.conversation, r.opts.Now()); moving && rings {
		return nil, errMoving
	}
	if err := r.checkLimits(ctx, rings); err != nil {
		return nil, err
	}
	if r.Stats().Open >= openMax {
		return nil, fmt.Errorf("%w: the limit of %d open calls is reached", parley.Unavailable, openMax)
	}
	return nil, r.mediaError(r.opts.LiveKit.Ready(ctx))
}

// preflight spares a client the message of a call that could not start.
func (r *request) preflight(ctx context.Context, keyless bool) (*wire.CallStatus, error) {
	switch open, err := r.prepare(ctx, true, keyless); {
	case errors.Is(err, errMoving):
		return &wire.CallStatus{Moving: true}, nil
	case err != nil:
		return nil, err
	case open != nil:
		return open.status(), nil
	}
	return &wire.CallStatus{}, r.checkSlowMode()
}

func (r *request) start(ctx context.Context, c *call, video bool, follows parley.Seq) (*wire.CallStatus, error) {
	if c.Phase != 0 { // a retry
		return r.join(ctx, c)
	}
	if err := r.checkStart(ctx, c, follows); err != nil {
		return nil, err
	}
	switch open, err := r.prepare(ctx, follows == 0, false); {
	case err != nil:
		return nil, err
	case open != nil && open.Follows < follows: // a successor starts without a click, so it must not answer a new call
		return nil, fmt.Errorf("%w: call %d cannot continue, because another call is open", parley.TooLate, follows)
	case open != nil:
		return r.enter(ctx, open)
	}
	if err := r.opts.LiveKit.CreateRoom(ctx, r.roomName(c.id)); err != nil {
		return nil, r.mediaError(err)
	}
	room, now := r.watch(c.id), r.opts.Now()
	room.found = now
	if !r.limits.all.Take(r.who.User, 1, now) { // the user's other starts have passed checkLimits at the same time
		return nil, mustWait("too many calls", max(r.limits.all.Wait(r.who.User, now), time.Second))
	}
	value := rules.Call{Phase: rules.PhaseRinging, Video: video, Started: now.UnixMicro(), Follows: follows}
	if follows != 0 {
		value.Phase, value.Answered = rules.PhaseActive, value.Started
	} else {
		r.countRings(ctx)
	}
	if err := r.store(ctx, r.who, c, value); err != nil {
		return nil, err
	}
	r.started.Add(1)
	r.moving.Delete(c.id.conversation)
	room.keys.update(ctx, chat.Groups{Service: r.opts.Service}, c, r.member.Row)
	return r.enter(ctx, c)
}

func (r *request) checkStart(ctx context.Context, c *call, follows parley.Seq) error {
	switch m := &c.message; {
	case m.From != r.who.User:
		return fmt.Errorf("%w: only the author of a call's message can start it", parley.NotAllowed)
	case m.Thread != 0:
		return fmt.Errorf("%w: a call cannot start in a thread", parley.BadRequest)
	case r.opts.Now().Sub(m.At) > startWithin:
		return fmt.Errorf("%w: a call must start within %v of its message", parley.TooLate, startWithin)
	case follows == 0:
		return nil
	}
	before, err := r.load(ctx, r.who, r.id.withSeq(follows))
	if err == nil && !before.Moved {
		err = fmt.Errorf("%w: call %d has not moved, so it can have no successor", parley.BadRequest, follows)
	}
	return err
}

func (r *request) join(ctx context.Context, c *call) (*wire.CallStatus, error) {
	if err := r.authorize(); err != nil {
		return nil, err
	}
	if err := r.verifyRoom(ctx, c); err != nil {
		return nil, err
	}
	if !c.Open() {
		return nil, fmt.Errorf("%w: call %d is not open", parley.TooLate, c.id.seq)
	}
	return r.enter(ctx, c)
}

// enter gives the device a token for an open call.
func (r *request) enter(ctx context.Context, c *call) (_ *wire.CallStatus, err error) {
	room, now := r.watch(c.id), r.opts.Now()
	if err := room.admit(r.from, now); err != nil {
		return nil, err
	}
	if err := r.answer(ctx, r.who, c.id, rules.AnswerJoined); err != nil {
		return nil, err
	}
	if c.message.From != r.who.User {
		if err := r.activate(ctx, r.who, c); err != nil {
			return nil, err
		}
		r.limits.answered(c.message.From, r.who.User)
	}
	name, _ := r.opts.Service.Subject(r.who.User) // authorize has loaded the user
	status := c.status()
	status.Url, status.Token, err = r.opts.LiveKit.Ticket(room.name, r.from.identity(), name)
	return status, r.mediaError(err)
}

// activate stores that a call was answered, unless it is active already.
func (r *request) activate(ctx context.Context, by parley.Identity, c *call) error {
	if c.Phase != rules.PhaseRinging {
		return nil
	}
	active := c.Call
	active.Phase, active.Answered = rules.PhaseActive, max(r.opts.Now().UnixMicro(), c.Started)
	err := r.store(ctx, by, c, active)
	if err == nil {
		r.answered.Add(1)
	}
	return err
}

func (r *request) check(ctx context.Context, c *call, busy bool) (*wire.CallStatus, error) {
	now := r.opts.Now()
	if c.Open() && now.Sub(r.watch(c.id).found) > 2*pollEvery { // every device of every member checks
		if err := r.verifyRoom(ctx, c); err != nil && !errors.Is(err, errMedia) {
			return nil, err
		}
	}
	r.grantPass(c)
	left, err := actions.RingLeft(ctx, r.opts.Service, r.who, &c.message, now)
	status := c.status()
	status.RingMs = uint32(left.Milliseconds())
	if c.Phase == rules.PhaseRinging && c.id.conversation.IsDirect() {
		room := r.watch(c.id)
		if busy && left > 0 && r.showsPresence(ctx) {
			room.busy = now
		}
		status.Busy = c.message.From == r.who.User && now.Sub(room.busy) < busyTime
	}
	return status, err
}

// busyTime is how long a callee counts as busy. Their device repeats the report while it rings.
const busyTime = 6 * time.Second

// showsPresence reports whether the user lets those who share a conversation with them see that they are online.
func (r *request) showsPresence(ctx context.Context) bool {
	users, err := chat.DirectoryOf(r.opts.Service).Get(ctx, r.who.User)
	return err == nil && users[0].Profile.LastSeenTo != parley.Nobody
}
