package engine

import (
	"runtime"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/store/budget"
)

const (
	// flushWaitsAfter is the wait of a command at which a flush gives way to the log.
	flushWaitsAfter = 8 * time.Millisecond

	flushPaceEvery = 512 // rows or messages
	flushPause     = time.Millisecond

	// Limits on the pauses per step and per flush. Without the first, sustained congestion would
	// stop a flush and then let it run at full speed.
	flushPausesStep = 2
	flushPausesMax  = 1000
)

// logDelay is how long the oldest proposed command has waited to be applied, beyond a commit interval.
func (e *Engine) logDelay() time.Duration {
	e.intake.Lock()
	defer e.intake.Unlock()
	if e.pending.len() == 0 {
		return 0
	}
	return timing.Now() - e.pending.pieces[e.pending.first].proposed - e.interval.current()
}

// flushPacer spreads a flush over the time in which the next head fills. At full speed, a flush
// takes so much of the disk and the CPU that sends queue up behind it.
type flushPacer struct {
	e             *Engine
	items, pauses int
}

// step is called for each row and message, with no lock held.
func (p *flushPacer) step() {
	p.items++
	if p.items%flushPaceEvery == 0 && !p.e.opts.Manual {
		p.giveWay()
	}
}

func (p *flushPacer) giveWay() {
	runtime.Gosched() // Go would let it keep a processor for 10 ms
	limit := min(p.pauses+flushPausesStep, flushPausesMax)
	for p.pauses < limit && !p.urgent() && p.e.logDelay() > flushWaitsAfter {
		p.pauses++
		time.Sleep(flushPause)
	}
}

// urgent reports whether sends wait for this flush, or may soon be refused for want of it or of its turn.
func (p *flushPacer) urgent() bool {
	e := p.e
	if e.splitWaits.Load() || (e.opts.Budget != nil && e.opts.Budget.Queued(budget.Flush)) {
		return true
	}
	return e.stats.headsWaiting.Load() > 1 || e.flushesLag() || e.rowBytes.Load() > e.rowLimit.Load()/8*9
}
