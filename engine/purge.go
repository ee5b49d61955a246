package engine

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/store/kv"
)

// After a split each half has the other's data, and no longer hears of erasures in it. It
// purges that data at once, in the background. Every merge drops foreign partitions, and a
// segment that has some is due for a rewrite. The split also counts as an erasure, so the log's
// files are replaced in time.

// purgeState is the progress of a purge. It is zero when there is none.
type purgeState struct {
	since     int64 // of the split, or of an older erasure in a foreign partition
	catalogue bool  // the catalogue is done
}

const purgeStateSize = 8 + 1

func (s purgeState) put(b kv.Batch) error {
	if s.since == 0 {
		return b.Delete([]byte{keyPurge})
	}
	v := append(numberValue(uint64(s.since)), 0)
	if s.catalogue {
		v[8] = 1
	}
	return b.Set([]byte{keyPurge}, v)
}

func (c *catalogue) loadPurge() error {
	v, err := c.get([]byte{keyPurge})
	if err != nil || v == nil {
		return err
	}
	if len(v) != purgeStateSize {
		return fmt.Errorf("%w: invalid purge state (%d bytes)", ErrCorrupt, len(v))
	}
	c.purge = purgeState{int64(binary.LittleEndian.Uint64(v)), v[8] != 0}
	return nil
}

func (c *catalogue) purging() (purgeState, shard.Range) {
	c.erasures.Lock()
	defer c.erasures.Unlock()
	return c.purge, c.owned()
}

// advancePurge commits a change of the state, unless another split has restarted the purge.
func (c *catalogue) advancePurge(own shard.Range, change func(*purgeState, kv.Batch) error) error {
	c.erasures.Lock()
	defer c.erasures.Unlock()
	if own != c.owned() {
		return nil
	}
	next, b := c.purge, c.db.NewBatch()
	defer func() { _ = b.Close() }()
	err := change(&next, b)
	err = errors.Join(err, next.put(b))
	if err == nil {
		err = commitBatch(b)
	}
	if err == nil {
		c.purge = next
	}
	return err
}

// purge drops foreign data from memory and the catalogue. It returns the segments that have
// some, and the time from which their deadline counts.
func (e *Engine) purge(ctx context.Context) (due []*openSegment, since int64) {
	c := e.catalogue
	state, own := c.purging()
	if !c.wasSplit() || mutant.On(mutant.SplitForeignDataKept) {
		return nil, 0
	}
	set := e.segments.acquire()
	defer e.segments.release(set)
	for o := range set.each() {
		if c.hasForeign(o) {
			due = append(due, o)
		}
	}
	var err error
	switch {
	case state.since == 0 || e.roomForCatalogue() != nil:
	case !state.catalogue:
		e.evictForeign()
		err = e.purgeCatalogue(ctx, own)
	case len(due) == 0:
		err = c.advancePurge(own, func(s *purgeState, _ kv.Batch) error { *s = purgeState{}; return nil })
	}
	if err != nil && ctx.Err() == nil {
		e.opts.Logger.Warn("cannot purge another shard's data from the catalogue; retrying", "dir", e.dir, "err", err)
	}
	state, _ = c.purging()
	if state.catalogue && len(due) == 0 {
		return nil, 0
	}
	return due, state.since
}

// hasForeign reports whether a segment has foreign data, or may have and cannot be read.
func (c *catalogue) hasForeign(o *openSegment) bool {
	own := c.owned()
	if known := o.within.Load(); !c.wasSplit() || (known != nil && *known == own) {
		return false
	}
	var within bool
	var err error
	if o.reader != nil {
		within, err = o.reader.Within(own.From, own.To)
	} else {
		within, err = o.directory.Within(own.From, own.To)
	}
	if err != nil || !within {
		return true
	}
	o.within.Store(&own)
	return false
}

// evictForeign drops the conversation rows of foreign partitions from memory.
func (e *Engine) evictForeign() {
	for _, p := range e.partitions {
		p.mu.Lock()
		if t := &p.conversations; p.foreign {
			for number := range t.top {
				if c := t.at(number); c.state == present && c.pins == 0 {
					t.remove(c)
				}
			}
			t.compact()
			e.account(p)
		}
		p.mu.Unlock()
	}
}

func (e *Engine) purgeCatalogue(ctx context.Context, own shard.Range) error {
	c := e.catalogue
	if err := c.purgeErasures(own); err != nil {
		return err
	}
	err := e.changeEach(ctx, keyListed, func(b kv.Batch, key, value []byte) error {
		if validStamp(value) && stampOf(value).foreign(own) {
			return b.Delete(key)
		}
		return nil
	})
	if err == nil {
		err = e.changeEach(ctx, keyDue, func(b kv.Batch, key, _ []byte) error {
			if len(key) == dueKeySize && !own.Has(parley.PartitionID(binary.BigEndian.Uint16(key[5:]))) {
				return b.Delete(key)
			}
			return nil
		})
	}
	if err == nil {
		err = c.db.Compact(ctx, []byte{0}, []byte{0xff})
	}
	if err != nil {
		return err
	}
	return c.advancePurge(own, func(s *purgeState, _ kv.Batch) error { s.catalogue = true; return nil })
}

// purgeErasures deletes the foreign erasure entries. The purge inherits their deadline.
func (c *catalogue) purgeErasures(own shard.Range) error {
	var gone int64
	err := c.advancePurge(own, func(s *purgeState, b kv.Batch) error {
		lines, err := c.erasureLines()
		if err != nil {
			return err
		}
		err = lines.each(func(x *erasure) error {
			if !own.Has(x.Partition) {
				s.since, gone = older(s.since, x.since), gone+int64(x.messages.Len())
			}
			return nil
		})
		return errors.Join(err, lines.close(), deleteOutside(b, keyErasure, own))
	})
	if err == nil {
		c.erasing.Add(-gone)
	}
	return err
}

// changeBatchSize is the size at which changeEach commits a batch.
const changeBatchSize = 1 << 20

// changeEach lets f change the keys of a table of the catalogue. The changes are durable after
// the next synced write.
func (e *Engine) changeEach(ctx context.Context, table byte, f func(b kv.Batch, key, value []byte) error) error {
	b := e.catalogue.db.NewBatch()
	defer func() { _ = b.Close() }()
	commit := func() error {
		if err := e.roomForCatalogue(); err != nil {
			return err
		}
		err := b.Commit(kv.NoSync)
		b.Reset()
		return err
	}
	var key []byte
	err := e.catalogue.each(table, func(k, v []byte) error {
		key = append(append(key[:0], table), k...)
		if err := errors.Join(ctx.Err(), f(b, key, v)); err != nil || b.Len() < changeBatchSize {
			return err
		}
		return commit()
	})
	if err != nil {
		return err
	}
	return commit()
}

// lookSoon makes the next look happen at once.
func (r *rewrites) lookSoon() {
	r.mu.Lock()
	r.looked = time.Time{}
	r.mu.Unlock()
	r.wake()
}
