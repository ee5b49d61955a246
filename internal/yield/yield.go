// Package yield lets bulk work, such as file transfers, give way to the rest of the process.
//
// Go has no priorities, so each step of a message would wait behind hundreds of runnable downloads. Those call Turn before each
// piece of work. It parks them until the other goroutines and threads have run, and wakes them one by one. Nothing is held between
// calls, so a caller that then waits for a client or a disk delays no other.
package yield

import (
	"runtime"
	"time"
)

// slice is how long bulk work goes on between two pauses. It is also the progress that it makes on a saturated server.
const slice = 250 * time.Microsecond

var process = gate{door: make(chan struct{}, 1), pause: pause}

// Turn returns when the caller may do its next piece of work, which should take well under a millisecond of CPU.
func Turn() { process.turn() }

type gate struct {
	pause func()

	door    chan struct{} // guards resumed. Unlike a mutex, it is first in, first out
	resumed time.Time
}

func (g *gate) turn() {
	g.door <- struct{}{}
	if time.Since(g.resumed).Abs() >= slice { // a simulated clock can be behind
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
