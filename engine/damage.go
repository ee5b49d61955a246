package engine

import (
	"context"
	"errors"
	"fmt"
	"path"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/kv"
	"github.com/parleychat/parley/tiering/segment"
)

// Merges are local, so another replica may have no file that could stand in for a damaged
// one. A replica therefore only reports damage, and is repaired by installing a snapshot.

// IsDamage reports whether an error of Open, Engine.Err or a read was caused by a corrupt,
// missing or unreadable file of the store.
func IsDamage(err error) bool {
	_, unreadable := errors.AsType[*segment.ReadError](err)
	return unreadable || errors.Is(err, ErrCorrupt) || errors.Is(err, segment.ErrCorrupt) || kv.IsCorruption(err)
}

// CheckCatalogue returns an ErrCorrupt if a data directory has no catalogue, so that Open would
// create an empty store. It leaves other faults to Open.
func CheckCatalogue(fs vfs.FS, dir string) error {
	dir = fs.PathJoin(dir, catalogueDir)
	if kv.Missing(fs, dir) {
		return fmt.Errorf("%w: %s is missing or incomplete", ErrCorrupt, dir)
	}
	return nil
}

// Damage returns an ErrCorrupt that names a local file in which the scrubber, a merge or a
// reader has found damage, or nil. It reads nothing. Objects in the archive do not count,
// because all replicas share them.
func (r *Replica) Damage() error {
	for o := range r.e.segments.current.Load().each() {
		if o.remote == nil && o.damaged.Load() {
			return fmt.Errorf("%w: segment %s is damaged", ErrCorrupt, o.files[0])
		}
	}
	for file := range r.e.catalogue.damaged.Range {
		return fmt.Errorf("%w: catalogue file %v is damaged", ErrCorrupt, file)
	}
	return nil
}

// CheckFile verifies all checksums of a segment in a snapshot of this replica, so that damage
// which nobody has met yet is not copied. The name is relative to the snapshot, with slashes.
// Other files pass unread. Damage reports what it finds, unless the segment was replaced since.
func (r *Replica) CheckFile(ctx context.Context, snapshot, name string) error {
	if _, _, ok := segment.ParseFileName(path.Base(name)); !ok {
		return nil
	}
	e := r.e
	file, err := segment.Open(e.fs, e.fs.PathJoin(snapshot, name))
	if err == nil {
		v := file.Verification(nil)
		for more := true; more && v.Err() == nil && ctx.Err() == nil; {
			_, more = v.Next()
		}
		err = errors.Join(v.Err(), ctx.Err(), file.Close())
	}
	if !IsDamage(err) {
		return err
	}
	for o := range e.segments.current.Load().each() {
		if o.files[0] == e.fs.PathJoin(e.dir, name) {
			e.segments.onError(o, err)
		}
	}
	return fmt.Errorf("%w: %s: %w", ErrCorrupt, name, err)
}

// markDamaged records that a read of a replica's segment has failed.
func (s *segmentStore) markDamaged(o *openSegment, err error) {
	if !o.damaged.Swap(true) {
		s.opts.Logger.Error("segment is corrupt; this replica needs a snapshot from another member", "file", o.files[0], "err", err)
	}
}
