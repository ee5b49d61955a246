package engine

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"runtime/pprof"
	"slices"
	"syscall"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/store/budget"
	"github.com/parleychat/parley/tiering/segment"
	"github.com/parleychat/parley/wal"
)

// stage names what a goroutine of the engine does, for profiles: the label "stage"
// is commit, apply, load, flush, merge, scrub or archive.
func stage(name string) {
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels("stage", name)))
}

// flushLoop writes closed heads, oldest first.
func (e *Engine) flushLoop() {
	stage("flush")
	if e.first != nil {
		e.flushOne(e.first)
		e.first = nil
	}
	for h := range e.flushes {
		e.flushOne(h)
	}
}

// flushFirst flushes the head that was left for the flusher to begin with, if there
// is one, and puts the next in its place. Like the flusher it waits for room on a
// full disk.
func (e *Engine) flushFirst() bool {
	h := e.first
	if h == nil {
		return false
	}
	e.flushOne(h)
	select {
	case e.first = <-e.flushes:
	default:
		e.first = nil
	}
	return true
}

func (e *Engine) flushOne(h *head) {
	for !e.flushStep(h) {
		e.awaitRoom()
	}
}

// flushStep flushes a head, unless the engine has failed: the log has it all then.
// It reports false where the disk is full, and the same head is to be tried again.
func (e *Engine) flushStep(h *head) bool {
	if err := e.failure(); err != nil && !errors.Is(err, ErrClosed) {
		return true
	}
	release, _ := e.opts.turn(context.Background(), budget.Flush)
	err := e.flush(h)
	release()
	switch {
	case err == nil && e.short:
		e.diskLow.Store(false) // until the next look at the room
		e.short = false
	case errors.Is(err, syscall.ENOSPC) && e.mayAwaitRoom(err):
		e.short = true
		return false
	case err != nil:
		e.fail(fmt.Errorf("flush: %w", err))
	}
	return true
}

// flush makes a closed head durable: its segment, then the batch that names it.
// Only then are its log and its memory given back.
func (e *Engine) flush(h *head) error {
	if err := e.catalogue.makeWritable(); err != nil {
		return err
	}
	for i := range h.slots {
		p := e.partitions[h.slots[i].partition]
		p.mu.Lock()
		h.slots[i].capture()
		p.mu.Unlock()
	}
	if mutant.On(mutant.CutPastLog) {
		h.cut.lsn += 8
		for i := range h.cut.partitions {
			h.cut.partitions[i].index++
		}
	}
	if mutant.On(mutant.CutPastFlush) {
		h.cut.lsn = max(h.cut.lsn, e.head.last)
		for i, p := range e.partitions {
			h.cut.partitions[i] = cutPartition{index: p.index, time: p.time}
		}
	}
	if mutant.On(mutant.CutBeforeSegment) && h.changes.n > 0 {
		if err := e.catalogue.flush(h, &listed{first: h.number, id: h.number}, nil); err != nil {
			return err
		}
	}
	s, err := e.writeSegment(h)
	if err != nil {
		return err
	}
	if mutant.On(mutant.DeleteBeforeCommit) {
		e.trim(h.last)
	}
	if h.replica != nil {
		e.replica.seal(h)
	}
	if h.written, err = e.outbox.write(h.number, h.events); err != nil {
		return errors.Join(err, e.unwrite(h))
	}
	if err := e.roomForCatalogue(); err != nil {
		return errors.Join(err, e.unwrite(h))
	}
	if err := e.name(h, s); err != nil {
		return err
	}
	if h.replica != nil {
		e.replica.flushed.Store(h.replica)
	}
	e.retire(h)
	e.stats.headsWaiting.Add(-1)
	e.growth.waiting.Add(-int64(h.extra))
	e.stats.flushes.Add(1)
	e.stats.bodyBytes.Add(h.bodies)
	if s != nil {
		e.stats.flushedBytes.Add(uint64(s.size))
	}
	e.stats.rowsFlushed.Add(uint64(h.changes.n))
	for i := range h.shares {
		e.stats.linesFlushed.Add(uint64(h.shares[i].touches.n))
	}
	e.trim(h.last)
	close(h.flushed)
	e.merges.wake()
	return nil
}

// name has the catalogue name a head's segment, if there is one, and readers find it.
func (e *Engine) name(h *head, s *listed) error {
	e.naming.RLock()
	defer e.naming.RUnlock()
	summaries := e.summaries.due()
	if err := e.catalogue.flush(h, s, summaries); err != nil {
		return err
	}
	e.summaries.written(summaries)
	e.outbox.flushed(h.written, len(h.events))
	if s == nil {
		return nil
	}
	return e.segments.add(*s)
}

// unwrite removes what a flush has written that is to be tried again, for want of
// room: it takes some.
func (e *Engine) unwrite(h *head) error {
	if err := e.fs.Remove(e.segmentPath(h.number, h.number)); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// listed is what the catalogue says of a segment.
type listed struct {
	first, id uint64 // the heads that it holds
	role      role
	level     uint8  // how often it was merged
	edition   uint16 // how often it was written anew, to erase messages
	size      int64
	messages  uint64
	rows      uint32
	until     int64 // the newest stamp in the log when its last head was closed, in microseconds

	away   parley.Incarnation // of the store that has sent it to the archive; 0: it is here
	upload upload             // if that store was a cluster
}

// writeSegment writes what changed in a head: nil where nothing did.
func (e *Engine) writeSegment(h *head) (*listed, error) {
	if h.changes.n == 0 {
		return nil, nil
	}
	order := e.inOrder(h)
	path := e.segmentPath(h.number, h.number)
	if err := e.clear(path); err != nil {
		return nil, err
	}
	w, err := segment.Create(e.fs, path, h.number, h.number, segment.WriterOptions{})
	if err != nil {
		return nil, err
	}
	w.UseShortBlocks(e.segments.cache, nil)
	pace := &flushPacer{e: e}
	if err := e.writeRows(w, h, order, pace); err != nil {
		return nil, errors.Join(err, w.Abort(), e.unwrite(h))
	}
	if err := e.writeRuns(w, h, order, pace); err != nil {
		return nil, errors.Join(err, w.Abort(), e.unwrite(h))
	}
	info, err := w.Finish()
	if err != nil {
		return nil, errors.Join(err, e.unwrite(h))
	}
	if !mutant.On(mutant.DirSyncForgotten) {
		err = durable.SyncDir(e.fs, e.fs.PathJoin(e.dir, segmentsDir))
	}
	return &listed{first: h.number, id: h.number, size: info.Size, messages: info.Messages, rows: info.Rows, until: h.cut.time()}, err
}

// clear sets aside a file that stands in the way of a new segment: a crash left it
// unfinished, or the catalogue, put back from a copy, does not name it.
func (e *Engine) clear(path string) error { return e.segments.undeleted.vacate(path) }

// writeRows writes the rows as they were when the head was closed.
func (e *Engine) writeRows(w *segment.Writer, h *head, order []ordered, pace *flushPacer) error {
	var image []byte
	h.rowsSum = 0
	for i, o := range order {
		pace.step()
		e.changesAhead(h, order, i)
		ch, p := h.changes.at(o.at), e.partitions[o.partition]
		p.mu.Lock()
		c := placeAt(uint64(ch.place))
		image = image[:0]
		if ch.image != 0 {
			image = append(image, block(ch.image, int(ch.size))...)
		} else {
			image = c.image(image)
		}
		id := c.id
		p.mu.Unlock()
		if h.replica != nil {
			h.rowsSum = crc32.Update(h.rowsSum, castagnoli, image)
		}
		if err := w.Row(p.id, id, image); err != nil {
			return err
		}
	}
	return nil
}

// writeRuns writes the messages, a conversation's behind each other.
func (e *Engine) writeRuns(w *segment.Writer, h *head, order []ordered, pace *flushPacer) error {
	h.sort(order)
	r := &runs{e: e, w: w, h: h, pace: pace}
	for i, o := range order {
		e.runsAhead(h, order, i)
		if err := r.write(o); err != nil {
			return err
		}
	}
	h.bodies = r.bodies
	return nil
}

// runs is the messages of a head on their way into a segment.
type runs struct {
	e       *Engine
	w       *segment.Writer
	h       *head
	pace    *flushPacer
	at      uint32  // in the head's sorted
	command Command // one for all
	bodies  uint64  // bytes of the messages so far
}

// write writes the messages of a conversation.
func (r *runs) write(o ordered) error {
	ch := r.h.changes.at(o.at)
	if ch.count == 0 {
		return nil
	}
	run := segment.Run{
		Partition: parley.PartitionID(o.partition), Conversation: placeAt(uint64(ch.place)).id,
		Previous: ch.previous, First: ch.first,
	}
	if err := r.w.Run(run); err != nil {
		return err
	}
	for range ch.count {
		r.pace.step()
		r.h.recordAhead(r.at)
		if err := r.message(r.h.sorted.at(r.at)); err != nil {
			return err
		}
		r.at++
	}
	return nil
}

func (r *runs) message(x *linked) (err error) {
	c := &r.command
	if err = c.parse(wal.RecordAt(r.h.buffers[x.buffer], int(x.offset))); err != nil {
		return err
	}
	r.bodies += uint64(len(c.Body))
	return r.w.Add(segment.Message{
		Index: c.Index, Ordinal: x.ordinal, Time: c.Time, Kind: c.Kind, Version: c.Version,
		Tenant: c.Tenant, Key: c.Key, Term: c.Term, Repeats: r.e.machine.Repeats(c), Body: c.Body,
	})
}

// retire lets go of a head that is flushed. When it returns nobody reads the log's
// buffer: whoever did had a partition locked.
func (e *Engine) retire(h *head) {
	e.oldest.Store((*e.heads.Load())[1].number)
	for _, p := range e.partitions {
		p.mu.Lock() // also to wait for whoever was inside
		p.conversations.compact()
		p.mu.Unlock()
	}
	e.lists.flushed(h)
	e.headsMu.Lock()
	heads := slices.Clone((*e.heads.Load())[1:])
	e.heads.Store(&heads)
	e.headsMu.Unlock()
	for i := range h.shares {
		e.rowBytes.Add(int64(-h.shares[i].images.used))
		h.shares[i].images.release()
	}
	h.entries.release()
	h.changes.release()
	h.sorted.release()
	e.releaseBuffer(h)
	for i := range h.slots {
		s := h.slots[i].slot
		p := e.partitions[h.slots[i].partition]
		p.mu.Lock()
		if s.dirty == h {
			s.dirty = nil
			if s.row == nil {
				p.slots.remove(s)
				e.rowCount.Add(-1)
			}
		}
		p.mu.Unlock()
	}
	e.shrink()
}

// shrink evicts rows, which a flush has made clean, where they are above the bound.
func (e *Engine) shrink() {
	for _, p := range e.partitions {
		if e.rowBytes.Load() <= e.rowLimit.Load() {
			return
		}
		p.mu.Lock()
		p.conversations.vain = 0 // what was pinned may be free now, and nobody else says so
		e.evict(p, evictPartition)
		p.mu.Unlock()
	}
}

// trim gives log files back. During Open there is no log yet; Open does it.
func (e *Engine) trim(lsn wal.LSN) {
	e.intake.Lock()
	l := e.log
	e.intake.Unlock()
	if l != nil {
		l.Trim(lsn)
	}
	e.trimmed.Store(uint64(lsn))
}

func (e *Engine) segmentPath(first, id uint64) string {
	return (&listed{first: first, id: id}).files(e.fs, e.dir)[0]
}
