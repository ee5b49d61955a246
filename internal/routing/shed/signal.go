package shed

import (
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
)

// signalLasts is longer than the interval of a health probe, so that a probe sees an overload that comes in waves.
const signalLasts = 5 * time.Second

// Signal remembers that a queue was overloaded, for the status and the metrics. It is safe for concurrent use.
type Signal struct{ until atomic.Int64 }

// Raise records that the queue is overloaded at a time of timing.Now.
func (s *Signal) Raise(now time.Duration) { s.until.Store(int64(now + signalLasts)) }

// Raised reports whether the queue was overloaded in the last few seconds.
func (s *Signal) Raised() bool {
	until := time.Duration(s.until.Load())
	return until != 0 && timing.Now() < until
}
