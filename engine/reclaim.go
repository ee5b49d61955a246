package engine

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/parleychat/parley"
)

// Below Options.ReserveBytes, the upper part of the reserve is for getting space back. Commands that delete are
// still accepted there, and segments are rewritten without the erased bodies at once, instead of within
// Options.EraseWithin. Neither goes below Options.diskFloor. The rewrites begin while the disk is only tight,
// for the segments of which much is erased.

// reserveUser is implemented by a Machine that has commands which free disk space or revoke access. scarce says that
// half of the space for them is used up.
type reserveUser interface {
	UsesReserve(c *Command, scarce bool) bool
}

// A full store looks for erased data every reclaimTicks. Each look can cost a small segment and a rewrite that does not fit,
// so the pause grows to an eighth of the time for which the disk has been tight, up to reclaimPauseMax.
const (
	reclaimTicks    = 10
	reclaimPauseMax = 2 * time.Minute
)

const (
	// The disk is tight below so many reserves, where a small volume refuses uploads.
	tightReserves = 3
	// A segment is thinned if 1/thinnedPart of its messages are erased.
	thinnedPart = 8
)

// erasedCounts estimates how many messages of each segment are erased.
type erasedCounts map[*openSegment]uint64

// add counts an erasure, and reports whether the segment is thinned.
func (c erasedCounts) add(h held, erased parley.SeqRange) bool {
	c[h.o] += min(uint64(min(h.To, erased.To)-max(h.From, erased.From)), h.o.messages) + 1
	if c[h.o]*thinnedPart >= h.o.messages {
		h.o.thinned.Store(true)
	}
	return h.o.thinned.Load()
}

// reclaiming is the state of Engine.reclaim. Its times are monotonic, because Options.Now can jump.
type reclaiming struct {
	tightSince, looked time.Time
	state              reclaimState // at the last look
	free               uint64       // likewise
}

// reclaimState changes when another look can free space.
type reclaimState struct {
	unflushed       int64
	flushes, merges uint64
}

func (x *reclaiming) due(state reclaimState) bool {
	var pause time.Duration
	if !x.tightSince.IsZero() {
		pause = min(time.Since(x.tightSince)/8, reclaimPauseMax)
	}
	return x.looked.IsZero() || (state != x.state && time.Since(x.looked) >= pause)
}

// diskFloor is the part of the reserve that only flushes may use: half of it, and at least a segment and its catalogue update.
func (o *Options) diskFloor() uint64 {
	half := o.ReserveBytes / 2
	return max(half, uint64(o.HeadSize)+min(catalogueRoom, half)) //nolint:gosec // a head's size is positive
}

// fitsReserve reports whether a batch is accepted although the disk is low. Replicated values are, because they
// hold a cluster's API keys, revocations and records of attachments.
func (e *Engine) fitsReserve(b *Batch) bool {
	machine, ok := e.machine.(reserveUser)
	// With more than the reserve, the last look is outdated: a flush has failed since.
	free, floor := e.diskFree.Load(), e.opts.diskFloor()
	if !ok || free <= floor || free >= e.opts.ReserveBytes {
		return false
	}
	scarce := free-floor < e.opts.ReserveBytes-free
	return !slices.ContainsFunc(b.Commands, func(c Command) bool {
		setsValues := isControl(&c) && c.Body[0] == controlSetValues
		return !setsValues && !machine.UsesReserve(&c, scarce)
	})
}

func (e *Engine) diskTight() bool {
	return e.diskLow.Load() || (e.diskSize.Load() > 0 && e.diskFree.Load()/tightReserves < e.opts.ReserveBytes)
}

// reclaim is the chore that makes erasures due while the disk is tight. It has the rewrites look only if the store has
// changed or space was freed, because one that has run out of space would do so again.
func (e *Engine) reclaim(context.Context) {
	r, now := &e.rewrites, e.opts.Now()
	x := &r.reclaiming
	if e.diskTight() {
		r.fullAt.Store(now.UnixMicro())
		x.tightSince = cmp.Or(x.tightSince, time.Now())
	} else {
		x.tightSince = time.Time{}
	}
	// The flush of the last erasures may end after the disk has space again.
	if fullAt := r.fullAt.Load(); fullAt == 0 || now.UnixMicro()-fullAt > time.Minute.Microseconds() {
		*x = reclaiming{}
		return
	}
	state := reclaimState{e.unflushed(), e.stats.flushes.Load(), e.stats.merges.Load()}
	free := e.diskFree.Load()
	if freed := free >= x.free+e.opts.ReserveBytes/4; !freed && !x.due(state) {
		return
	}
	x.looked, x.state, x.free = time.Now(), state, free
	r.mu.Lock()
	r.looked = time.Time{}
	r.mu.Unlock()
	r.look()
	r.wake()
}

// reclaims reports whether the disk has been tight since an erasure.
func (r *rewrites) reclaims(erased int64) bool { return erased != 0 && erased <= r.fullAt.Load() }

// spaceFor returns the pacer of a rewrite, or an error if there is no space for it. Ordinarily all of the segment must fit
// above the reserve. On a full disk, or if the segment is thinned, it is tried anyway, and ends if its output does not fit.
func (r *rewrites) spaceFor(o *openSegment) (*pacer, error) {
	p := r.pacer()
	err := r.space.roomToMerge([]*openSegment{o})
	if err == nil || o.remote != nil || (!r.space.low.Load() && !o.thinned.Load()) {
		return p, err
	}
	p.keep = r.opts.diskFloor()
	if r.space.lacks(p.keep) {
		return nil, errNoRoom
	}
	return p, nil
}

// lacksSpace reports whether a merge must end, because a flush may be waiting for the space that it takes.
func (p *pacer) lacksSpace() bool {
	if p.keep == 0 {
		return p.m.space.low.Load()
	}
	return p.m.space.lacks(p.keep)
}
