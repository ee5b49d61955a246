package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/segment"
)

// Erased messages (Tx.Erase) lose their bodies in the next merge of the segment that has
// them. What no merge has taken up when three quarters of Options.EraseWithin are over is in
// segments that are written anew for it: pages, the rest, and young ones that wait for
// others. Each is written once for all that is erased in it, one after the other, as a merge
// of one segment, in place of which the catalogue names the next edition. The catalogue knows of
// an erasure from the flush of its head on, which on a quiet server would be months away: so the
// head is closed then, too.

// eraser takes bodies away during a merge, and remembers of which messages. It implements
// segment.Eraser.
type eraser struct {
	machine Machine
	lines   *erasureLines
	at      segment.Key
	command Command // one for all
	erased  []erasure

	rows       map[segment.Key]struct{} // see loadRows
	erasedRows bool
}

// erasedMax bounds the stretches that one merge erases. What is beyond waits for another.
const erasedMax = 1 << 20

// Begin implements segment.Eraser.
func (x *eraser) Begin(k segment.Key, from parley.Seq) (ranges []parley.SeqRange, err error) {
	if err := x.lines.refresh(); err != nil {
		return nil, err
	}
	if x.at = k; len(x.erased) >= erasedMax {
		return nil, nil
	}
	lines, err := x.lines.of(k, parley.SeqRange{From: from, To: ^parley.Seq(0)})
	for i := range lines {
		ranges = append(ranges, lines[i].messages)
	}
	return ranges, err
}

// Erase implements segment.Eraser.
func (x *eraser) Erase(m *segment.Message) int {
	x.erased = appendErasure(x.erased, x.at, m.Seq, 0)
	x.command = Command{Partition: x.at.Partition, Kind: m.Kind, Version: m.Version, Tenant: m.Tenant, Key: m.Key, Body: m.Body}
	return x.machine.Stays(&x.command)
}

// rewrite writes a segment anew, without the bodies that are to go.
func (r *rewrites) rewrite(from []*openSegment) error {
	defer r.written()
	_, err := r.rewriteFrom(from[0], from[0].reader)
	return err
}

// rewriteFrom writes a segment anew here, wherever it is read. It stays, and false is returned, where
// nothing in it was to be erased.
func (r *rewrites) rewriteFrom(o *openSegment, in *segment.Reader) (done bool, err error) {
	out, erased, err := r.write(o, in)
	if out == nil {
		return false, err
	}
	return true, r.merger.putMerged([]*openSegment{o}, erased, out)
}

// write writes the files of a segment's next edition. It returns nil if nothing in it was to be erased or purged.
func (r *rewrites) write(o *openSegment, in *segment.Reader) (*output, []erasure, error) {
	from := []*openSegment{o}
	pace, err := r.spaceFor(o)
	if err != nil {
		return nil, nil, err
	}
	l := o.listed
	l.away, l.upload = 0, upload{}
	l.edition++
	out, err := r.merger.output(l, r.opts.compresses(l.level) || l.role != young && r.opts.compresses(1))
	if err != nil {
		return nil, nil, err
	}
	if l.role == young {
		out.UseShortBlocks(r.segments.cache, readersOf(from))
	}
	purges := r.catalogue.hasForeign(o)
	erased, rows, err := r.merger.mergeSegments(pace, out.Writer, []*segment.Reader{in}, nil)
	if err != nil || len(erased) == 0 && !rows && !purges {
		return nil, nil, errors.Join(err, out.abort())
	}
	if err := out.finish(from); err != nil {
		out.remove()
		return nil, nil, err
	}
	r.merger.stats.erasedBytes.Add(uint64(out.size))
	return out, erased, nil
}

// rewrites finds the segments that are to be written anew, and has the merges do it.
type rewrites struct {
	*segmentStore
	merger    *merger
	wake      func() // the merges
	renewLog  func(ctx context.Context, before time.Time) error
	purge     func(ctx context.Context) (due []*openSegment, since int64)
	unflushed func() int64
	closeHead func()

	oldest  atomic.Int64  // stamp of the oldest erasure that was not done when it looked last; 0: all were
	fullAt  atomic.Int64  // when the disk was last tight; 0: never
	looking chan struct{} // taken by who looks, and for good by stop
	ctx     context.Context
	end     context.CancelFunc // has who looks give up

	reclaiming reclaiming

	mu     sync.Mutex // guards below; never held while the disk is asked
	looked time.Time
	again  *time.Timer   // has it look when nothing else does
	soon   time.Duration // replaces each; see followRenewal
	due    []*openSegment
	writes bool // one of them is being written: no other is begun
}

func (r *rewrites) init() {
	r.looking = make(chan struct{}, 1)
	r.ctx, r.end = context.WithCancel(context.Background())
}

// each is how often it looks.
func (r *rewrites) each() time.Duration {
	return min(max(r.opts.EraseWithin/100, time.Millisecond), time.Hour)
}

// pacer has a segment be written anew quietly, unless half of the time that is left for it is over.
func (r *rewrites) pacer() *pacer {
	oldest, late := r.oldest.Load(), r.opts.Now().Add(-(r.opts.eraseAfter()+r.opts.EraseWithin)/2)
	return &pacer{m: r.merger, quiet: oldest == 0 || oldest > late.UnixMicro()}
}

// look finds out what is due, if it is time for that.
func (r *rewrites) look() {
	now := r.opts.Now()
	if !r.begin(now) {
		return
	}
	defer func() { <-r.looking }()
	r.find(now)
}

// find is a look at any time. The caller has looking.
func (r *rewrites) find(now time.Time) {
	r.segments.undeleted.retry(r.segments.has)
	before := now.Add(-r.opts.eraseAfter())
	foreign, since := r.purge(r.ctx)
	due, oldest, err := r.dueRewrites(before)
	due = append(due, slices.DeleteFunc(foreign, func(o *openSegment) bool { return slices.Contains(due, o) })...)
	var oldestRow int64
	if err == nil {
		due, oldestRow, err = r.dueRows(due, before.UnixMicro())
	}
	if since = older(since, oldestRow); err == nil {
		err = r.renewLog(r.ctx, before)
	}
	if err != nil {
		if !errors.Is(err, errMergeEnds) {
			r.fail(fmt.Errorf("erase: %w", err))
		}
		return
	}
	r.oldest.Store(older(older(oldest, since), r.catalogue.loggedSince()))
	if at := r.unflushed(); r.reclaims(at) || (at != 0 && r.opts.erasureDue(at, before.UnixMicro())) {
		r.closeHead()
	}
	renewing := r.catalogue.renewing()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.due = due
	r.followRenewal(renewing)
}

// followRenewal brings the next look forward while the log is renewed. That takes three looks, and the process may not run
// for as long. The pause doubles, because a renewal can be stuck. The lock is held.
func (r *rewrites) followRenewal(renewing bool) {
	if !renewing || r.again == nil || r.opts.Restoring { // a restore needs the log's next position for its own records
		r.soon = 0
		return
	}
	r.soon = min(max(2*r.soon, time.Second), r.each())
	r.again.Reset(r.soon)
}

// await returns when nobody looks any more, so that what is due is known.
func (r *rewrites) await(ctx context.Context) {
	select {
	case r.looking <- struct{}{}:
		<-r.looking
	case <-r.ctx.Done():
	case <-ctx.Done():
	}
}

// older is the older of two stamps, of which 0 is none.
func older(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// unflushed is the stamp of the oldest erasure that the catalogue does not know of yet; 0 without one.
func (e *Engine) unflushed() (oldest int64) {
	for _, h := range *e.heads.Load() {
		oldest = older(oldest, h.erased.Load())
	}
	return oldest
}

// begin reports whether it is time to look, and nobody does.
func (r *rewrites) begin(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if since := now.Sub(r.looked); since >= 0 && since < cmp.Or(r.soon, r.each()) || isClosed(r.failed) {
		return false
	}
	select {
	case r.looking <- struct{}{}:
	default:
		return false
	}
	r.looked = now
	switch {
	case r.opts.Manual:
	case r.again == nil:
		r.again = time.AfterFunc(r.each(), r.wake)
	default:
		r.again.Reset(r.each())
	}
	return true
}

// stop has it look no more, and waits for who does: the catalogue is closed behind it.
func (r *rewrites) stop() {
	r.looking <- struct{}{}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.again != nil {
		r.again.Stop()
	}
}

// dueRewrites lists the segments with messages that were erased before a time, and returns the
// stamp of the oldest erasure.
func (r *rewrites) dueRewrites(before time.Time) (due []*openSegment, oldest int64, err error) {
	erased, low := make(erasedCounts), r.space.low.Load()
	oldest, err = r.eachDue(max(before.UnixMicro(), r.fullAt.Load()), func(x *erasure, h held) {
		o, thinned := h.o, erased.add(h, x.messages)
		early := o.remote == nil && (low || thinned) // the rewrite of an archived one would free no disk space
		if (early || r.opts.erasureDue(x.since, before.UnixMicro())) && !slices.Contains(due, o) {
			due = append(due, o)
		}
	})
	return due, oldest, err
}

// eachDue calls f for each erasure up to a stamp, in order, with each segment that may have some of its
// messages. It returns the stamp of the oldest erasure.
func (r *rewrites) eachDue(before int64, f func(x *erasure, h held)) (oldest int64, err error) {
	lines, err := r.catalogue.erasureLines()
	if err != nil {
		return 0, err
	}
	set := r.segments.acquire()
	defer r.segments.release(set)
	var of segment.Key // of which there are runs: lines of a conversation follow each other, and may be a million
	var runs []held
	err = lines.each(func(x *erasure) error {
		if r.merger.stopping.Load() { // there may be millions
			return errMergeEnds
		}
		if oldest == 0 || x.since < oldest {
			oldest = x.since
		}
		if !r.opts.erasureDue(x.since, before) {
			return nil
		}
		if len(runs) == 0 || x.Key != of {
			of, runs = x.Key, set.runsFrom(runs[:0], x.Key, x.messages.From)
		}
		for i := range runs {
			if runs[i].has(x.messages) {
				f(x, runs[i])
			}
		}
		return nil
	})
	return oldest, errors.Join(err, lines.close())
}

// held is what a segment has of a conversation: at most the sequences of a range, all of them where
// it can not tell.
type held struct {
	o *openSegment
	parley.SeqRange
}

func (h *held) has(r parley.SeqRange) bool { return h.From <= r.To && r.From <= h.To }

// runsFrom lists the segments that have messages of a conversation, from the newest back to the one
// that has a sequence: a run ends where that of the next segment begins.
func (s *segmentSet) runsFrom(all []held, k segment.Key, from parley.Seq) []held {
	to := ^parley.Seq(0)
	for _, list := range [...][]*openSegment{s.all, s.pages} {
		for _, o := range slices.Backward(list) {
			run, ok, err := o.run(k)
			if err != nil {
				all = append(all, held{o, parley.SeqRange{To: ^parley.Seq(0)}})
			}
			if !ok || err != nil {
				continue
			}
			all = append(all, held{o, parley.SeqRange{From: run.First, To: to}})
			if to = run.First - 1; to < from {
				return all
			}
		}
	}
	return all
}

// next takes a segment that is due and free, nil where there is none.
func (r *rewrites) next(set *segmentSet, free func(*openSegment) bool) []*openSegment {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.due = slices.DeleteFunc(r.due, func(o *openSegment) bool { return !set.has(o) })
	i := slices.IndexFunc(r.due, free)
	if i < 0 || r.writes {
		return nil
	}
	from := []*openSegment{r.due[i]}
	r.due, r.writes = slices.Delete(r.due, i, i+1), true
	return from
}

// nextAway takes one that is due in the archive, nil where there is none.
func (r *rewrites) nextAway(set *segmentSet, free func(*openSegment) bool) *openSegment {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.due, func(o *openSegment) bool { return o.remote != nil && set.has(o) && free(o) })
	if i < 0 {
		return nil
	}
	o := r.due[i]
	r.due = slices.Delete(r.due, i, i+1)
	return o
}

// written has the next segment taken.
func (r *rewrites) written() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.writes = false
}

// waiting counts the segments that are due, of a set: others were merged meanwhile.
func (r *rewrites) waiting(set *segmentSet, free func(*openSegment) bool) (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, o := range r.due {
		if set.has(o) && free(o) {
			n++
		}
	}
	return n
}
