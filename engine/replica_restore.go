package engine

import (
	"crypto/rand"
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/store/kv"
)

// BeginIncarnation draws the incarnation for the restored shards of a cluster, and records it in
// a directory for IncarnationBegan.
func BeginIncarnation(fs vfs.FS, dir string) (parley.Incarnation, error) {
	return newIncarnation(fs, dir, incarnationFile, rand.Reader)
}

// StoredIncarnation returns the Snapshot.Incarnation of an engine without making a snapshot.
func StoredIncarnation(e *Engine) parley.Incarnation { return e.incarnation }

// Reincarnate prepares a restored copy of a shard for a new cluster, and closes the engine, which
// must never have been fed. It gives the store an incarnation, and drops the values with the given
// prefixes. It also forgets a split that is not finished, and which archive objects were unused:
// the copy of another shard may be older, and still use them.
func Reincarnate(e *Engine, incarnation parley.Incarnation, dropped ...string) error {
	return rewriteCut(e, func(b kv.Batch, at *ReplicaCut) (err error) {
		at.incarnation, at.tear, at.Splits = incarnation, 0, at.ownership().splits
		for _, prefix := range append([]string{deletePrefix}, dropped...) {
			err = errors.Join(err, b.DeleteRange(valueKey(prefix), valueKey(prefix+"\xff")))
		}
		return errors.Join(err, b.Delete([]byte{keyRange})) // put writes it again if there are splits
	})
}

// ReplaceMembers replaces the configuration (see Entry) of a store that no consensus protocol
// uses, and closes the engine, which must never have been fed.
func ReplaceMembers(e *Engine, members []byte) error {
	return rewriteCut(e, func(_ kv.Batch, at *ReplicaCut) error {
		at.Members = members
		return nil
	})
}

func rewriteCut(e *Engine, change func(kv.Batch, *ReplicaCut) error) (err error) {
	defer func() { err = errors.Join(err, e.Close()) }()
	if e.replica == nil {
		return ErrNotReplicated
	}
	if err := e.catalogue.makeWritable(); err != nil {
		return err
	}
	at, b := e.replica.Cut(), e.catalogue.db.NewBatch()
	defer func() { _ = b.Close() }()
	if err := change(b, &at); err != nil {
		return err
	}
	if err := at.put(b); err != nil {
		return err
	}
	return b.Commit(kv.Sync)
}
