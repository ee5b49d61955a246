package gateway

import "time"

// deferTicks is the longest that a runs.Deferred push waits for another write. The session's check is
// nearly due by then, so the two share a write.
var deferTicks = ticks(2 * time.Second)

// deferLocked schedules the write of a deferred push. Such pushes must not take the space that hints and
// messages need, or prolong a shutdown.
func (c *session) deferLocked() {
	s := c.server
	switch {
	case c.dirty:
	case c.outbox.payload() > min(s.options.HintBytesMax, s.options.PushBytesMax)/4,
		s.counters.outboxBytes.Load() > int64(s.options.OutboxBytesMax/8),
		s.draining.Load():
		c.markLocked()
	case !c.deferred:
		c.deferred = true
		s.heart.after(deferTicks, event{session: c, kind: eventDeferred})
	}
}

// deferredDue writes the deferred pushes, unless another write has taken them.
func (c *session) deferredDue() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deferred = false
	if c.state == living && !c.outbox.empty() {
		c.markInTurnLocked()
	}
}
