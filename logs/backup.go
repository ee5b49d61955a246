package logs

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/backup"
	"github.com/parleychat/parley/tiering/object"
)

// Backup copies the store to a location while it stays in use, and returns the backup's ID. The backup has every
// write that was acknowledged before the call. Files that an earlier backup has put there are not sent again.
//
// The location is a directory or a URL, as in [Options.ColdLocation], and each store needs its own. A backup refers to
// the files of the cold tier, and does not copy them. Trim and Delete do not change existing backups.
func (s *Store) Backup(ctx context.Context, location string) (id string, err error) {
	select {
	case s.backingUp <- struct{}{}:
		defer func() { <-s.backingUp }()
	case <-s.running.Done():
		return "", context.Cause(s.running)
	case <-ctx.Done():
		return "", ctx.Err()
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.running, cancel)()

	to, err := openLocation(location)
	if err != nil {
		return "", err
	}
	id, err = s.backUp(ctx, to)
	if err := errors.Join(err, s.fs.RemoveAll(s.snapshotDir()), to.Close()); err != nil {
		return "", cmp.Or(context.Cause(s.running), translate(err))
	}
	return id, nil
}

func (s *Store) backUp(ctx context.Context, to object.Store) (id string, err error) {
	other, err := backup.Rival(ctx, to, s.fs, s.dir)
	if err != nil {
		return "", err
	}
	if other != nil {
		return "", fmt.Errorf("%w: the location has backup %s of another store; choose another location", ErrInvalidOptions, other.ID)
	}
	snapshot, err := s.engine.Snapshot(ctx, s.snapshotDir())
	if err != nil {
		return "", err
	}
	b, err := backup.Create(ctx, to, backup.Source{FS: s.fs, Folder: s.snapshotDir(), Snapshot: snapshot, Data: s.dir}, backup.CreateOptions{})
	if err != nil {
		return "", err
	}
	return b.ID, nil
}

func (s *Store) snapshotDir() string { return s.fs.PathJoin(s.dir, "snapshot") }

// Restore copies a backup from a location into a directory that is missing or empty, and verifies its checksums.
// An empty id selects the newest backup. If a restore is interrupted, [Open] refuses the directory until another
// call has completed it.
//
// Each log continues from its last sequence in the backup, so the sequences of later records are used again.
func Restore(ctx context.Context, location, id, dir string) error {
	from, err := openLocation(location)
	if err != nil {
		return err
	}
	_, err = backup.Restore(ctx, from, id, vfs.Default, dir, backup.RestoreOptions{})
	return translate(errors.Join(err, from.Close()))
}

func openLocation(location string) (object.Store, error) {
	if location == "" {
		return nil, fmt.Errorf("%w: the location is empty; name a directory or an s3:// URL", ErrInvalidOptions)
	}
	store, err := object.Open(location)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalidOptions, err)
	}
	return store, nil
}
