package engine

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"github.com/parleychat/parley/internal/store/budget"
	"github.com/parleychat/parley/tiering/segment"
)

// merges turns segments into fewer, larger ones: mergeWidth neighbours of one
// level into one of the next, as in a log-structured merge tree with tiers
// (O'Neil 1996; Jagadish 1997). Only neighbours are merged, so that a segment
// always holds whole heads, and the newest of two is known by its place.
//
// A segment that a merge cannot read stays as it is, and no merge tries it again
// before the next start: most of it may be sound, and whoever reads what is not is
// told.
type merges struct {
	*segmentStore
	merger   *merger
	sealer   *sealer
	rewrites *rewrites
	wg       sync.WaitGroup

	mu    sync.Mutex      // guards below
	news  sync.Cond       // something changed: a worker looks whether a merge is due
	busy  map[uint64]bool // each segment that is being merged, as handOf names it
	runs  int
	looks uint64 // how often wake was called
	short bool   // there was no room since several segments were merged
	rests bool   // nothing is begun for that, but what is to lose something
	ended bool

	started bool // never in manual mode
	working [mergeWorkers + 1]bool
}

const (
	mergeWidth   = 8
	mergeWorkers = 2           // for those that come from flushes; one more is for quiet ones, which take long
	mergeAgain   = time.Second // after one that found no room
)

func (m *merges) start() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.started = true
	m.look()
}

// wake has the workers look whether a merge is due.
func (m *merges) wake() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.look()
}

// look starts the workers that are not running. An idle store has none. The lock is held.
func (m *merges) look() {
	m.looks++
	m.news.Broadcast()
	for i := range m.working {
		if m.started && !m.ended && !m.working[i] {
			m.working[i] = true
			m.wg.Go(func() { m.work(i) })
		}
	}
}

// work merges until nothing is due. The last worker is the quiet one.
func (m *merges) work(worker int) {
	stage("merge")
	for seen := uint64(0); ; {
		m.mu.Lock()
		if m.looks == seen || m.ended {
			m.working[worker] = false
			m.news.Broadcast()
			m.mu.Unlock()
			return
		}
		seen = m.looks
		m.mu.Unlock()
		for m.step(worker == mergeWorkers) {
		}
	}
}

// inTurn runs a merge when the node has room for it: a quiet one on a thread of low priority.
func (m *merges) inTurn(quiet bool, from []*openSegment, merge func([]*openSegment) error) (err error) {
	kind, size := budget.Merge, int64(0)
	for _, o := range from {
		size += o.size
	}
	if quiet {
		kind = budget.QuietMerge
	} else if size > budget.LongMergeBytes {
		kind = budget.LongMerge
	}
	release, ok := m.opts.turn(m.rewrites.ctx, kind)
	if !ok {
		return errMergeEnds
	}
	defer release()
	if !quiet || m.opts.Manual {
		return merge(from)
	}
	var thread sync.WaitGroup
	thread.Go(func() {
		lowerPriority()
		err = merge(from)
	})
	thread.Wait()
	return err
}

// end lets no more merges begin.
func (m *merges) end() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ended = true
	m.news.Broadcast()
}

// stop waits for the merges that run, which give up.
func (m *merges) stop() {
	m.end()
	m.merger.stopping.Store(true)
	m.rewrites.end()
	m.wg.Wait()
	m.rewrites.stop()
}

// step does one merge, and reports false where none is due. One is quiet if it can wait for days: a
// seal, or a segment that is written anew without what was erased.
func (m *merges) step(quiet bool) bool {
	m.rewrites.look()
	if quiet {
		m.sealer.log.look()
	}
	set, from, merge := m.begin(quiet)
	return from != nil && m.perform(quiet, set, from, merge)
}

// perform runs a merge of claimed segments, and reports whether to look for another.
func (m *merges) perform(quiet bool, set *segmentSet, from []*openSegment, merge func([]*openSegment) error) bool {
	err := m.inTurn(quiet, from, merge)
	m.segments.release(set) // before Settle hears of it: the old files go with the set
	damaged := damagedOf(from, err)
	switch {
	case err == nil, errors.Is(err, errMergeEnds):
	case damaged != nil:
		damaged.damaged.Store(true)
		m.opts.Logger.Error("segment is corrupt and will not be merged; run `parley segment verify` for details (the server can keep running)", "file", damaged.files[0], "err", err)
	case errors.Is(err, syscall.ENOSPC):
		m.rest(err)
	default:
		m.fail(fmt.Errorf("merge: %w", err))
	}
	more := err == nil || damaged != nil
	m.done(from, more)
	return more
}

// inputError says that what was to be merged cannot be read.
type inputError struct{ error }

// Unwrap is what the segment says.
func (e inputError) Unwrap() error { return e.error }

// damagedOf is the segment for which a merge gave up, nil where it was not for one.
func damagedOf(from []*openSegment, err error) *openSegment {
	in, ok := errors.AsType[inputError](err)
	if !ok {
		return nil
	}
	name := ""
	if c, ok := errors.AsType[*segment.CorruptError](in); ok {
		name = c.File
	} else if r, ok := errors.AsType[*segment.ReadError](in); ok {
		name = r.File
	}
	for _, o := range from {
		if o.name() == name {
			return o
		}
	}
	return nil
}

// rest has no merge begun for mergeAgain; in manual mode the next step tries again.
// It says why the first time, until a merge has found room.
func (m *merges) rest(why error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.short {
		m.short = true
		m.opts.Logger.Warn("not enough disk space to merge segments", "dir", m.dir, "err", why)
	}
	if m.rests || m.opts.Manual {
		return
	}
	m.rests = true
	time.AfterFunc(mergeAgain, func() {
		m.mu.Lock()
		m.rests = false
		m.mu.Unlock()
		m.wake()
	})
}

// begin finds what is to be merged, in the set in force, and by what, and marks it: nil where
// nothing is. The set has that alone, and is the caller's to release. What is to be erased does not wait behind
// a merge that finds no room: to write one segment anew takes less.
func (m *merges) begin(quiet bool) (_ *segmentSet, from []*openSegment, merge func(from []*openSegment) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ended || isClosed(m.failed) {
		return nil, nil, nil
	}
	free := func(o *openSegment) bool { return mayMerge(o) && !m.busy[handOf(o)] }
	set := m.segments.current.Load()
	if quiet && m.short {
		from, merge = m.rewrites.next(set, free), m.rewrites.rewrite
	}
	if from == nil && !m.rests {
		from, merge = m.next(set, quiet, free)
	}
	if from == nil {
		return nil, nil, nil
	}
	return m.claim(from), from, merge
}

// claim marks free segments as the inputs of a merge. The lock is held.
func (m *merges) claim(from []*openSegment) *segmentSet {
	for _, o := range from {
		m.busy[handOf(o)] = true
	}
	m.runs++
	return m.segments.hold(from...) // only a merge takes segments out, and these were free
}

// next finds what is to be merged where there is room.
func (m *merges) next(set *segmentSet, quiet bool, free func(*openSegment) bool) (from []*openSegment, merge func(from []*openSegment) error) {
	from = dueMerge(set.all, m.opts, free)
	switch {
	case !quiet:
		return from, m.merger.merge
	case from != nil:
		return nil, nil // which goes first: it can take segments that are due for this, too
	}
	if from = m.sealer.due(set.all, free); from != nil {
		return from, m.sealer.seal
	}
	return m.rewrites.next(set, free), m.rewrites.rewrite
}

// mayMerge reports whether a segment can be part of a merge.
func mayMerge(o *openSegment) bool { return o.remote == nil && !o.damaged.Load() }

// take marks a segment that find chooses among those that no merge has, for who puts another in
// its place. The set is the caller's to release, and then the mark to take away by give.
func (m *merges) take(find func(set *segmentSet, free func(*openSegment) bool) *openSegment) (*segmentSet, *openSegment) {
	m.mu.Lock()
	defer m.mu.Unlock()
	o := find(m.segments.current.Load(), func(o *openSegment) bool { return !m.busy[handOf(o)] && !o.damaged.Load() })
	if o == nil {
		return nil, nil
	}
	m.busy[handOf(o)] = true
	return m.segments.hold(o), o
}

func (m *merges) give(o *openSegment) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.busy, handOf(o))
	m.look()
}

// done takes the marks away. Where the merge failed the workers do not look again
// before they are woken, unless there may be more to do: they would find the same
// one, and fail, without a pause.
func (m *merges) done(from []*openSegment, more bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, o := range from {
		delete(m.busy, handOf(o))
	}
	m.runs--
	if more {
		m.short = m.short && len(from) == 1
		m.look()
	}
	m.news.Broadcast()
}

// errMergeEnds says that the engine is closing.
var errMergeEnds = errors.New("engine: closing")

// flushesLag reports whether so many heads wait for their flush that the disk is
// to be left to it.
func (e *Engine) flushesLag() bool {
	return e.stats.headsWaiting.Load() >= int64(e.opts.HeadsMax-1) || e.growth.waiting.Load() > int64(e.opts.extraLogFiles()/2)
}

// run reports whether a merge does.
func (m *merges) run() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.runs > 0
}

// Settle flushes, and returns when no merge is due any more, nor anything for the archive, nor behind it
// in the catalogue: the debts of what was appended are paid.
func (e *Engine) Settle(ctx context.Context) error {
	for seals, again := e.merges.sealer.log, true; again; {
		before := seals.look()
		if err := e.Checkpoint(ctx); err != nil {
			return err
		}
		if err := e.settleMerges(ctx); err != nil {
			return err
		}
		again = seals.look() != before
	}
	if err := e.archive.settle(ctx); err != nil || e.opts.Manual {
		return err
	}
	return e.settleCatalogue(ctx)
}

func (e *Engine) settleMerges(ctx context.Context) error {
	m := &e.merges
	m.merger.throttle.settling.Add(1)
	defer m.merger.throttle.settling.Add(-1)
	e.rewrites.look()
	e.rewrites.await(ctx)
	for e.opts.Manual && (m.step(false) || m.step(true)) {
	}
	if e.opts.Manual {
		return e.failure()
	}
	defer context.AfterFunc(ctx, m.wake)()
	m.mu.Lock()
	defer m.mu.Unlock()
	for !m.ended && !isClosed(e.ended) && ctx.Err() == nil && (m.runs > 0 || m.due() > 0) {
		if m.runs == 0 && !m.rests { // it has become due by the clock, of which nobody tells
			m.look()
		}
		m.news.Wait()
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return e.failure()
}

// settleCatalogue waits until Pebble has nothing to do behind what it was given. It
// tells nobody when that is, so it is asked.
func (e *Engine) settleCatalogue(ctx context.Context) error {
	for {
		if err := e.hold(); err != nil {
			return err
		}
		works := e.catalogue.works()
		e.readers.RUnlock()
		if !works {
			return nil
		}
		select {
		case <-time.After(paceStep):
		case <-ctx.Done():
			return ctx.Err()
		case <-e.ended:
			return e.failure()
		}
	}
}

// due counts the segments of the next merge.
func (m *merges) due() int {
	set := m.segments.current.Load()
	return len(dueMerge(set.all, m.opts, mayMerge)) + len(m.sealer.due(set.all, mayMerge)) + m.rewrites.waiting(set, mayMerge)
}
