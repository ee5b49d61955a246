package gateway

import (
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/routing/runs"
	"github.com/parleychat/parley/wire"
)

// A push to crowdMin users or more costs mostly its socket writes. Sessions that get such pushes
// less than crowdEvery apart are therefore written only once in that time.
const (
	crowdMin   = 64
	crowdEvery = 20 * time.Millisecond

	crowdSkipsMax = 128

	// crowdSlice is the most waiting sessions that are written before the poller reads again, and writes to
	// the others. A push to more users always waits, so that a large room does not delay other conversations.
	crowdSlice = 512
	// crowdSliceBytes ends a slice early.
	crowdSliceBytes = 1 << 20
)

// crowdStamp is the time of a push to many users in milliseconds, modulo 2^16. It is 0 for a push
// to few. A stamp that wraps around only makes one push wait.
type crowdStamp uint16

const (
	// deferredPush is the stamp of a runs.Deferred push.
	deferredPush crowdStamp = 1
	// alwaysWaits is the stamp of a push to more than crowdSlice users.
	alwaysWaits crowdStamp = 2
)

func stampFor(users int, but wire.SessionID) crowdStamp {
	if but == runs.Deferred {
		return deferredPush
	}
	if users < crowdMin {
		return 0
	}
	if users > crowdSlice {
		return alwaysWaits
	}
	return max(crowdStamp(timing.Now()/time.Millisecond), alwaysWaits+1)
}

// markPushLocked schedules the write of a push.
func (c *session) markPushLocked(at crowdStamp) {
	busy := at == alwaysWaits
	if at > alwaysWaits {
		busy = c.crowdAt != 0 && at-c.crowdAt < crowdStamp(crowdEvery/time.Millisecond)
		c.crowdAt = at
	}
	switch f := &c.lane.flusher; {
	case at == deferredPush:
		c.deferLocked()
	case !busy:
		c.markLocked()
	case c.dirty:
	case !c.crowd:
		c.crowd = true
		f.addCrowd(c)
	case !f.backoff.shared.Load():
		f.backoff.shared.Store(true)
	}
}

// crowdBackoff suspends the waits while they save no write, as when senders wait for the delivery
// of each message. The flusher's lock guards it.
type crowdBackoff struct {
	shared atomic.Bool // a waiting session has got a second push; not guarded
	waited bool
	skips  int // writes that are left to go without a wait
	next   int // skips after the next useless wait
}

// wrote records a write of the waiting sessions.
func (b *crowdBackoff) wrote() {
	switch shared := b.shared.Swap(false); {
	case !b.waited:
		b.skips = max(b.skips-1, 0)
	case shared:
		b.next = 0
	default:
		b.skips, b.next = b.next, min(max(4*b.next, 2), crowdSkipsMax)
	}
	b.waited = false
}
