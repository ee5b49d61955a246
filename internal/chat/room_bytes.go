package chat

import "time"

// Bytes beyond ordinaryBytes count against two more leaky buckets: the room's, and the follower's own, which also
// counts their edits. Ordinary messages use neither, so a long paste does not close the room for them.
const (
	ordinaryBytes = 1 << 10
	roomBytesStep = 512     // what the room takes of them in the time of one message
	ownBytesRate  = 1 << 10 // what one follower can send of them in a second

	extraBurst = 2 * time.Second // a bucket takes nothing while it is fuller
	extraMax   = 5 * time.Minute // limits its level
)

// roomCost is what a message or an edit adds to those buckets.
type roomCost struct{ own, room time.Duration }

// costOf returns the cost of a message. step is sendLimits.room.
func costOf(size int, step time.Duration) roomCost {
	excess := time.Duration(max(size-ordinaryBytes, 0))
	return roomCost{own: excess * time.Second / ownBytesRate, room: excess * step / roomBytesStep}
}

func extraBuckets(sender slowSender) (own, room slowSender) {
	sender.extra = true
	return sender, slowSender{conversation: sender.conversation, extra: true}
}

// extraWait returns how long a follower must wait until the buckets take a cost, or 0.
func (x *slowMode) extraWait(sender slowSender, cost roomCost, now time.Time) (wait time.Duration) {
	own, room := extraBuckets(sender)
	if cost.own > 0 {
		wait = max(wait, x.extraLevel(own, now)-extraBurst)
	}
	if cost.room > 0 {
		wait = max(wait, x.extraLevel(room, now)-extraBurst)
	}
	return wait
}

func (x *slowMode) addExtra(sender slowSender, cost roomCost, now time.Time) {
	add := func(key slowSender, d time.Duration) {
		if d > 0 {
			x.remember(key, slowSend{at: now.Add(min(x.extraLevel(key, now)+d, extraMax))}, now)
		}
	}
	own, room := extraBuckets(sender)
	add(own, cost.own)
	add(room, cost.room)
}

func (x *slowMode) extraLevel(key slowSender, now time.Time) time.Duration {
	level := x.last(key).at.Sub(now)
	if level < 0 || level > extraMax+time.Second { // the latter if the clock was set back
		return 0
	}
	return level
}
