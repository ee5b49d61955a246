package chat

import (
	"cmp"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/rules"
)

// DefaultRoomRate is the default of Options.RoomRate.
const DefaultRoomRate = 20

const (
	followerInterval = time.Second      // between two messages of one follower
	roomBurst        = time.Second      // a quiet room takes this much of its rate at once
	restedAfter      = 30 * time.Second // a follower's last message no longer counts against them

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

// takeRoomTurn counts a follower's message, or returns how long they must wait. idle is the time since their last one.
//
// It is a leaky bucket, whose entry has the zero user and the time at which it will be empty. A follower who has just
// written can fill only half of it, and more the longer they have been idle. So busy accounts always leave turns for others.
func (x *slowMode) takeRoomTurn(c parley.ConversationID, step, idle time.Duration, now time.Time) (wait time.Duration) {
	key := slowSender{conversation: c}
	level := x.last(key).at.Sub(now)
	if level < 0 || level > 2*roomBurst { // the latter if the clock was set back
		level = 0
	}
	rested := float64(min(idle.Abs(), restedAfter)) / float64(restedAfter)
	if float64(level) > float64(roomBurst-step)*(1+rested)/2 {
		return roomWaitMax - time.Duration(rested*float64(roomWaitMax-roomWaitMin))
	}
	x.remember(key, slowSend{at: now.Add(level + step)}, now)
	return 0
}
