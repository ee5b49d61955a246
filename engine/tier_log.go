package engine

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/store/kv"
)

// The leader of a replicated store logs its decisions on seals and the archive as Values, with
// these keys. Apply only stores them, so it neither waits for the archive nor depends on how
// far a replica has got. Each replica carries them out in the background once they are flushed.
const (
	tierPrefix   = "tiers/"
	periodKey    = tierPrefix + "period"  // Options.SealEvery in nanoseconds (8)
	sealPrefix   = tierPrefix + "seal/"   // and the last head of a seal in hex: that head (8)
	recordPrefix = tierPrefix + "pages/"  // and the first head of a page segment in hex: an archiveRecord
	deletePrefix = tierPrefix + "delete/" // and the name of an unused object: since when it is, in microseconds (8)
)

func headKey(prefix string, head uint64) string { return fmt.Sprintf("%s%016x", prefix, head) }

func numberValue(n uint64) []byte { return binary.LittleEndian.AppendUint64(nil, n) }

func parseNumber(v Value) (uint64, error) {
	if len(v.Value) != 8 {
		return 0, fmt.Errorf("%w: invalid value of %q (%d bytes)", ErrCorrupt, v.Key, len(v.Value))
	}
	return binary.LittleEndian.Uint64(v.Value), nil
}

// tierLog is what sealing and archiving can do with the log of a replicated store.
type tierLog struct {
	e        *Engine
	inFlight atomic.Int32 // proposals without a result
}

// term returns the term in which this replica may decide, or 0. All earlier decisions are then
// applied, or will never be.
func (l *tierLog) term() uint64 {
	if l.inFlight.Load() > 0 {
		return 0
	}
	l.e.intake.Lock()
	defer l.e.intake.Unlock()
	return l.e.replica.term
}

// propose logs a decision, but only in the term in which it was made. It also closes the head,
// so that the decision is flushed at once.
func (l *tierLog) propose(term uint64, done func(error), changes ...Value) error {
	l.inFlight.Add(1)
	err := l.e.Append(&Batch{
		Commands: []Command{valuesCommand(changes), {Version: controlVersion, Body: []byte{controlCloseHead}}},
		Done:     func(b *Batch) { l.inFlight.Add(-1); done(b.Err) },
		term:     term, urgent: true, // seals and uploads free disk space
	})
	if err != nil {
		l.inFlight.Add(-1)
	}
	return err
}

// commit is propose, and waits for the result.
func (l *tierLog) commit(ctx context.Context, term uint64, changes ...Value) error {
	done, failed := make(chan struct{}), error(nil)
	err := l.propose(term, func(err error) { failed = err; close(done) }, changes...)
	if err == nil {
		err = l.e.Wait(ctx, done)
	}
	if err != nil {
		return err
	}
	return failed
}

// awaitFlushed returns when all decisions that are applied are flushed.
func (l *tierLog) awaitFlushed(ctx context.Context) error { return l.e.awaitFlushes(ctx) }

func (l *tierLog) closeHead() { l.e.replica.CloseHead() }

// appliedAfter reports whether a key with a prefix follows the given one, flushed or not.
func (l *tierLog) appliedAfter(prefix, after string) (bool, error) {
	list, err := ValuesOf(l.e).List(prefix, after, 1)
	return len(list) > 0, err
}

// flushedTime returns the newest timestamp that is flushed. No later head ends before it.
func (l *tierLog) flushedTime() (int64, error) {
	if err := l.e.hold(); err != nil {
		return 0, err
	}
	defer l.e.readers.RUnlock()
	at, err := l.e.catalogue.cut(len(l.e.partitions))
	return at.time(), err
}

// flushedAfter is catalogue.flushedValues for callers that Close does not wait for.
func (l *tierLog) flushedAfter(prefix, after string) ([]Value, error) {
	if err := l.e.hold(); err != nil {
		return nil, err
	}
	defer l.e.readers.RUnlock()
	return l.e.catalogue.flushedValues(prefix, after)
}

// flushedValues returns the values whose keys have a prefix and follow the given key, in order.
func (c *catalogue) flushedValues(prefix, after string) (list []Value, err error) {
	it, err := c.db.NewIter(valueKey(max(prefix, after+"\x00")), valueKey(prefix+"\xff"))
	if err != nil {
		return nil, fmt.Errorf("catalogue: %w", err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		list = append(list, Value{string(it.Key()[1:]), append([]byte{}, it.Value()...)})
	}
	return list, errors.Join(it.Error(), it.Close())
}

// seedTiers is part of Replicate. All other replicas begin as snapshots of this store, so its
// seals and objects need no entries.
func (e *Engine) seedTiers(b kv.Batch) (err error) {
	e.archive.end()
	e.stopUpkeep()
	e.upkeep.running.Wait()
	listErr := e.catalogue.eachObject(func(name string, since int64) {
		err = errors.Join(err, b.Delete(objectKey(name)), b.Set(valueKey(deletePrefix+name), numberValue(uint64(since))))
	})
	return errors.Join(err, listErr, b.Set(valueKey(periodKey), numberValue(uint64(e.opts.SealEvery))))
}

// loadSealPeriod gives a replica the cluster's Options.SealEvery. No merge crosses the end of a
// period, so every replica then has a segment that ends where the leader ends a seal.
func (e *Engine) loadSealPeriod() error {
	if e.replica == nil {
		return nil
	}
	v, err := e.catalogue.get(valueKey(periodKey))
	if err != nil {
		return err
	}
	each, err := parseNumber(Value{periodKey, v})
	e.opts.SealEvery = time.Duration(each)
	return err
}
