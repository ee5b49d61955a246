package e2ee

import (
	"sync"
	"time"
)

// clockSlack is how far the server's clock may go back before that counts as a change. Shards differ a little.
const clockSlack = time.Minute

const (
	aheadMin = time.Second                // a report or a message may be this far ahead of the clock without notice
	aheadMax = 100 * 365 * 24 * time.Hour // limits a postponement, so that an extreme date cannot make it overflow
)

var timerClockKey = []byte("timerclock") // timerClockRecord

// timerClockRecord is what the key store keeps of a timerClock, in microseconds.
type timerClockRecord struct {
	Time    int64
	Lead    int64 // Time minus the server's time
	Skipped int64
}

// ahead describes a message that was dated after the timerClock when its timer started, in microseconds.
// The clock may skip to that date later, and doing so must not use up the timer.
type ahead struct {
	By      int64
	Skipped int64 // what the clock had skipped until then
}

// timerClock is the time by which messages expire. It advances with the server's clock and with the running time of this process,
// and never goes back. So a wrong clock on the device deletes nothing, and a server cannot keep a message alive.
type timerClock struct {
	uptime func() time.Duration // monotonic

	mu      sync.Mutex // guards below
	base    int64      // the time at an uptime of 0
	lead    int64
	skipped int64 // the sum of its jumps forward
	back    int64 // the server's last step back, until it is undone
	fresh   bool  // it has started from the device's clock, and lead is not known
}

// newTimerClock starts at the device's time, by which releases up to 0.6.0 have stored their timers.
func newTimerClock() *timerClock {
	began := time.Now()
	return &timerClock{uptime: func() time.Duration { return time.Since(began) }, base: began.UnixMicro(), fresh: true}
}

// load continues from a record. Nobody knows how long the client did not run.
func (c *timerClock) load(r timerClockRecord) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.base, c.lead, c.skipped, c.fresh = r.Time-c.uptime().Microseconds(), r.Lead, r.Skipped, false
}

func (c *timerClock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.UnixMicro(c.base).Add(c.uptime())
}

// server returns the earliest that the server's time can be.
func (c *timerClock) server() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.UnixMicro(c.base - c.lead).Add(c.uptime())
}

// save stores the clock, once it is tied to the server's.
func (c *timerClock) save(t *txn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.fresh {
		t.put(timerClockKey, timerClockRecord{c.base + c.uptime().Microseconds(), c.lead, c.skipped})
	}
}

// start starts a message's timer, of which left remains.
func (c *timerClock) start(p *plaintext, left time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.base + c.uptime().Microseconds()
	p.Expires = now + left.Microseconds()
	if by := p.At + c.lead - now; by > aheadMin.Microseconds() && !c.fresh {
		p.Ahead = &ahead{By: min(by, aheadMax.Microseconds()), Skipped: c.skipped}
	}
}

// end returns when a message's timer ends, and whether it has. A jump of the clock can postpone an end that has not come.
func (c *timerClock) end(p *plaintext) (at int64, ended bool) {
	if p == nil || p.Expires == 0 {
		return 0, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	at = p.Expires
	if p.Ahead != nil {
		at += min(p.Ahead.By, c.skipped-p.Ahead.Skipped)
	}
	return at, at <= c.base+c.uptime().Microseconds()
}

func (c *timerClock) expired(p *plaintext) bool {
	_, ended := c.end(p)
	return ended
}

// heard takes the server's time, and reports whether the clock has jumped forward.
func (c *timerClock) heard(server int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	behind := c.base + c.uptime().Microseconds() - server - c.lead
	switch {
	case c.fresh:
		c.lead, c.fresh = c.lead+behind, false
		return false
	case behind > clockSlack.Microseconds():
		c.lead, c.back = c.lead+behind, behind
		return false
	case behind+c.back <= clockSlack.Microseconds():
		// Shards accept a jump at different moments, so their reports alternate. The jump must count only once.
		c.lead, behind, c.back = c.lead-c.back, behind+c.back, 0
	}
	skip := max(-behind, 0)
	c.base, c.skipped = c.base+skip, c.skipped+skip
	return skip > aheadMin.Microseconds()
}
