package engine

import (
	"context"
	"slices"
	"time"
)

// Erasing takes several steps, which a store that stays open spreads over its looks. A program that runs briefly would never
// get past the first, so an embedded store takes them all in Close.

// renewWait limits the wait for new log files, which only a failing disk makes long.
const renewWait = 30 * time.Second

// deleteWait limits the time for deleting objects of the archive, with the wait for an upload that is in flight.
const deleteWait = 10 * time.Second

// finishErasure is the part of Close that erases what is due. It comes first, because it appends to the log. Once
// Options.EraseWithin is over, it waits for rewrites of any length. What fails is left to the next Open.
func (e *Engine) finishErasure() {
	if e.failure() != nil {
		return
	}
	e.archive.closing.Store(true)
	r := &e.rewrites
	r.look()
	r.looking <- struct{}{} // the list of due segments then only shrinks, so each wait ends
	defer func() { <-r.looking }()
	now := e.opts.Now()
	before := now.Add(-e.opts.eraseAfter())
	oldest := older(r.oldest.Load(), older(e.unflushed(), e.catalogue.loggedSince()))
	due := oldest != 0 && e.opts.erasureDue(oldest, before.UnixMicro())
	if due && e.roomForCatalogue() == nil {
		if err := e.finishRenewal(before); err != nil {
			e.opts.Logger.Warn("cannot erase deleted data from the log; the next start tries again", "dir", e.dir, "err", err)
		}
		r.find(now)
		if oldest <= now.Add(-e.opts.EraseWithin).UnixMicro() {
			e.finishRewrites(now)
		}
	}
	if e.failure() != nil {
		return
	}
	if err := e.removeAside(); err != nil { // they may be the input of an erasure that a crash has interrupted
		e.opts.Logger.Warn("cannot delete unused segments; the next start tries again", "dir", e.dir, "err", err)
	}
	if name, _, _ := e.archive.dueObject(); name != "" { // Options.ArchiveKeep is over
		defer time.AfterFunc(deleteWait, e.archive.end).Stop()
		e.archive.finish(e.archive.deleteNext)
	}
}

// finishRenewal returns when the log has nothing that was erased before a time.
func (e *Engine) finishRenewal(before time.Time) error {
	ctx, cancel := context.WithTimeout(context.Background(), renewWait)
	defer cancel()
	if err := e.Checkpoint(ctx); err != nil {
		return err
	}
	for pause := time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		if e.diskLow.Load() {
			return errNoRoom
		}
		if err := e.renewLog(ctx, before); err != nil {
			return err
		}
		if since := e.catalogue.loggedSince(); since == 0 || !e.opts.erasureDue(since, before.UnixMicro()) {
			return nil
		}
		select {
		case <-time.After(pause):
		case <-e.ended:
			return e.failure()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// finishRewrites waits for the rewrites that are due, and for the merges that go before them. The caller has rewrites.looking.
func (e *Engine) finishRewrites(now time.Time) {
	throttle := e.merges.merger.throttle
	throttle.settling.Add(1)
	defer throttle.settling.Add(-1)
	e.merges.awaitIdle()
	e.rewrites.find(now) // a merge that began before the erasure was flushed has kept its data
	e.merges.awaitIdle()
	if e.rewrites.dueInArchive() {
		e.archive.finish(e.archive.eraseNext)
	}
}

func (r *rewrites) dueInArchive() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.due, func(o *openSegment) bool { return o.remote != nil })
}

// finish repeats one kind of step until none is due, or one fails.
func (a *archive) finish(step func() (bool, error)) {
	for more := true; more; {
		more, _ = a.stepWith(step) // it logs its errors
	}
}
