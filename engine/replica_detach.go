package engine

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/parleychat/parley/internal/store/kv"
)

// IsReplicated reports whether the store has the format of a replica, however it was opened.
func IsReplicated(e *Engine) (bool, error) {
	at, err := e.catalogue.replicaCut()
	return at != nil, err
}

// Detach reverses Replicate for a copy of a replica's store, which was opened with
// Options.Detached or Options.Restoring. It drops the store's Values and closes the engine.
func Detach(ctx context.Context, e *Engine) (err error) {
	defer func() { err = errors.Join(err, e.Close()) }()
	if e.replica != nil {
		return errors.New("engine: detach: the store is open as a replica")
	}
	if e.catalogue.wasSplit() {
		return fmt.Errorf("engine: detach: the store is one shard of a cluster, and has only the partitions %v", Owned(e))
	}
	rules, err := e.catalogue.get([]byte{keyRules})
	if err != nil {
		return err
	}
	format := uint32(storeFormat)
	if rules != nil {
		format = rulesFormat
	}
	if err := e.catalogue.makeWritable(); err != nil {
		return err
	}
	if err := e.unplaceLists(ctx); err != nil {
		return err
	}
	db, from, to := e.catalogue.db, []byte{keyValue}, []byte{keyValue + 1}
	b := db.NewBatch()
	defer func() { _ = b.Close() }()
	err = errors.Join(
		e.catalogue.keepDeletions(b),
		b.Delete([]byte{keyReplica}),
		b.Delete([]byte{keyRange}),
		b.DeleteRange(from, to),
		b.Set([]byte{keyStore}, storeRecord(format, len(e.partitions))),
	)
	if err == nil {
		err = b.Commit(kv.Sync)
	}
	if err != nil {
		return err
	}
	return e.catalogue.compactValues(ctx) // the values include secrets
}

// keepDeletions takes over the archive objects that the cluster was going to delete, except
// those that this replica still reads.
func (c *catalogue) keepDeletions(b kv.Batch) error {
	pages, err := c.segments(keyPages)
	if err != nil {
		return err
	}
	used := make(map[string]bool)
	for i := range pages {
		used[pages[i].object()] = true
	}
	return c.each(keyValue, func(k, v []byte) error {
		if name, ok := strings.CutPrefix(string(k), "tiers/delete/"); ok && !used[name] {
			return b.Set(objectKey(name), v)
		}
		return nil
	})
}

// Finish applies the entries that follow the cut and closes the head, without a consensus
// protocol. Use it only on a copy of a store: its heads no longer end where those of the
// other replicas do, and a split makes no child.
func (r *Replica) Finish(entries []Entry) (err error) {
	for err == nil && (len(entries) > 0 || r.Splitting() != nil) {
		if r.Splitting() != nil {
			err = r.FinishSplit()
		} else {
			err, entries = r.Feed(entries[0]), entries[1:]
		}
	}
	if err != nil {
		return err
	}
	if r.feeder.buffer != nil && !r.hand(commit{cut: r.feeder.cut()}) {
		return fmt.Errorf("engine: close the last head: %w", ErrClosed)
	}
	return nil
}
