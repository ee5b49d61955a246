package engine

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/wal"
)

const (
	headGrowthMax = 4

	// The load is sustained once growAfter log files in a row have each filled within growWithin.
	growAfter  = 3
	growWithin = 10 * time.Second

	// shrinkAfter is the time without sustained load after which the memory of grown heads is released.
	shrinkAfter = 30 * time.Second
)

// growth decides when a head may span several log files. See Options.HeadGrowth.
type growth struct {
	// Log files beyond the first of each head.
	open    atomic.Int64 // of the open head
	waiting atomic.Int64 // of the heads that wait for their flush

	file uint64 // the newest log file; owned by the applier

	mu     sync.Mutex // guards below
	began  time.Time  // of that file
	streak int        // files in a row that filled quickly
	loaded time.Time  // when the load was last sustained; zero if there is nothing to release
}

// nextFile notes that a log file begins, and reports whether the load is sustained.
func (g *growth) nextFile(now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.streak++
	if now.Sub(g.began) > growWithin {
		g.streak = 0
	}
	g.began = now
	if g.streak >= growAfter {
		g.loaded = now
	}
	return g.streak >= growAfter
}

// describe adds the files of grown heads to the debts, and raises the limits while there are any.
func (g *growth) describe(to *Stats, o *Options) {
	size, open, waiting := int64(o.HeadSize), g.open.Load(), g.waiting.Load()
	if open+waiting == 0 {
		return
	}
	to.FlushDebt += waiting * size
	to.CheckpointDebt += (open + waiting) * size
	to.FlushDebtMax += int64(o.extraLogFiles()) * size
	to.CheckpointDebtMax = int64(o.logFilesMax()) * size
}

// extraLogFiles is what growth adds to the log: enough for one grown head to fill while another is flushed.
func (o *Options) extraLogFiles() int { return 2 * max(o.HeadGrowth-1, 0) }

func (o *Options) logFilesMax() int { return o.HeadsMax + 2 + o.extraLogFiles() }

// loadClock is the clock by which the load is measured. Outside simulators, Now may stand still or jump.
func (o *Options) loadClock() time.Time {
	if o.Manual {
		return o.Now()
	}
	return time.Now()
}

// growHead continues the open head in the log file that a group begins, and reports whether it did.
// A replay always may: those files are in memory anyway, and Open then waits for fewer flushes.
func (e *Engine) growHead(g wal.Group) bool {
	if e.opts.HeadGrowth == 1 || g.File == e.growth.file {
		return false
	}
	e.growth.file = g.File
	if !e.opening && !e.growth.nextFile(e.opts.loadClock()) {
		return false
	}
	h := e.head
	if h.empty() || int(h.extra)+1 >= e.opts.HeadGrowth || len(g.Buffer) > len(h.buffers[0]) || e.headIsFull() {
		return false
	}
	if log, ok := e.log.(*localLog); ok && !log.Renewed() { // an erasure may be waiting for this head's files
		return false
	}
	// The reserve is sized for ordinary heads, so the log files and their segments must fit above it.
	need := e.opts.ReserveBytes + 2*uint64(e.opts.logFilesMax())*uint64(e.opts.HeadSize)
	if free := e.diskFree.Load(); e.diskLow.Load() || (free != 0 && free < need) {
		return false
	}
	h.extra++
	h.file, h.buffers[h.extra] = g.File, g.Buffer
	e.growth.open.Add(1)
	return true
}

// inheritGrowth has shrinkHeads release what Open found: a grown head, or more log files than ordinary heads need.
func (e *Engine) inheritGrowth() {
	g := &e.growth
	if e.opts.HeadGrowth > 1 && (g.open.Load() > 0 || e.logStats().Files > e.opts.HeadsMax+2) {
		g.loaded = e.opts.loadClock()
	}
}

// shrinkHeads takes the next step back to ordinary heads if the load has ended. It is called once a second.
func (e *Engine) shrinkHeads() {
	g := &e.growth
	g.mu.Lock()
	defer g.mu.Unlock()
	log, ok := e.log.(*localLog)
	if !ok || g.loaded.IsZero() || e.opts.loadClock().Sub(g.loaded) < shrinkAfter {
		return
	}
	switch {
	case g.open.Load() > 0:
		e.closeSoon()
	case g.waiting.Load() == 0:
		g.loaded = time.Time{}
		log.Renew() // deletes the spare files, with their buffers
		e.slabs.discard()
	}
}
