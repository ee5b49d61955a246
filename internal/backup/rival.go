package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/tiering/object"
)

// Rival returns the newest backup at a place if another store has made it that may live on beside
// that of a data folder: Restore takes the newest, whosever it is. It is nil where this store has made it, and
// where this one is a copy of the other, or was restored, and has begun since.
func Rival(ctx context.Context, place object.Store, disk vfs.FS, dir string) (*Backup, error) {
	return rival(ctx, place, disk, dir, func() (parley.Incarnation, error) { return engine.ReadIncarnation(disk, dir) })
}

// Rival is the function Rival for the store of a snapshot, which may be that of a cluster member.
// The members of a cluster are one store.
func (s *Source) Rival(ctx context.Context, place object.Store) (*Backup, error) {
	return rival(ctx, place, s.FS, s.Data, func() (parley.Incarnation, error) { return s.Snapshot.Incarnation, nil })
}

func rival(ctx context.Context, place object.Store, disk vfs.FS, dir string, ours func() (parley.Incarnation, error)) (*Backup, error) {
	b, err := Read(ctx, place, "")
	if errors.Is(err, ErrNone) || isDamaged(err) {
		return nil, nil // a backup is made all the same
	}
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	incarnation, err := ours()
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	if b.Incarnation == incarnation {
		return nil, nil // it is ours
	}
	if ReadNotes(disk, dir).Newest.IsZero() {
		return b, nil // this one comes of no backup
	}
	began, err := storeBegan(disk, dir)
	if errors.Is(err, fs.ErrNotExist) {
		return b, nil // a member that joined its cluster was not restored
	}
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	if b.Time.After(began) {
		return b, nil
	}
	return nil, nil // it is from before
}
