package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/wal"
)

// Append hands over a batch. It waits for no disk: a command whose conversation
// is on the disk waits by itself until a loader has brought the row. When Append
// returns an error nothing of the batch was taken and Done is not called; a
// parley.Code says what the caller may do. What is refused later, one command
// alone, has its code in Results.
func (e *Engine) Append(b *Batch) error {
	if err := e.refuse(b); err != nil {
		return err
	}
	if err := e.outbox.appendPostponed(); err != nil {
		return err
	}
	return e.appendAdmitted(b)
}

// appendAdmitted is Append for a batch that refuse has let pass.
func (e *Engine) appendAdmitted(b *Batch) error {
	if cap(b.Results) < len(b.Commands) {
		b.Results = make([]Result, len(b.Commands))
	}
	b.Results = b.Results[:len(b.Commands)]
	b.Err, b.full = nil, false
	if b.asked = b.Asked; b.asked == 0 {
		b.asked = timing.Now()
	}
	b.left.Store(int32(len(b.Commands)) + 1)
	e.batches.Add(1)
	// Memory of conversations is given back when nobody is in between.
	e.admitting.Add(1)
	if e.shut.Load() {
		e.admitting.Add(-1)
		e.forget()
		return ErrClosed
	}
	waits, ends, err := e.admit(b)
	if err == nil && ends+waits < len(b.Commands) {
		err = e.proposeReady(b, waits)
	}
	e.admitting.Add(-1)
	if err != nil {
		e.forget()
		return err
	}
	n := len(b.Commands)
	if e.finish(b, ends+1) {
		// The log, where it was asked, was quicker than this goroutine.
		b.Done(b)
		e.forget()
		if ends < n && e.opts.Completed != nil {
			e.opts.Completed()
		}
	}
	return nil
}

// refuse says at once what cannot be taken.
func (e *Engine) refuse(b *Batch) error {
	if len(b.Commands) == 0 {
		return fmt.Errorf("%w: empty batch", parley.BadRequest)
	}
	own := e.catalogue.owned()
	for i := range b.Commands {
		if c := &b.Commands[i]; int(c.Partition) >= len(e.partitions) || c.Version > versionMax {
			return fmt.Errorf("%w: invalid command (partition %d of %d, version %d)", parley.BadRequest, c.Partition, len(e.partitions), c.Version)
		} else if !own.Has(c.Partition) && !isControl(c) {
			return ErrForeign
		}
	}
	switch {
	case b.urgent:
	case e.logGone.Load():
		return errLogGone
	case e.diskLow.Load() && !e.fitsReserve(b):
		e.stats.refusedDisk.Add(1)
		return parley.DiskFull
	case b.Grows && e.rowCount.Load() >= int64(e.opts.RowsMax):
		e.stats.refusedRows.Add(1)
		return fmt.Errorf("%w: limit of %d in-memory rows reached", parley.Overloaded, e.opts.RowsMax)
	case e.member.refuses.Load():
		e.refusals.add()
		e.stats.refusedFull.Add(1)
		return fmt.Errorf("%w: the node's flushes are behind; retry later", parley.Overloaded)
	case e.memoryFull():
		e.refusals.add()
		e.stats.refusedMemory.Add(1)
		return fmt.Errorf("%w: row memory is full: %d bytes are waiting for a flush; retry later", parley.Overloaded, e.rowBytes.Load())
	default:
		e.refusals.end()
	}
	return nil
}

// memoryFull reports whether rows pass their bound by too much, and evicts what it
// can first: a partition that makes rows evicts its own alone. Looking for that
// costs milliseconds, and mostly flushes bring it, so that it is done now and then:
// to refuse must be cheap.
func (e *Engine) memoryFull() bool {
	over := func() bool { return e.rowBytes.Load() > e.rowLimit.Load()/4*5+e.member.rowSlack.Load() }
	if !over() {
		return false
	}
	if !e.opts.Manual {
		now, last := time.Now().UnixMilli(), e.shrunk.Load() // Options.Now may stand still
		if now-last < shrinkEvery && now >= last || !e.shrunk.CompareAndSwap(last, now) {
			return true
		}
	}
	e.shrink()
	return over()
}

const shrinkEvery = 100 // milliseconds

// admit finds the conversation of each command, and pins it: ready commands have
// it in memory. Where too many wait, one that would wait too is refused.
func (e *Engine) admit(b *Batch) (waits, ends int, err error) {
	crowded := e.waiting.Load() > int64(e.opts.WaitingMax)
	ahead := placesAhead{e: e, batch: b, cmds: b.Commands}
	ahead.begin()
	for i, group := 0, 0; i < len(b.Commands); i++ {
		for ; group <= i/prefetchTogether; group++ { // each step needs the results of the previous one
			ahead.next(group)
		}
		c := &b.Commands[i]
		c.place, c.beside, c.standing = nil, nil, ready
		id, ok := e.conversationOf(b, i)
		if !ok {
			continue
		}
		p := e.partitions[c.Partition]
		p.mu.Lock()
		if b.mayWait && !crowded { // else a command could pass an earlier one that was refused
			e.loadCached(p, &id)
		}
		if crowded && !p.closed && e.mustLoad(p, b, c, &id) {
			e.stats.refusedWaiting.Add(1)
			e.end(p, b, i, Result{Code: parley.Overloaded, Time: p.time})
			ends++
			p.mu.Unlock()
			continue
		}
		switch taken := e.admitOne(p, b, i, &id); {
		case !taken && waits == 0:
			p.mu.Unlock()
			e.dismiss(b.Commands[:i])
			return 0, 0, ErrClosed
		case !taken: // the batch is the engine's until the others have landed
			e.end(p, b, i, Result{Code: parley.Stopping, Time: p.time})
		}
		if c.standing == waiting {
			waits++
		} else if c.standing == ended {
			ends++
		}
		for c.standing == ready && i+1 < len(b.Commands) && e.admitAfter(b, c, i+1) {
			if i++; !e.prepare(p, b, i) {
				ends++
			}
		}
		p.mu.Unlock()
	}
	return waits, ends, nil
}

// admitAfter pins the conversation of a ready command for a later one, if that needs no other row.
// A run thus takes one lock and one search. The partition is locked.
func (e *Engine) admitAfter(b *Batch, first *Command, i int) bool {
	c := &b.Commands[i]
	if c.Partition != first.Partition {
		return false
	}
	if id, ok := e.conversationOf(b, i); !ok || id != first.place.id || (e.companions != nil && e.companions(c, &b.ids) > 0) {
		return false
	}
	c.place, c.beside, c.standing = first.place, nil, ready
	c.place.pins++
	return true
}

// mustLoad reports whether a row that a command needs is on the disk, or on its way from
// there. It sends for none. The partition is locked.
func (e *Engine) mustLoad(p *partition, b *Batch, c *Command, id *parley.ConversationID) bool {
	away := func(id *parley.ConversationID) bool {
		if at := p.conversations.find(id); at != nil {
			return at.state == loading || at.state == broken
		}
		return e.segments.mayHave(p.id, *id)
	}
	if away(id) {
		return true
	}
	if e.companions == nil {
		return false
	}
	for i := range e.companions(c, &b.ids) {
		if away(&b.ids[i]) {
			return true
		}
	}
	return false
}

// admitOne is false where it is too late: the engine closes. The partition is locked.
func (e *Engine) admitOne(p *partition, b *Batch, i int, id *parley.ConversationID) bool {
	c := &b.Commands[i]
	if p.closed {
		return false
	}
	if c.place = e.place(p, id); c.place == nil {
		return false
	}
	c.place.pins++
	if !e.accompany(p, b, c) {
		p.release(c)
		return false
	}
	if at := c.lacks(); at != nil {
		c.standing = waiting
		p.await(at, waiter{batch: b, at: i})
		e.waiting.Add(1)
	} else {
		e.prepare(p, b, i)
	}
	return true
}

// place is that of a conversation; what may be on the disk is sent for. It is nil
// where that is too late: the engine closes. The partition is locked.
func (e *Engine) place(p *partition, id *parley.ConversationID) *Conversation {
	if c := p.conversations.find(id); c != nil {
		c.used = true
		if c.state == broken {
			if !e.loads.add(load{p, c, *id}) {
				return nil
			}
			c.state = loading
		}
		return c
	}
	s := absent
	if e.segments.mayHave(p.id, *id) {
		s = loading
	}
	c := p.conversations.add(id, s)
	c.pins++ // that account does not take it away
	e.account(p)
	c.pins--
	if s == loading && !e.loads.add(load{p, c, *id}) {
		p.conversations.remove(c)
		return nil
	}
	return c
}

// prepare lets the batch see the row before a command is proposed. It reports
// false where the command has ended. The partition is locked.
func (e *Engine) prepare(p *partition, b *Batch, at int) bool {
	if b.Prepare == nil {
		return true
	}
	if p.foreign { // since the batch was taken
		e.end(p, b, at, Result{Code: parley.Unavailable, Time: p.time})
		return false
	}
	c := b.Commands[at].place
	if c.state != present {
		c = nil
	}
	r := b.Prepare(b, at, &p.view, c)
	if r.Code == parley.OK && !r.Repeat {
		return true
	}
	e.end(p, b, at, r)
	return false
}

// end gives a command its result without the log. The partition is locked. One that
// waited stays so by its standing: refuseReady may be looking for those that are ready.
func (e *Engine) end(p *partition, b *Batch, at int, r Result) {
	c := &b.Commands[at]
	b.Results[at] = r
	if c.standing == ready {
		c.standing = ended
	}
	p.release(c)
}

// dismiss unpins what ready commands have pinned.
func (e *Engine) dismiss(cmds []Command) {
	for i := range cmds {
		if c := &cmds[i]; c.standing == ready && c.place != nil {
			p := e.partitions[c.Partition]
			p.mu.Lock()
			p.release(c)
			p.mu.Unlock()
		}
	}
}

// proposeReady gives the ready commands to the log, in stretches. It returns an
// error only where nothing of the batch was taken; else what the log refuses is
// refused by a code.
func (e *Engine) proposeReady(b *Batch, waits int) error {
	proposed, from := 0, 0
	var err error
	e.intake.Lock()
	for from < len(b.Commands) && err == nil {
		to := from
		for to < len(b.Commands) && b.Commands[to].standing == ready {
			to++
		}
		if to > from {
			if err = e.propose(b, from, to-from); err != nil {
				break
			}
			proposed += to - from
		}
		from = to + 1
	}
	e.intake.Unlock()
	switch {
	case err == nil:
		return nil
	case proposed+waits == 0:
		e.dismiss(b.Commands)
		return err
	}
	e.finish(b, e.refuseReady(b, from, codeOf(err)))
	return nil
}

// refuseReady ends the ready commands from one on, and counts them.
func (e *Engine) refuseReady(b *Batch, from int, code parley.Code) (n int) {
	for i := from; i < len(b.Commands); i++ {
		if c := &b.Commands[i]; c.standing == ready {
			p := e.partitions[c.Partition]
			p.mu.Lock()
			e.end(p, b, i, Result{Code: code, Time: p.time})
			p.mu.Unlock()
			n++
		}
	}
	return n
}

// codeOf is the code of an error with which one command of a batch is refused.
func codeOf(err error) parley.Code {
	if c, ok := errors.AsType[parley.Code](err); ok {
		return c
	}
	return parley.Stopping
}

// propose gives commands of a batch to the log. The intake is locked.
func (e *Engine) propose(b *Batch, from, n int) error {
	if e.err != nil {
		return e.err
	}
	if b.term != 0 && b.term != e.replica.term {
		return errNotLeader
	}
	if b.full {
		return parley.Overloaded
	}
	cmds := b.Commands[from : from+n]
	newest := e.stamped
	e.stamp(cmds)
	now := timing.Now()
	if err := e.log.Propose(cmds); err != nil {
		e.stamped = newest
		switch {
		case errors.Is(err, wal.ErrFull):
			e.stats.refusedFull.Add(1)
			b.full = true
			return parley.Overloaded
		case errors.Is(err, wal.ErrTooLarge):
			return fmt.Errorf("%w: %w", parley.TooLarge, err)
		case errors.Is(err, wal.ErrFailed):
			return fmt.Errorf("%w: %w", ErrFailed, err) // the applier has not heard of it yet
		}
		return fmt.Errorf("append: %w", err)
	}
	e.pending.add(piece{b, from, n, now})
	e.interval.proposed(b.Origin, cmds, now)
	return nil
}

// stamp gives commands their time. In the log it never runs backwards.
func (e *Engine) stamp(cmds []Command) {
	now := int64(0)
	for i := range cmds {
		c := &cmds[i]
		if c.Time == 0 {
			if now == 0 {
				now = e.opts.Now().UnixMicro()
			}
			c.Time = now
		}
		if e.replica == nil { // else the feeder does it, which also sees the rewinds of other leaders
			e.stamped = advance(e.stamped, c)
			c.Time = e.stamped
		}
	}
}

// finish counts commands that have their results, and reports whether the batch
// is done.
func (e *Engine) finish(b *Batch, n int) bool {
	return n > 0 && b.left.Add(int32(-n)) == 0
}

// forget counts a batch no longer, and tells Close of the last.
func (e *Engine) forget() {
	if e.batches.Add(-1) > 0 {
		return
	}
	e.intake.Lock()
	defer e.intake.Unlock()
	if e.idle != nil && e.batches.Load() == 0 {
		close(e.idle)
		e.idle = nil
	}
}

// AppendWait appends the commands as one batch and waits for their results.
// When ctx ends first they may still be applied, and their bodies stay the engine's.
func (e *Engine) AppendWait(ctx context.Context, cmds ...Command) ([]Result, error) {
	c := e.caller()
	c.batch.Commands = append(c.batch.Commands[:0], cmds...)
	if err := e.Append(&c.batch); err != nil {
		e.releaseCaller(c)
		return nil, err
	}
	if err := e.stepUntil(func() bool { return len(c.done) > 0 }); err != nil {
		return nil, err // and the batch stays the engine's
	}
	defer yield.Park(ctx, yield.Commit).Resume()
	select {
	case <-c.done:
	case <-ctx.Done():
		return nil, ctx.Err() // likewise
	}
	results, err := slices.Clone(c.batch.Results), c.batch.Err
	e.releaseCaller(c)
	return results, err
}

// caller is who waits for a batch of his own.
type caller struct {
	batch Batch
	done  chan struct{} // holds one
}

// caller is one that was used before, or another. Each engine has its own: a channel
// must not come from another test's bubble of time.
func (e *Engine) caller() *caller {
	if c, ok := e.callers.Get().(*caller); ok {
		return c
	}
	c := &caller{done: make(chan struct{}, 1)}
	c.batch.Done = func(*Batch) { c.done <- struct{}{} }
	return c
}

// releaseCaller leaves it to the next, unless it takes much memory.
func (e *Engine) releaseCaller(c *caller) {
	clear(c.batch.Commands)
	if cap(c.batch.Commands) <= callerCommandsMax {
		e.callers.Put(c)
	}
}

const callerCommandsMax = 64

// Wait returns nil once done, which Batch.Done closes, is closed. In manual mode
// it does the steps that are needed, and must not be called beside Step.
func (e *Engine) Wait(ctx context.Context, done <-chan struct{}) error {
	if err := e.stepUntil(func() bool { return isClosed(done) }); err != nil {
		return err
	}
	defer yield.Park(ctx, yield.Commit).Resume()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Look shows a conversation between two commands; c is nil where there is none.
// A row that is on the disk is loaded, for which it waits. The function must
// neither wait nor keep what it was shown. Once Look has returned it is not called.
func (e *Engine) Look(ctx context.Context, at parley.PartitionID, id parley.ConversationID, f func(v *View, c *Conversation)) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	p := e.partitions[at]
	p.mu.Lock()
	if e.loadCached(p, &id) {
		noteLoad(ctx, p, id)
	}
	if p.closed {
		p.mu.Unlock()
		return ErrClosed
	}
	if p.foreign && !mutant.On(mutant.SplitForeignRead) {
		p.mu.Unlock()
		return ErrForeign
	}
	c := p.conversations.find(&id)
	if c == nil && !e.segments.mayHave(at, id) {
		defer p.mu.Unlock()
		f(&p.view, nil)
		return nil
	}
	if c = e.place(p, &id); c == nil || c.state != loading {
		defer p.mu.Unlock()
		if c == nil {
			return ErrClosed
		}
		if c.state != present {
			c = nil
		}
		f(&p.view, c)
		return nil
	}
	// The pin is given up by the loader, with the result.
	l := &look{shown: make(chan error, 1), show: f}
	c.pins++
	p.await(c, waiter{look: l})
	p.mu.Unlock()
	noteLoad(ctx, p, id)
	if err := e.stepUntil(func() bool { return len(l.shown) > 0 }); err != nil {
		return p.goFrom(l, err)
	}
	select {
	case err := <-l.shown:
		return err
	case <-ctx.Done():
		return p.goFrom(l, ctx.Err())
	}
}

// goFrom ends the wait of a look for a reason, unless it has been shown just now.
func (p *partition) goFrom(l *look, why error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	l.gone = true
	select {
	case err := <-l.shown:
		return err
	default:
		return why
	}
}
