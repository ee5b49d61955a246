package logs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/tiering/object"
)

// Backup copies the store to a location while it stays in use, and returns the backup's ID. The backup has every
// write that was acknowledged before the call. Files that an earlier backup has put there are not sent again.
//
// The location is a directory or a URL, as in [Options.ColdLocation], and each store needs its own. A backup refers to
// the files of the cold tier, and does not copy them. Trim and Delete do not change existing backups.
// A location within the store's directory is refused with [ErrInvalidOptions].
func (s *Store) Backup(ctx context.Context, location string) (id string, err error) {
	location, err = resolveLocation("the backup location", location, s.dir)
	if err != nil {
		return "", err
	}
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
// An empty id selects the newest backup. If a restore is interrupted, [Open] returns [ErrRestoring] until another
// call has completed it.
//
// Each log continues from its last sequence in the backup, so the sequences of later records are used again.
//
// It returns [ErrNoBackup] if the location lacks the backup, and [ErrNotEmpty] if the directory has other files.
func Restore(ctx context.Context, location, id, dir string) error {
	dir, err := resolve(dir)
	if err != nil {
		return err
	}
	location, err = resolveLocation("the backup location", location, dir)
	if err != nil {
		return err
	}
	if err := checkRestoreTarget(dir, id); err != nil {
		return err
	}
	if filepath.IsAbs(location) { // opening would create it
		if _, err := os.Stat(location); errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("%w: the location %s does not exist", ErrNoBackup, location)
		}
	}
	from, err := openLocation(location)
	if err != nil {
		return err
	}
	_, err = backup.Restore(ctx, from, id, vfs.Default, dir, backup.RestoreOptions{})
	if err := errors.Join(err, from.Close()); err != nil {
		return translate(fmt.Errorf("location %s: %w", location, err))
	}
	return nil
}

// checkRestoreTarget gives this package's errors for the directories that backup.Restore refuses.
func checkRestoreTarget(dir, id string) error {
	if dir == "" {
		return fmt.Errorf("%w: the directory's name is empty", ErrInvalidOptions)
	}
	if mark, err := os.ReadFile(filepath.Join(dir, engine.RestoringFile)); err == nil {
		if begun := strings.TrimSpace(string(mark)); begun != "" && id != "" && begun != id {
			return fmt.Errorf("%w: %s contains a partial restore of backup %s", ErrNotEmpty, dir, begun)
		}
		return nil
	}
	names, _ := vfs.Default.List(dir) // backup.Restore reports an unreadable directory
	for _, name := range names {
		if name != "lost+found" && name != engine.RestoringFile+".lock" && !strings.HasPrefix(name, ".") {
			return fmt.Errorf("%w: %s contains %q", ErrNotEmpty, dir, name)
		}
	}
	return nil
}
