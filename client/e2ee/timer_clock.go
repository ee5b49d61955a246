package e2ee

import (
	"sync"
	"time"
)

// clockSlack is how far the server's clock may go back before that counts as a change. Shards differ a little.
const clockSlack = time.Minute

var timerClockKey = []byte("timerclock") // timerClockRecord

// timerClockRecord is what the key store keeps of a timerClock, in microseconds.
type timerClockRecord struct {
	Time int64
	Lead int64 // Time minus the server's time
}

// timerClock is the time by which messages expire. It advances with the server's clock and with the running time of this process,
// and never goes back. So a wrong clock on the device deletes nothing, and a server cannot keep a message alive.
type timerClock struct {
	uptime func() time.Duration // monotonic

	mu    sync.Mutex // guards below
	base  int64      // the time at an uptime of 0
	lead  int64
	fresh bool // it has started from the device's clock, and lead is not known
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
	c.base, c.lead, c.fresh = r.Time-c.uptime().Microseconds(), r.Lead, false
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
		t.put(timerClockKey, timerClockRecord{c.base + c.uptime().Microseconds(), c.lead})
	}
}

// reached takes a time that the server's clock has passed.
func (c *timerClock) reached(server int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.fresh {
		c.base = max(c.base, server+c.lead-c.uptime().Microseconds())
	}
}

// heard takes the server's time, and reports whether the clock has jumped forward.
func (c *timerClock) heard(server int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	behind := c.base + c.uptime().Microseconds() - server - c.lead
	if c.fresh || behind > clockSlack.Microseconds() {
		c.lead, c.fresh = c.lead+behind, false
		return false
	}
	c.base -= min(behind, 0)
	return behind < -time.Second.Microseconds()
}
