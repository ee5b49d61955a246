package engine

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/store/kv"
)

// A split is a command of the log, and its entry ends the head. Every replica then
//
//	flushes that head ▶ writes the child's store ▶ narrows its own range ▶ feeds the next entry
//
// The flushed cut lists the split but has the parent's range, so a restart resumes at the second
// step, and the store keeps all data until the third.

const splitBodySize = 1 + 2 // the operation, and the child's first partition

// ProposeSplit logs a split in a term. done is called once it is applied, which is before it is
// finished, and must not wait. A split at a partition that the range does not then contain, or
// begins with, only closes the head.
func (r *Replica) ProposeSplit(term uint64, at parley.PartitionID, done func(error)) error {
	body := binary.LittleEndian.AppendUint16([]byte{controlSplit}, uint16(at))
	return r.e.Append(&Batch{Commands: []Command{{Version: controlVersion, Body: body}}, Done: func(b *Batch) { done(b.Err) }, term: term})
}

// split notes a split command of the entry that is being fed.
func (f *feeder) split(c *Command) {
	at, own := parley.PartitionID(binary.LittleEndian.Uint16(c.Body[1:])), f.at.Range
	if f.at.pendingSplit() == nil && own.Has(at) && at != own.From {
		f.at.Splits = append(slices.Clip(f.at.Splits), Split{Parent: own, At: at, Index: f.at.Index, Term: f.at.Term})
	}
}

// Splitting returns the split that was fed and is not finished, or nil. Feed must not be called
// before FinishSplit has succeeded. Call all three from one goroutine.
func (r *Replica) Splitting() *Split { return r.feeder.at.pendingSplit() }

// awaitSplitFlushed returns when the store is at the cut of the pending split.
func (r *Replica) awaitSplitFlushed() error {
	r.e.splitWaits.Store(true)
	defer r.e.splitWaits.Store(false)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if !r.e.opts.Manual {
		go func() {
			select {
			case <-r.stopped:
				cancel()
			case <-ctx.Done():
			}
		}()
	}
	if err := r.e.awaitFlushes(ctx); err != nil {
		return err
	}
	return r.e.roomForCatalogue()
}

// WriteChild writes the store of the pending split's upper half to a directory that does not
// exist, and syncs it. Its segments are hard links. After an error there may be a part of it.
func (r *Replica) WriteChild(dir string) error {
	if err := r.awaitSplitFlushed(); err != nil {
		return err
	}
	e, s := r.e, r.Splitting()
	e.naming.Lock()
	_, err := e.snapshot(dir)
	e.naming.Unlock()
	if err == nil {
		err = r.checkCopiedFiles(dir)
	}
	if err != nil {
		return err
	}
	c := &catalogue{fs: e.fs, dir: e.fs.PathJoin(dir, catalogueDir), logger: e.opts.Logger, brief: true, budget: e.opts.Budget}
	c.joinBudget()
	c.db, err = c.openPebble(false)
	if err != nil {
		c.leaveBudget()
		return err
	}
	upper := shard.Range{From: s.At, To: s.Parent.To}
	if mutant.On(mutant.SplitRangeNotFromLog) {
		upper.To = parley.PartitionID(len(e.partitions))
	}
	_, err = c.narrow(r.Cut(), upper, r.feeder.time)
	return errors.Join(err, c.close())
}

// checkCopiedFiles checks the files of a child that are not hard links. Pebble would drop a corrupt record of its log
// with all later ones, and leave no trace. A linked file keeps its checksums, and the child checks them as its parent does.
func (r *Replica) checkCopiedFiles(child string) error {
	names, err := r.e.fs.List(r.e.fs.PathJoin(child, catalogueDir))
	for _, name := range names {
		if err == nil && !strings.HasSuffix(name, ".sst") {
			err = r.CheckFile(context.Background(), child, catalogueDir+"/"+name)
		}
	}
	return err
}

// FinishSplit narrows the range to the lower half of the pending split. From then on the store
// drops the data of the other half.
func (r *Replica) FinishSplit() error {
	if err := r.awaitSplitFlushed(); err != nil {
		return err
	}
	e, s := r.e, r.Splitting()
	e.naming.Lock()
	at, err := e.catalogue.narrow(r.Cut(), shard.Range{From: s.Parent.From, To: s.At}, r.feeder.time)
	e.naming.Unlock()
	if err != nil {
		return fmt.Errorf("engine: split: %w", err)
	}
	for _, p := range e.partitions[s.At:s.Parent.To] {
		p.mu.Lock()
		e.rowCount.Add(-int64(p.slots.count))
		p.foreign, p.slots = true, newSlots()
		p.mu.Unlock()
	}
	e.lists.clear()
	e.summaries.clear()
	r.feeder.at.Range = at.Range
	r.flushed.Store(at)
	e.rewrites.lookSoon()
	return nil
}

// narrow makes a catalogue that of one half, and deletes what takes no search; see purge for
// the rest. Summaries go because they cover conversations of both halves.
func (c *catalogue) narrow(at ReplicaCut, to shard.Range, now int64) (*ReplicaCut, error) {
	c.erasures.Lock()
	defer c.erasures.Unlock()
	if err := c.loadPurge(); err != nil {
		return nil, err
	}
	at.Range = to
	next := purgeState{since: older(c.purge.since, now)}
	b := c.db.NewBatch()
	defer func() { _ = b.Close() }()
	err := errors.Join(at.put(b), next.put(b), deleteOutside(b, keyRow, to), b.DeleteRange([]byte{keySummary}, []byte{keySummary + 1}))
	if err == nil {
		err = commitBatch(b)
	}
	if err != nil {
		return nil, err
	}
	c.purge = next
	c.ownership.Store(at.ownership())
	return &at, nil
}

// deleteOutside deletes the foreign keys of a table whose keys begin with the partition.
func deleteOutside(b kv.Batch, table byte, own shard.Range) error {
	key := func(p parley.PartitionID) []byte { return binary.BigEndian.AppendUint16([]byte{table}, uint16(p)) }
	return errors.Join(b.DeleteRange([]byte{table}, key(own.From)), b.DeleteRange(key(own.To), []byte{table + 1}))
}
