package work

import (
	"time"

	"github.com/parleychat/parley/internal/base/timing"
)

// tallyWindow is the time over which a tally counts.
const tallyWindow = 1500 * time.Millisecond

// tally estimates the number of events in the last tallyWindow.
type tally struct {
	start             time.Duration // of the current window
	current, previous int
}

func (t *tally) add() {
	t.advance()
	t.current++
}

// recent lets the previous window fade out, so that the result has no steps.
func (t *tally) recent() int {
	left := tallyWindow - t.advance()
	return t.current + int(time.Duration(t.previous)*left/tallyWindow)
}

// advance returns the age of the current window.
func (t *tally) advance() time.Duration {
	now := timing.Now()
	switch age := now - t.start; {
	case age >= 2*tallyWindow || t.current+t.previous == 0:
		*t = tally{start: now}
	case age >= tallyWindow:
		*t = tally{start: t.start + tallyWindow, previous: t.current}
	}
	return now - t.start
}
