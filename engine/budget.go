package engine

import (
	"context"
	"math"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley/internal/store/budget"
	"github.com/parleychat/parley/tiering/segment"
)

// member is a replica's part in its node's budget. It implements budget.Store.
type member struct {
	e           *Engine
	refuses     atomic.Bool
	rowSlack    atomic.Int64
	timingShift atomic.Int64 // see timings.limit

	// Owned by the node's tick.
	commands, flushes uint64 // at the last tick
	quiet             int    // ticks since either changed
	fed               int64  // Replica.weight when a head was last closed for idleness
}

const (
	// idleTicks is how long a store applies nothing before it releases memory.
	idleTicks = 10

	// idleHeadMin is the least head that is closed because its store is idle. Less is not worth a segment.
	idleHeadMin = 256 << 10

	timingShiftMax = 8
)

// Usage implements budget.Store.
func (m *member) Usage() budget.Usage {
	e := m.e
	u := budget.Usage{
		Rows: e.rowBytes.Load(), RowsRead: e.stats.loads.Load() + e.stats.conversations.Load(),
		Commands: e.stats.applied.Load(), Leads: e.replica.leads.Load(),
	}
	for _, h := range *e.heads.Load() {
		u.ClosedHeads, u.OpenHead = u.ClosedHeads+u.OpenHead, h.weight.Load()
	}
	return u
}

// Tend implements budget.Store. Whatever takes a lock of the store runs as a chore, so that a hung
// store cannot stop the node's tick.
func (m *member) Tend(g budget.Grant) {
	e, u := m.e, m.Usage()
	if g.DiskKnown {
		e.noteRoom(g.DiskFree, g.DiskSize)
	}
	m.refuses.Store(g.Refuse)
	m.rowSlack.Store(g.RowSlack)
	// The limit falls with the rows, because commands are refused while they are far above it.
	e.rowLimit.Store(max(g.RowLimit, min(e.rowLimit.Load(), u.Rows/16*15)))

	flushes, fed := e.stats.flushes.Load(), e.replica.weight.Load()
	flushed := flushes != m.flushes
	m.quiet++
	if u.Commands != m.commands || flushed {
		m.quiet = 0
	}
	m.commands, m.flushes = u.Commands, flushes
	closes := g.CloseHead
	// Earlier heads count too: they may have ended in a large file of the consensus log, which only a later head frees.
	if m.quiet >= idleTicks && fed-m.fed >= idleHeadMin && !e.upkeep.memory.Load() {
		closes, m.fed = closes || u.Leads, fed
	}
	shift := min(int64(-math.Log2(g.Part)), timingShiftMax)
	evicts := u.Rows > g.RowLimit/16*17
	discards := evicts || m.quiet == idleTicks || (flushed && g.Part < 0.25) // a busy store soon needs its blocks again
	if change := shift - m.timingShift.Load(); closes || discards || change > 1 || change < -1 {
		e.upkeep.start(&e.upkeep.memory, func(context.Context) {
			if closes {
				m.closeHead()
			}
			m.timingShift.Store(shift)
			e.timings.limit(int(shift))
			if evicts {
				m.evict(g.RowLimit)
			}
			if discards {
				e.slabs.discard()
			}
		})
	}
	e.startChores()
}

// closeHead closes the open head, or has the leader do so: a renewal of the log asks it for a cut.
func (m *member) closeHead() {
	r := m.e.replica
	if c := r.consensus.Load(); r.leads.Load() {
		r.CloseHead()
	} else if c != nil && (*c).Renewed() {
		(*c).Renew()
	}
}

// evict drops rows until they fit a limit or none can go, and moves the others together.
func (m *member) evict(limit int64) {
	e := m.e
	for vain := 0; vain < 4 && e.rowBytes.Load() > limit; {
		before := e.rowBytes.Load()
		e.rowLimit.Store(max(limit, min(e.rowLimit.Load(), before/16*15)))
		if e.shrink(); e.rowBytes.Load() >= before {
			vain++
		}
	}
	for _, p := range e.partitions {
		p.mu.Lock()
		p.conversations.compact()
		p.mu.Unlock()
	}
}

func (e *Engine) blockCache() *segment.BlockCache {
	if e.opts.Budget != nil {
		return e.opts.Budget.Blocks
	}
	return segment.NewBlockCache(int64(e.opts.BlockCache))
}

func (e *Engine) startLoaders() {
	if e.opts.Budget == nil {
		for range loaders {
			e.loader.Go(e.loadLoop)
		}
		return
	}
	readers, job := &e.opts.Budget.Readers, e.loadSome
	e.stats.ioUring.Store(readers.HasRing())
	e.loads.start = func() {
		e.loader.Add(1)
		readers.Go(job)
	}
}

var spareLoaders = sync.Pool{New: func() any { return &loader{found: make([]loaded, loadTogether)} }}

// loadRounds is how many reads a store gets before other stores have their turn.
const loadRounds = 16

// loadSome is loadLoop on one of the node's readers.
func (e *Engine) loadSome(rows *segment.Finder) {
	defer e.loader.Done()
	l, q := spareLoaders.Get().(*loader), &e.loads
	l.rows = rows
	for round := 0; ; round++ {
		if round < loadRounds {
			l.loads = q.take(l.loads, loadTogether)
		}
		if len(l.loads) == 0 {
			break
		}
		e.bringSome(l)
	}
	clear(l.loads[:cap(l.loads)])
	l.rows = nil
	spareLoaders.Put(l)
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.first < len(q.loads) {
		q.start()
	} else {
		q.running--
	}
}
