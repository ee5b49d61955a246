package engine

import (
	"fmt"
	"slices"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/invariant"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/wal"
)

// applyLoop applies groups in log order, until the log has ended.
func (e *Engine) applyLoop() {
	stage("apply")
	for {
		e.boundHead()
		c := e.nextCommit()
		began := timing.Now()
		if !e.take(c) {
			return
		}
		e.stats.applierBusy.Add(int64(timing.Now() - began))
	}
}

// boundHead closes a head whose rows fill the memory, and reports whether it did:
// one group can do that, and the next, which would close the head, is refused then.
func (e *Engine) boundHead() bool {
	if e.replica != nil && !mutant.On(mutant.ReplicaClosesHeadAlone) {
		if !e.head.empty() && e.headIsFull() {
			e.replica.CloseHead()
		}
		return false
	}
	if e.held != nil || e.head.empty() || int64(e.head.rowBytes()) < e.rowLimit.Load()/8 {
		return false
	}
	e.closeHead()
	return true
}

// take does what a commit asks. It reports false where nothing follows.
func (e *Engine) take(c commit) bool {
	switch {
	case c.end:
		e.takeLanded()
		e.complete()
		return false
	case c.failed != nil:
		e.fail(c.failed)
		e.abandon()
	case c.lost != nil:
		e.endLost(c.lost)
		e.complete()
	case c.landed:
		e.takeLanded()
		e.complete()
	case c.close != nil:
		if e.replica == nil {
			e.closeHead()
		}
		c.close <- e.flushed
	case c.then != nil:
		c.then()
		e.complete()
	case c.group.Count > 0:
		e.applyGroups(c.group, c.cut == nil)
		e.passOn()
		e.complete()
	}
	if c.cut != nil {
		e.replica.closeAt(c.cut)
	}
	return true
}

func (e *Engine) nextCommit() commit {
	if c := e.held; c != nil {
		e.held = nil
		return *c
	}
	select { // first, so that the order is the same each time in manual mode
	case <-e.landed.some:
		return commit{landed: true}
	default:
	}
	select {
	case <-e.landed.some:
		return commit{landed: true}
	case c := <-e.commits:
		return c
	}
}

// landed are batches that have ended without the applier, which is to tell of them.
// Who ends them never waits for it: it may be waiting for a flush.
type landed struct {
	some chan struct{} // holds one: there are some

	mu      sync.Mutex // guards below
	batches []*Batch   // at most as many as wait for conversations
}

func (e *Engine) tell(done []*Batch) {
	if len(done) == 0 {
		return
	}
	e.landed.mu.Lock()
	e.landed.batches = append(e.landed.batches, done...)
	e.landed.mu.Unlock()
	select {
	case e.landed.some <- struct{}{}:
	default:
	}
}

func (e *Engine) takeLanded() {
	e.landed.mu.Lock()
	defer e.landed.mu.Unlock()
	e.done = append(e.done, e.landed.batches...)
	clear(e.landed.batches)
	e.landed.batches = e.landed.batches[:0]
}

const (
	// applyTogether bounds the groups that are applied before their batches are done, by
	// their commands.
	applyTogether = 4096

	// passOnAfter is after how many commands Options.Applied is called, at the end of a
	// piece: their records and rows are still in the processor's cache then, which
	// those of a group of thousands are not.
	passOnAfter = 256
)

// passOn has Options.Applied called for what was applied since the last time. No partition
// is locked.
func (e *Engine) passOn() {
	e.timings.applied(timing.Now())
	e.kept = 0
	e.outbox.publish()
	if e.opts.Applied != nil {
		e.opts.Applied()
	}
	// This must follow Applied, because Append calls Done itself if all commands have finished.
	for _, x := range e.decided {
		if e.finish(x.batch, x.n) {
			e.done = append(e.done, x.batch)
		}
	}
	clear(e.decided)
	e.decided = e.decided[:0]
}

// applyGroups applies a group, and those that have become durable meanwhile:
// what they bring is then told together, so that a socket is written once for
// all of them. It stops before a head is closed: what was applied is told while
// the log's buffer still holds it.
func (e *Engine) applyGroups(g wal.Group, more bool) {
	for commands := 0; ; {
		if err := e.applyGroup(g); err != nil {
			invariant.Violated("cannot apply a group that was just proposed: %v", err)
		}
		if commands += g.Count; commands >= applyTogether || !more {
			return
		}
		select {
		case c := <-e.commits:
			if c.group.Count == 0 || c.cut != nil || e.closesHead(c.group) {
				next := c // escapes, where c need not
				e.held = &next
				return
			}
			g = c.group
		default:
			return
		}
	}
}

// closesHead reports whether a group does not belong into the open head.
func (e *Engine) closesHead(g wal.Group) bool {
	return e.replica == nil && (e.head.file != g.File || e.headIsFull())
}

func (e *Engine) headIsFull() bool {
	return int(e.head.changes.n)+len(e.head.slots) >= e.opts.HeadRowsMax || int64(e.head.rowBytes()) >= e.rowLimit.Load()/8
}

// complete ends the batches that are done.
func (e *Engine) complete() {
	for i, b := range e.done {
		e.done[i] = nil
		b.Done(b)
		e.forget()
	}
	e.done = e.done[:0]
	e.timings.told(e.opts.Sampled)
	if e.opts.Completed != nil {
		e.opts.Completed()
	}
}

// applyGroup applies the records of one group.
func (e *Engine) applyGroup(g wal.Group) error {
	if e.closesHead(g) && !e.growHead(g) {
		e.closeHead()
	}
	if e.head.empty() {
		e.head.begin(g)
	} else if e.replica != nil && len(g.Buffer) > len(e.head.buffers[0]) {
		e.followBuffer(g)
	}
	e.takePieces(g.Count)
	a := applying{e: e, group: g, off: g.Offset, pieces: e.pieces}
	a.ahead.begin(e.head, e.pieces)
	defer a.unlock()
	for lsn, record := range g.Records() {
		e.tx.lsn = lsn
		if err := a.apply(record); err != nil {
			return fmt.Errorf("record %d of log file %d: %w", lsn, g.File, err)
		}
		e.head.last = lsn
		if e.kept++; e.kept >= passOnAfter && a.at == 0 {
			a.unlock()
			e.floor.Store(e.tx.time)
			e.passOn()
		}
	}
	if e.replica != nil {
		weight := int64(a.off - g.Offset + entryWeight)
		e.head.weight.Add(weight)
		e.replica.weight.Add(weight)
	}
	e.floor.Store(e.tx.time) // a store to memory that waits for all before it: once
	e.stats.groups.Add(1)
	return nil
}

// applying is one group on its way.
type applying struct {
	e      *Engine
	group  wal.Group
	off    int
	locked *partition
	pieces []piece // whose turn it is, and who follows
	at     int     // in the first of them
	ahead  rowsAhead

	messages uint64 // of the first of them
}

func (a *applying) unlock() {
	if a.locked != nil {
		a.locked.mu.Unlock()
		a.locked = nil
	}
}

func (a *applying) lock(p *partition) {
	if p != a.locked {
		a.unlock()
		p.mu.Lock()
		a.locked = p
	}
}

// apply decides one record.
func (a *applying) apply(record []byte) (err error) {
	e, tx := a.e, &a.e.tx
	c := &tx.cmd
	if err = c.parse(record); err != nil || int(c.Partition) >= len(e.partitions) {
		return fmt.Errorf("%w: cannot decode record", ErrCorrupt)
	}
	tx.offset = uint32(a.off)
	a.off += 4 + len(record)
	p := e.partitions[c.Partition]
	a.lock(p)
	if c.Index != p.index+1 {
		return fmt.Errorf("%w: found index %d in partition %d, expected %d", ErrCorrupt, c.Index, p.id, p.index+1)
	}
	p.index = c.Index
	if isRewind(c) {
		e.floor.Store(c.Time) // before a reader can see what the machine makes of it
	}
	p.time = advance(p.time, c)
	tx.p, tx.time = p, p.time
	a.ahead.next()
	logAhead(record)
	b := a.pieces[0].batch
	asked := &b.Commands[a.pieces[0].from+a.at]
	tx.origin, tx.place, tx.beside = b.Origin, asked.place, asked.beside
	r := &b.Results[a.pieces[0].from+a.at]
	if tx.live = !b.foreign; e.replica == nil {
		*r = e.machine.Apply(tx, c)
	} else {
		*r = e.replica.apply(tx, c)
	}
	r.Time = p.time
	a.resolve(r)
	e.account(p)
	return nil
}

// resolve ends the command whose turn it is, which has its result.
func (a *applying) resolve(r *Result) {
	e, x := a.e, &a.pieces[0]
	at := x.from + a.at
	if r.Seq > 0 && r.Code == parley.OK && !r.Repeat {
		a.messages++
		e.timings.message(&e.tx, r.Seq, e.opts.SampleEvery)
	}
	a.locked.release(&x.batch.Commands[at])
	if r.Code != parley.OK {
		e.stats.refused.Add(1)
	}
	if a.at++; a.at < x.n {
		return
	}
	e.stats.applied.Add(uint64(x.n))
	e.stats.messages.Add(a.messages)
	a.messages = 0
	e.timings.piece(x, &a.group)
	e.decided = append(e.decided, *x)
	a.pieces, a.at = a.pieces[1:], 0
}

// takePieces takes up whose commands a group holds.
func (e *Engine) takePieces(n int) {
	clear(e.pieces)
	missing := 0
	e.intake.Lock()
	e.pieces, missing = e.pending.take(e.pieces[:0], n)
	e.intake.Unlock()
	if missing > 0 {
		invariant.Violated("%d commands were committed but never proposed", missing)
	}
}

// abandon ends what waits: its outcome is unknown.
func (e *Engine) abandon() {
	e.intake.Lock()
	rest := e.pending.takeAll()
	e.intake.Unlock()
	e.endAll(rest, ErrFailed)
	e.complete()
}

// lose takes the newest n commands out of what is awaited. Some of what was
// proposed before them may be committed and not yet applied: the applier ends
// the batches in their turn.
func (e *Engine) lose(n int) {
	e.intake.Lock()
	lost := e.pending.drop(n)
	e.intake.Unlock()
	slices.Reverse(lost)
	e.hand(commit{lost: lost})
}

func (e *Engine) endLost(lost []piece) { e.endAll(lost, ErrLost) }

// endAll ends commands that have no result.
func (e *Engine) endAll(pieces []piece, err error) { e.done = e.failPieces(e.done, pieces, err) }

// failPieces gives pieces an error, and appends the batches that this completes to done.
func (e *Engine) failPieces(done []*Batch, pieces []piece, err error) []*Batch {
	for _, x := range pieces {
		x.batch.Err = err
		for i := x.from; i < x.from+x.n; i++ {
			if c := &x.batch.Commands[i]; c.place != nil {
				p := e.partitions[c.Partition]
				p.mu.Lock()
				p.release(c)
				p.mu.Unlock()
			}
		}
		if e.finish(x.batch, x.n) {
			done = append(done, x.batch)
		}
	}
	return done
}

// closeHead ends the open head at the newest command applied and hands it to
// the flusher. It waits when too many wait there already: the log then fills,
// and senders are refused.
func (e *Engine) closeHead() {
	h := e.head
	if h.empty() {
		return
	}
	h.cut = cut{lsn: h.last, partitions: make([]cutPartition, len(e.partitions))}
	for i, p := range e.partitions {
		p.mu.Lock()
		h.cut.partitions[i] = cutPartition{index: p.index, time: p.time}
		p.mu.Unlock()
	}
	h.events = e.outbox.cut()
	next := h.number + 1
	if h.changes.n == 0 { // it becomes no segment: ids of segments have no gap
		next = h.number
	}
	e.openHead(next)
	e.flushed = h.flushed
	e.stats.headsWaiting.Add(1)
	e.growth.waiting.Add(int64(h.extra))
	e.growth.open.Store(0)
	e.handHead(h)
}

// closeSoon has the applier close the head. It does not wait for that, and may ask in vain.
func (e *Engine) closeSoon() {
	if e.replica != nil {
		e.replica.CloseHead()
		return
	}
	select {
	case e.commits <- commit{close: make(chan chan struct{}, 1)}:
	default: // there is much to apply
	}
}

// handHead gives the flusher a closed head.
func (e *Engine) handHead(h *head) {
	if e.opening && !e.opts.Manual {
		e.keepHead(h)
	} else {
		e.makeRoomForHead()
		e.flushes <- h
	}
	e.relieve()
}

// keepHead is handHead during Open, when there is no flusher yet: what memory may
// hold is left for it, and the rest is flushed here.
func (e *Engine) keepHead(h *head) {
	if e.first != nil && len(e.flushes) == cap(e.flushes) {
		e.flushFirst()
	}
	if e.first == nil {
		e.first = h
		return
	}
	e.flushes <- h
}

// relieve has Open flush while there are more rows than memory may hold: without it
// they could not be evicted, and what comes next would be refused.
func (e *Engine) relieve() {
	for e.opening && e.rowBytes.Load() > e.rowLimit.Load() {
		if e.opts.Manual && !e.flushNext() || !e.opts.Manual && !e.flushFirst() {
			return
		}
	}
}

// openHead begins a head.
func (e *Engine) openHead(number uint64) {
	shares := 1
	if e.opening {
		shares = len(e.replay.replayers)
	}
	e.head = newHead(number, shares, &e.slabs)
	e.tx.head = e.head
	e.headsMu.Lock()
	defer e.headsMu.Unlock()
	var heads []*head
	if old := e.heads.Load(); old != nil {
		heads = append(heads, *old...)
	}
	heads = append(heads, e.head)
	e.heads.Store(&heads)
}

// headOf is the head of a number, with changes, that is not flushed.
func (e *Engine) headOf(number uint64) *head {
	heads := *e.heads.Load()
	// Numbers have no gap, but two heads may have one if the first had no changes.
	for i := len(heads) - 1 - int(heads[len(heads)-1].number-number); i >= 0; i-- {
		if heads[i].number == number {
			return heads[i]
		}
	}
	invariant.Violated("head %d not found", number)
	return nil
}
