package clock

import (
	"sync/atomic"
	"time"
)

// system reads the machine's clocks. Go's monotonic clock is the cheap one, but it starts with the
// process and stops while the machine sleeps, so the kernel's uptime corrects it.
type system struct {
	started time.Time
	missed  atomic.Int64 // the uptime that has not passed since started
}

func newSystem() *system { return &system{started: time.Now()} }

func (s *system) read() (time.Time, time.Duration) {
	now := time.Now()
	return now, now.Sub(s.started) + time.Duration(s.missed.Load())
}

// countSleep measures the uptime first, so that a pause between the two readings cannot raise the result.
func (s *system) countSleep() {
	uptime := kernelUptime()
	if missed := uptime - time.Since(s.started); missed > time.Duration(s.missed.Load()) {
		s.missed.Store(int64(missed))
	}
}
