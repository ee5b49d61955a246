package engine

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/store/kv"
	"github.com/parleychat/parley/wal"
)

// Errors of Open for a store and Options.Replicated that do not agree.
var (
	ErrReplicated    = errors.New("the data directory belongs to a cluster; start the server with --peers")
	ErrNotReplicated = errors.New("the data directory does not belong to a cluster; run `parley cluster init` first")
)

// ReplicaCut is the part of a replicated store's cut (checkpoint) that concerns consensus.
type ReplicaCut struct {
	Index, Term uint64 // of the last entry before the cut
	Members     []byte // see Entry
	HeadSize    int    // the same on all replicas, so that their heads end at the same entries

	Range  shard.Range // the partitions of the store
	Splits []Split     // see Splits; the last one is pending if Range is still its parent's

	// Digest covers all results and changed rows since the store was replicated. Replicas
	// with different digests at one Index have diverged.
	Digest uint64

	incarnation, tear parley.Incarnation // the cluster's
}

const replicaCutSize = 6 * 8 // without Members

func (c *ReplicaCut) put(b kv.Batch) error {
	if c == nil {
		return nil
	}
	var v []byte
	for _, n := range [...]uint64{c.Index, c.Term, uint64(c.HeadSize), c.Digest, uint64(c.incarnation), uint64(c.tear)} {
		v = binary.LittleEndian.AppendUint64(v, n)
	}
	if len(c.Splits) > 0 {
		if err := b.Set([]byte{keyRange}, c.encodeRange()); err != nil {
			return err
		}
	}
	return b.Set([]byte{keyReplica}, append(v, c.Members...))
}

// replicaCut returns nil for a store that is not replicated. It leaves Range and Splits to readRange.
func (c *catalogue) replicaCut() (*ReplicaCut, error) {
	v, err := c.get([]byte{keyReplica})
	if err != nil || v == nil {
		return nil, err
	}
	if len(v) < replicaCutSize {
		return nil, fmt.Errorf("%w: invalid replica checkpoint (%d bytes)", ErrCorrupt, len(v))
	}
	n := func(i int) uint64 { return binary.LittleEndian.Uint64(v[8*i:]) }
	return &ReplicaCut{
		Index: n(0), Term: n(1), Members: v[replicaCutSize:], HeadSize: int(n(2)), Digest: n(3),
		incarnation: parley.Incarnation(n(4)), tear: parley.Incarnation(n(5)),
	}, nil
}

// Replicate makes a standalone store the first replica of a new consensus log, whose first
// entry, of term 1, stands for all that the store holds. It closes the engine, which must be
// idle. The store keeps its incarnation, gets the given values (see Values), and from then
// on opens only with Options.Replicated.
func Replicate(ctx context.Context, e *Engine, members []byte, values func(set func(key string, value []byte) error) error) (err error) {
	defer func() { err = errors.Join(err, e.Close()) }()
	if e.replica != nil {
		return errors.New("engine: replicate: the store is replicated already")
	}
	if err := e.Checkpoint(ctx); err != nil {
		return err
	}
	if err := e.placeLists(ctx); err != nil {
		return err
	}
	db := e.catalogue.db
	// An interrupted conversion may have left values.
	if err := db.DeleteRange([]byte{keyValue}, []byte{keyValue + 1}, kv.NoSync); err != nil {
		return err
	}
	if values != nil {
		if err := values(func(key string, value []byte) error { return db.Set(valueKey(key), value, kv.NoSync) }); err != nil {
			return err
		}
	}
	at := &ReplicaCut{Index: 1, Term: 1, Members: members, HeadSize: max(e.opts.HeadSize, 64<<10), incarnation: e.incarnation, tear: e.tear}
	b := db.NewBatch()
	defer func() { _ = b.Close() }()
	if err := errors.Join(at.put(b), e.seedTiers(b), b.Set([]byte{keyStore}, storeRecord(replicaFormat, len(e.partitions)))); err != nil {
		return err
	}
	return b.Commit(kv.Sync)
}

func storeRecord(format uint32, partitions int) []byte {
	return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(nil, format), uint32(partitions))
}

// loadReplica checks that the store is opened as what it is, and prepares its Replica.
func (e *Engine) loadReplica() error {
	at, err := e.catalogue.replicaCut()
	switch {
	case err != nil || (at == nil && !e.opts.Replicated):
		return err
	case at == nil:
		return ErrNotReplicated
	case !e.opts.Replicated && !e.opts.Detached && !e.opts.Restoring:
		return ErrReplicated
	case !e.opts.Replicated:
		return e.beginDetachedLog()
	}
	if err := e.catalogue.readRange(at, len(e.partitions)); err != nil {
		return err
	}
	r := &Replica{e: e, stopped: make(chan struct{}), feeder: feeder{at: *at, lsn: e.replay.cut.lsn, time: e.replay.cut.time()}}
	r.feeder.slabs = &e.slabs
	r.flushed.Store(at)
	e.replica, e.opts.HeadSize = r, at.HeadSize
	e.opts.OpenLog = func(_ wal.LSN, sink Sink) (Log, error) {
		r.feeder.indexes = sink.Indexes()
		return replicaLog{r}, e.fs.RemoveAll(e.fs.PathJoin(e.dir, logDir)) // of before, or a snapshot's empty one
	}
	return nil
}

// beginDetachedLog gives a replica's store an empty log that continues at its cut.
func (e *Engine) beginDetachedLog() error {
	dir := e.fs.PathJoin(e.dir, logDir)
	if files, err := wal.List(e.fs, dir); err != nil || len(files) > 0 {
		return err
	}
	return wal.Begin(e.fs, dir, e.replay.cut.lsn+1, e.opts.Random)
}

// loadIncarnation reads the incarnation, which in a cluster is the same for all copies of the store.
func (e *Engine) loadIncarnation() (err error) {
	if e.replica != nil && !mutant.On(mutant.ReplicaOwnIncarnation) {
		e.incarnation, e.tear = e.replica.Cut().incarnation, e.replica.Cut().tear
		return nil
	}
	e.incarnation, err = openIncarnation(e.fs, e.dir, e.opts)
	if err != nil {
		return err
	}
	e.tear, err = readTear(e.fs, e.dir)
	return err
}

// closeAt is called by the applier for a head that ends at a cut.
func (r *Replica) closeAt(at *ReplicaCut) {
	r.e.head.replica, r.e.head.results, r.digest = at, r.digest, 0
	r.e.closeHead()
}

// seal completes the digest of a head whose rows are written.
func (r *Replica) seal(h *head) {
	sum := h.rowsSum
	for i := range h.slots {
		sum = crc32.Update(crc32.Update(sum, castagnoli, h.slots[i].slot.key.A[:]), castagnoli, *h.slots[i].image)
	}
	h.replica.Digest = stir(stir(r.Cut().Digest^h.results) ^ h.number<<32 ^ uint64(sum))
}

// stir is one step of a digest. It is a bijection, so a difference does not vanish.
func stir(h uint64) uint64 {
	h *= 0x9e3779b97f4a7c15
	return h ^ h>>32
}
