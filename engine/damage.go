package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/store/kv"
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
		return fmt.Errorf("%w: file %v is damaged", ErrCorrupt, file)
	}
	return nil
}

// CheckFile verifies all checksums of a file in a snapshot of this replica, so that damage which
// nobody has met yet is not copied. The name is relative to the snapshot, with slashes.
// Damage reports what it finds, unless the file was replaced since.
func (r *Replica) CheckFile(ctx context.Context, snapshot, name string) error {
	e := r.e
	file, err := e.fs.Open(e.fs.PathJoin(snapshot, name))
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it was only read
	info, err := file.Stat()
	if err != nil {
		return err
	}
	err = CheckSnapshotFile(name, cancellable{ctx, file}, info.Size())
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	if errors.Is(err, ErrCorrupt) && IsExpendable(name) {
		e.opts.Logger.Error("file is corrupt; copying it as it is", "file", e.fs.PathJoin(e.dir, name), "err", err)
		return nil
	}
	e.noteDamage(e.fs.PathJoin(e.dir, name), err)
	if !errors.Is(err, ErrCorrupt) { // it is unreadable
		err = fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return fmt.Errorf("%s: %w", name, err)
}

// cancellable reads until a context ends.
type cancellable struct {
	ctx context.Context
	r   io.Reader
}

// Read implements io.Reader.
func (c cancellable) Read(b []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.r.Read(b)
}

// noteDamage records that a file of a replica is corrupt, if the store still has it.
func (e *Engine) noteDamage(file string, err error) {
	for o := range e.segments.current.Load().each() {
		if o.remote == nil && o.files[0] == file {
			e.segments.onError(o, err)
			return
		}
	}
	if _, gone := e.fs.Stat(file); gone != nil || strings.HasSuffix(file, ".seg") { // a merged one is deleted with its last reader
		return
	}
	if _, known := e.catalogue.damaged.LoadOrStore(file, true); !known {
		e.opts.Logger.Error("file is corrupt; this replica needs a snapshot from another member", "file", file, "err", err)
	}
}

// markDamaged records that a read of a replica's segment has failed.
func (s *segmentStore) markDamaged(o *openSegment, err error) {
	if !o.damaged.Swap(true) {
		s.opts.Logger.Error("segment is corrupt; this replica needs a snapshot from another member", "file", o.files[0], "err", err)
	}
}
