// Package walsize sizes the files of a write-ahead log by its write rate. A node has a log for each
// replica, and most of them are idle.
package walsize

import "time"

// Log is the option that makes a log elastic. Its files start small, grow up to the configured size
// with the write rate, and shrink when that falls. An append that is too large for the prepared file
// is refused like one to a full log, until a larger file is ready.
type Log struct {
	// Ready is called when a file has been prepared. It must not wait.
	Ready func()

	// IdleAfter is the time without an append after which the log returns to its smallest files.
	IdleAfter time.Duration

	// Replicated says that other voters have the records, so the log opens even if it has lost its end.
	Replicated bool
}

// slack is how many times larger than needed a file may be before it is replaced.
const slack = 16

// Sizer chooses file sizes between Min and Max. It is not safe for concurrent use.
type Sizer struct {
	Min, Max int

	recent int   // bytes written, halved each second
	second int64 // of the last write
	busy   bool  // something was written since Idle
}

// Wrote counts a write, and reports whether it is the first in its second.
func (s *Sizer) Wrote(second int64, bytes int) (first bool) {
	first = second > s.second
	s.recent = s.recent>>max(second-s.second, 0) + bytes
	s.second, s.busy = second, true
	return first
}

// Idle notes that the writes have stopped.
func (s *Sizer) Idle() { s.recent, s.busy = 0, false }

// Size returns that of the next file. It has room for a few seconds of writes and for several
// batches of the size that waits. It also grows with the bytes that the log holds, so that a log
// that is never trimmed needs few files.
func (s *Sizer) Size(held, waiting int) int {
	want := max(2*s.recent, 4*waiting)
	if s.busy {
		want = max(want, held/2)
	}
	size := s.Min
	for size < want && size < s.Max {
		size *= 2
	}
	return min(size, s.Max)
}

// Hot reports whether the largest file fills so soon that its memory should be allocated ahead.
func (s *Sizer) Hot() bool { return 4*s.recent > s.Max }

// Cold reports whether memory that was allocated ahead should be released.
func (s *Sizer) Cold() bool { return 4*s.recent*slack < s.Max }

// TooLarge reports whether a file should be replaced by one of the wanted size.
func (s *Sizer) TooLarge(size, wanted int) bool {
	return size > slack*wanted || (size > wanted && !s.busy)
}

// Busy reports whether anything was written since Idle.
func (s *Sizer) Busy() bool { return s.busy }
