// Package yield lets bulk work, such as file transfers, give way to the rest of the process.
//
// Go has no priorities, so each step of a message would wait behind hundreds of runnable downloads. Those call Turn before each
// piece of work. It parks them until the other goroutines and threads have run, and wakes them one by one. Nothing is held between
// calls, so a caller that then waits for a client or a disk delays no other.
//
// Park lets a request give way in another sense: it lends its worker to other requests while it waits for a commit.
package yield

import (
	"runtime"
	"sync/atomic"
	"time"
)

const (
	// slice is how long bulk work goes on between two pauses. It is also the progress that it makes on a saturated server.
	slice = 250 * time.Microsecond
	// quietSlice replaces it when nobody has called Busy for quietAfter.
	quietSlice = 5 * time.Millisecond
	quietAfter = time.Second
)

var process = gate{door: make(chan struct{}, 1), pause: pause}

// Turn returns when the caller may do its next piece of work, which should take well under a millisecond of CPU.
func Turn() { process.turn() }

// Busy says that the process is handling messages.
func Busy() {
	if !process.busy.Load() { // a store would move the cache line between the pollers' cores
		process.busy.Store(true)
	}
}

// WasBusy reports whether the process has handled messages lately.
func WasBusy() bool { return process.busyLately(time.Now()) }

type gate struct {
	pause   func()
	busy    atomic.Bool
	wasBusy atomic.Int64 // when busy was last seen set, in Unix nanoseconds

	door    chan struct{} // guards below. Unlike a mutex, it is first in, first out
	resumed time.Time
}

func (g *gate) busyLately(now time.Time) bool {
	if g.busy.Swap(false) {
		g.wasBusy.Store(now.UnixNano())
	}
	return now.Sub(time.Unix(0, g.wasBusy.Load())).Abs() < quietAfter
}

func (g *gate) turn() {
	g.door <- struct{}{}
	now, limit := time.Now(), quietSlice
	if g.busyLately(now) {
		limit = slice
	}
	if now.Sub(g.resumed).Abs() >= limit { // a simulated clock can be behind
		g.pause()
		g.resumed = time.Now()
	}
	<-g.door
}

// processBell is guarded by the door of process.
var processBell *bell

// pause lets waiting threads run, and then waiting goroutines.
func pause() {
	yieldThread()
	if processBell == nil {
		processBell, _ = newBell() // without a free descriptor, the next pause tries again
	}
	if processBell == nil || processBell.wait() != nil {
		runtime.Gosched()
	}
}
