package wal

import "time"

const (
	// shortFrame is the size at which a frame ends early, so that its records are applied while the next is written.
	shortFrame = 512 << 10

	// slowWrite is the average time for a short frame above which the extra syncs would limit the rate.
	slowWrite = 4 * time.Millisecond
)

// frameLimit returns the size beyond which no further batch joins a frame. Only with Retain can
// the caller work on one frame during the write of the next. The lock is held.
func (l *Log) frameLimit() int {
	if l.opts.Retain && l.shortWrite < slowWrite {
		return min(shortFrame, l.opts.BatchMax)
	}
	return l.opts.BatchMax
}

// timeFrame adds a committed frame to the average. The lock is held.
func (l *Log) timeFrame(f *frame) {
	if !l.opts.Manual && f.end-f.start <= shortFrame {
		l.shortWrite += (min(f.took, 2*slowWrite) - l.shortWrite) / 16 // a single stall changes little
	}
}
