package backup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/tiering/object"
)

// Choose returns the backup that Restore would start from, for an ID or a time. Both may be zero.
func Choose(ctx context.Context, s object.Store, id string, to time.Time) (*Backup, error) {
	b, _, err := choose(ctx, s, id, to)
	return b, err
}

// FetchShard writes the store of one shard of a backup to a directory, and checks and syncs its
// files. It keeps those that an interrupted call has left complete.
func (b *Backup) FetchShard(
	ctx context.Context, s object.Store, id parley.PartitionID, disk vfs.FS, dir string, tell func(done, total int64),
) error {
	own, prefix := &Backup{ID: b.ID}, (&Shard{From: id}).prefix()
	for _, f := range b.Files {
		if path, ok := strings.CutPrefix(f.Path, prefix); ok && strings.Contains(path, "/") && !strings.HasPrefix(path, "shards/") {
			f.Path = path
			own.Files = append(own.Files, f)
		}
	}
	if len(own.Files) == 0 {
		return fmt.Errorf("%w: backup %s has no shard %d", ErrNone, b.ID, id)
	}
	if err := durable.MakeDir(disk, dir); err != nil {
		return err
	}
	r := &restore{store: s, fs: disk, dir: dir, again: true, progress: progress{tell: tell}}
	err := r.restore(ctx, own)
	for _, name := range r.corrupt {
		slog.Warn("restored a file that was corrupt when it was backed up; an earlier backup may have it intact: " + prefix + name)
	}
	return err
}

// Decisions are the lists that outlast every backup, so that a restore can repeat them.
type Decisions struct {
	Erased      []parley.Erasure
	RevokedKeys []string
	Revocations []string // in the order of their times
}

// ReadDecisions returns all that a location has.
func ReadDecisions(ctx context.Context, s object.Store) (d Decisions, err error) {
	d.Erased, err = erasuresOf(ctx, s)
	if err != nil {
		return d, err
	}
	d.RevokedKeys, err = noticesOf(ctx, s, revoked)
	if err != nil {
		return d, err
	}
	d.Revocations, err = noticesOf(ctx, s, revocation.Prefix)
	return d, err
}

// restoredFile has the time at which a cluster node was restored. Unlike the file of its incarnation,
// it stays when shard 0 moves away.
const restoredFile = "backup-restored.json"

// NoteRestored records in a node's data directory that it comes from the backup that began at a
// time, so that it may continue the series; see Rival.
func NoteRestored(disk vfs.FS, dir string, began time.Time) error {
	return errors.Join(writeNote(disk, disk.PathJoin(dir, notesFile), began), writeNote(disk, disk.PathJoin(dir, restoredFile), time.Now()))
}

// storeBegan returns when the store in a data directory was made or restored.
func storeBegan(disk vfs.FS, dir string) (at time.Time, err error) {
	if readNote(disk, disk.PathJoin(dir, restoredFile), &at); !at.IsZero() {
		return at, nil
	}
	return engine.IncarnationBegan(disk, dir)
}
