package engine

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// Below Options.ReserveBytes, the upper part of the reserve is for getting space back. Commands that delete are
// still accepted there, and segments are rewritten without the erased bodies at once, instead of within
// Options.EraseWithin. Neither goes below Options.diskFloor.

// reserveUser is implemented by a Machine that has commands which free disk space or revoke access. scarce says that
// half of the space for them is used up.
type reserveUser interface {
	UsesReserve(c *Command, scarce bool) bool
}

// A full store looks for erased data every reclaimTicks. Each look can cost a small segment and a rewrite that does not fit,
// so the pause grows to an eighth of the time for which the disk has been low, up to reclaimPauseMax.
const (
	reclaimTicks    = 10
	reclaimPauseMax = 2 * time.Minute
)

// reclaiming is the state of Engine.reclaim.
type reclaiming struct {
	lowSince, looked time.Time
	state            reclaimState // at the last look
}

// reclaimState changes when another look can free space.
type reclaimState struct {
	unflushed       int64
	flushes, merges uint64
}

func (x *reclaiming) due(now time.Time, state reclaimState) bool {
	var pause time.Duration
	if !x.lowSince.IsZero() {
		pause = min(now.Sub(x.lowSince)/8, reclaimPauseMax)
	}
	return x.looked.IsZero() || (state != x.state && now.Sub(x.looked) >= pause)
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

// reclaim is the chore that makes erasures due while the disk is low. It has the rewrites look only if the store has
// changed, because one that has run out of space would do so again.
func (e *Engine) reclaim(context.Context) {
	r, now := &e.rewrites, e.opts.Now()
	x := &r.reclaiming
	if e.diskLow.Load() {
		r.fullAt.Store(now.UnixMicro())
		x.lowSince = cmp.Or(x.lowSince, now)
	} else {
		x.lowSince = time.Time{}
	}
	// The flush of the last erasures may end after the disk has space again.
	if fullAt := r.fullAt.Load(); fullAt == 0 || now.UnixMicro()-fullAt > time.Minute.Microseconds() {
		*x = reclaiming{}
		return
	}
	state := reclaimState{e.unflushed(), e.stats.flushes.Load(), e.stats.merges.Load()}
	if !x.due(now, state) {
		return
	}
	x.looked, x.state = now, state
	r.mu.Lock()
	r.looked = time.Time{}
	r.mu.Unlock()
	r.look()
	r.wake()
}

// reclaims reports whether the disk has been low since an erasure.
func (r *rewrites) reclaims(erased int64) bool { return erased != 0 && erased <= r.fullAt.Load() }

// spaceFor returns the pacer of a rewrite, or an error if there is no space for it. Ordinarily all of the segment must fit
// above the reserve. After a full disk it is tried anyway, because much may be erased, and ends if its output does not fit.
func (r *rewrites) spaceFor(o *openSegment) (*pacer, error) {
	p := r.pacer()
	if o.remote != nil || !r.reclaims(r.oldest.Load()) {
		return p, r.space.roomToMerge([]*openSegment{o})
	}
	p.keep = r.opts.ReserveBytes
	if r.space.low.Load() {
		p.keep = r.opts.diskFloor()
	}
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
