package chat

import (
	"cmp"
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// DefaultRoomRate is the default of Options.RoomRate.
const DefaultRoomRate = 20

const (
	followerInterval = time.Second      // between two messages of one follower
	roomBurst        = time.Second      // a quiet room takes this much of its rate at once
	restedAfter      = 30 * time.Second // a follower's last message no longer counts against them

	// slowedLevelMax keeps a room open for about two messages a second, however slow a gateway is.
	slowedLevelMax = roomBurst * 3 / 2

	// What was written during an election arrives at once. For catchUpFor, a new leader's rooms therefore
	// take the messages of electionCredit more.
	electionCredit, catchUpFor = 3 * time.Second, 5 * time.Second

	// The wait in a full room. The next free turn is much sooner, but thousands may be waiting for it.
	roomWaitMin, roomWaitMax = time.Second, 3 * time.Second
)

// sendLimits are the least times between two messages. Either is 0 for no limit.
type sendLimits struct {
	own  time.Duration // of one user
	room time.Duration // of all followers, on average
}

// limitsOf returns the limits of a member or follower.
func (s *Service) limitsOf(m rules.Member) sendLimits {
	switch rate := cmp.Or(s.opts.RoomRate, DefaultRoomRate); {
	case m.None() || m.Role() >= parley.RoleAdmin:
		return sendLimits{}
	case m.Row.Alone() && rate > 0:
		return sendLimits{max(m.Row.SlowMode(), followerInterval), time.Second / time.Duration(rate)}
	}
	return sendLimits{own: m.Row.SlowMode()}
}

// roomTurn is a follower's message or edit.
type roomTurn struct {
	sender slowSender
	step   time.Duration // sendLimits.room
	idle   time.Duration // since their last message
	cost   roomCost
}

// roomWait returns how long a follower must wait for a turn, or 0.
//
// The room is a leaky bucket, whose entry has the zero user and the time at which it will be empty. A follower who has just
// written can fill only half of it, and more the longer they have been idle. So busy accounts always leave turns for others.
func (x *slowMode) roomWait(t roomTurn, now time.Time) time.Duration {
	wait := x.extraWait(t.sender, t.cost, now)
	level := x.roomLevel(slowSender{conversation: t.sender.conversation}, now)
	rested := float64(min(t.idle.Abs(), restedAfter)) / float64(restedAfter)
	if float64(level) > float64(roomBurst-t.step)*(1+rested)/2 {
		return max(wait, roomWaitMax-time.Duration(rested*float64(roomWaitMax-roomWaitMin)))
	}
	return wait
}

// takeRoomTurn counts a turn for which roomWait has returned 0.
func (x *slowMode) takeRoomTurn(t roomTurn, now time.Time) {
	key := slowSender{conversation: t.sender.conversation}
	x.remember(key, slowSend{at: now.Add(x.roomLevel(key, now) + t.step)}, now)
	x.addExtra(t.sender, t.cost, now)
}

func (x *slowMode) roomLevel(key slowSender, now time.Time) time.Duration {
	level := x.last(key).at.Sub(now)
	switch {
	case level > 2*roomBurst: // the clock was set back
		return 0
	case level < 0 && !x.elected.IsZero() && now.Sub(x.elected).Abs() < catchUpFor:
		return max(level, -electionCredit)
	}
	return max(level, 0)
}

// SlowRoom uses up the messages that Options.RoomRate allows a room in the given time.
// Call it when the delivery of the room's messages falls behind. It does not wait.
func (s *Service) SlowRoom(c parley.ConversationID, by time.Duration) {
	s.slow.mu.Lock()
	defer s.slow.mu.Unlock()
	key, now := slowSender{conversation: c}, s.now()
	level := min(s.slow.roomLevel(key, now)+by, slowedLevelMax)
	s.slow.remember(key, slowSend{at: now.Add(level)}, now)
}

// limitRoomEdit counts a follower's edit like the message of a busy account, because it is pushed to every viewer too.
func (s *Service) limitRoomEdit(ctx context.Context, by parley.Identity, c parley.ConversationID, size int) error {
	return s.roomEditTurn(ctx, by, c, size, s.slow.takeRoomTurn)
}

// predictRoomEdit is limitRoomEdit that counts nothing.
func (s *Service) predictRoomEdit(ctx context.Context, by parley.Identity, c parley.ConversationID, size int) error {
	return s.roomEditTurn(ctx, by, c, size, func(roomTurn, time.Time) {})
}

func (s *Service) roomEditTurn(
	ctx context.Context, by parley.Identity, c parley.ConversationID, size int, take func(roomTurn, time.Time),
) error {
	if !c.IsChannel() {
		return nil
	}
	var limits sendLimits
	err := s.ask(ctx, by, c, func(m rules.Member) {
		if m.Refusal(parley.MayEdit, s.now().UnixMicro()) == parley.OK { // a refused edit takes no turn from others
			limits = s.limitsOf(m)
		}
	})
	if err != nil || limits.room == 0 {
		return err
	}
	s.slow.mu.Lock()
	defer s.slow.mu.Unlock()
	turn, now := roomTurn{sender: slowSender{conversation: c, user: by.User}, step: limits.room, cost: costOf(size, limits.room)}, s.now()
	turn.cost.own += followerInterval
	if wait := s.slow.roomWait(turn, now); wait > 0 {
		return &SlowModeError{RetryAfter: wait.Truncate(time.Millisecond) + time.Millisecond}
	}
	take(turn, now)
	return nil
}
