package unattended

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/object"
)

// createTries limits the attempts at a backup of several shards, which a change of a leader interrupts.
const createTries = 5

// CreateOptions describe one backup.
type CreateOptions struct {
	backup.CreateOptions

	Data     string // the data directory of a server, which need not run
	Location string // the name of the store
	Logger   *slog.Logger

	// New makes the backup although the latest one at the location belongs to another store.
	New bool
	// UploadRevocations lets a cluster node upload later erasures and revocations, if they are not all in a shipped log.
	UploadRevocations bool

	scheduled bool // see awaitForkCheck
}

// Create backs up a standalone server, or the cluster of a node. Like backup.Create, it returns a backup that has a damaged
// file together with an error.
func Create(ctx context.Context, s object.Store, o CreateOptions) (*backup.Backup, error) {
	b, err := o.createOnce(ctx, s)
	for tries := 1; tries < createTries && errors.Is(err, parley.Unavailable) && ctx.Err() == nil; tries++ {
		o.Logger.Warn("starting again with new snapshots; what was uploaded is kept", "err", err)
		b, err = o.createOnce(ctx, s)
	}
	if b == nil {
		return nil, err
	}
	o.logCorruptFiles(b)
	if err := o.recordLocation(b); err != nil {
		o.Logger.Warn("cannot record the location for the upload of later erasures and revocations", "err", err)
	}
	return b, err
}

func (o *CreateOptions) logCorruptFiles(b *backup.Backup) {
	for _, f := range b.Files {
		if f.Recovered {
			o.Logger.Error("a file in the data directory is corrupt; the backup has an earlier, intact copy", "file", f.Path, "id", b.ID)
		} else if f.Damaged {
			o.Logger.Error("a file in the data directory is corrupt, and so is its copy in the backup", "file", f.Path, "id", b.ID)
		}
	}
}

func (o *CreateOptions) createOnce(ctx context.Context, s object.Store) (b *backup.Backup, err error) {
	taken, err := snapshot.OpenSource(ctx, o.Data, o.Logger)
	if err != nil {
		return nil, err
	}
	if !o.New {
		rival, failed := taken.Rival(ctx, s) // only here, because a copy that was never started begins its incarnation with the snapshot
		err = CheckRival(o.Data, rival, failed)
	}
	if err == nil && !o.scheduled {
		err = o.adoptKey(ctx, s, &taken.Source)
	}
	if err == nil && o.scheduled && taken.Cluster != nil {
		err = awaitForkCheck(ctx, s, &taken.Source)
	}
	if err == nil {
		b, err = backup.Create(ctx, s, taken.Source, o.CreateOptions)
	}
	if failed := taken.Close(); failed != nil {
		o.Logger.Warn("cannot remove the snapshot; the next backup removes it", "folder", taken.Folder, "err", failed)
	}
	return b, err
}

// forkCheckWithin limits the wait for a leader that ships to another location, or has much to ship.
const forkCheckWithin = 30 * time.Second

// awaitForkCheck lets the leaders compare their logs with the shipped one. A backup is usually due as soon as a
// cluster starts from rolled-back disks, and would become the latest before they have.
func awaitForkCheck(ctx context.Context, s object.Store, from *backup.Source) error {
	var shipping []shard.ID
	for i := range from.Cluster.Shards {
		if x := &from.Cluster.Shards[i]; x.Index != 0 {
			shipping = append(shipping, x.From)
		}
	}
	return shardlog.Log{Store: s, Incarnation: from.Snapshot.Incarnation}.AwaitChecked(ctx, shipping, forkCheckWithin)
}

// recordLocation notes where a cluster node is to upload the erasures and revocations after a backup.
func (o *CreateOptions) recordLocation(b *backup.Backup) (err error) {
	if !o.UploadRevocations || !member.IsNode(o.Data) || (len(b.Shards) > 0 && Shipping(b) == len(b.Shards)) {
		return member.SetBackupLocation(o.Data, member.BackupLocation{})
	}
	at := o.Location
	if !strings.Contains(at, "://") {
		at, err = filepath.Abs(at)
		if err != nil {
			return err
		}
	}
	since := b.Time
	if b.Newest.Before(since) { // also if this machine's clock is ahead
		since = b.Newest
	}
	const slack = time.Hour // for other clocks, and for entries that were in flight
	return member.SetBackupLocation(o.Data, member.BackupLocation{URL: at, Since: since.Add(-slack)})
}

// Shipping counts the shards whose leaders ship their log to the location of a backup.
func Shipping(b *backup.Backup) (n int) {
	for _, s := range b.Shards {
		if s.Index != 0 {
			n++
		}
	}
	return n
}

// CheckMounted refuses a location that is empty although a data directory has been backed up.
func CheckMounted(ctx context.Context, s object.Store, location, data string) error {
	last := backup.ReadNotes(vfs.Default, data).Newest
	if last.IsZero() {
		return nil
	}
	empty, err := backup.IsEmpty(ctx, s)
	if err == nil && empty {
		err = fmt.Errorf(`%s is empty, but %s was backed up at %s; %w, `+
			`or run "parley backup create --new" to start using it`, location, data, last.Format(time.RFC3339), errUnmounted)
	}
	return err
}

// CheckRival turns the result of backup.Rival into an error.
func CheckRival(data string, b *backup.Backup, err error) error {
	if err == nil && b != nil {
		err = fmt.Errorf(`the latest backup in this location (%s) belongs to another store than %s, and a restore uses the latest. `+
			`To replace this directory with that backup, restore it first. If this directory is an old copy, stop its backups. `+
			`If it is the live store, stop the other store's backups and run "parley backup create --new" once`, b.ID, data)
	}
	return err
}
