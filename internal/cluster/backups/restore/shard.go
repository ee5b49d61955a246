package restore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/object"
)

// restoringDir is in a replica's directory while its store is built. BACKUP/N/ below it is the store
// for step N of the target's path. It gets that name only when it is complete, and its cut says how
// far the replay has come, so an interrupted build resumes.
const restoringDir = "restoring"

// shardBuild makes the store of one shard from a backup and the shipped log.
type shardBuild struct {
	from    object.Store
	backup  *backup.Backup
	target  *shardlog.Target
	dir     string
	options engine.Options
	tell    func(done, total int64) // of the download; may be nil
}

// ShippedLog returns the log at a backup location, and the entries at which a backup's shards join it.
func ShippedLog(from object.Store, b *backup.Backup) (l shardlog.Log, bases []shardlog.Base) {
	for _, s := range b.Shards {
		bases = append(bases, shardlog.Base{Range: shard.Range{From: s.From, To: s.To}, Index: s.Index, Term: s.Term, Newest: s.Newest})
	}
	return shardlog.Log{Store: from, Incarnation: b.Incarnation}, bases
}

// Shard puts one shard of a running cluster into a directory, from the latest backup and as
// much of the log as was shipped. The store keeps its incarnation and its members, and has no raft state.
func Shard(
	ctx context.Context, from object.Store, incarnation parley.Incarnation, wanted shard.Range, dir string, o Options,
) (t shardlog.Target, err error) {
	b, err := backup.Read(ctx, from, "")
	if err != nil {
		return t, err
	}
	if b.Incarnation != incarnation {
		return t, fmt.Errorf("the latest backup in this location (%s) belongs to another cluster", b.ID)
	}
	id := wanted.From
	log, bases := ShippedLog(from, b)
	if len(bases) == 0 && id == shard.Meta && b.Member != "" { // a cluster's only store
		bases = []shardlog.Base{{Range: wanted, Newest: b.Newest}}
	}
	targets, err := log.Plan(ctx, slices.DeleteFunc(bases, func(b shardlog.Base) bool { return !b.Has(id) }), time.Time{})
	if err != nil {
		return t, err
	}
	i := slices.IndexFunc(targets, func(t shardlog.Target) bool { return t.From == id })
	if i < 0 {
		return t, fmt.Errorf("neither backup %s nor the log after it has shard %d", b.ID, id)
	}
	build := shardBuild{from: from, backup: b, target: &targets[i], dir: dir, options: o.ShardEngine()}
	if _, err := build.run(ctx); err != nil {
		return t, err
	}
	return targets[i], build.install()
}

func (b *shardBuild) path(name any) string {
	return filepath.Join(b.dir, restoringDir, b.backup.ID, fmt.Sprint(name))
}

func isThere(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func renameDurably(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(durable.SyncDir(vfs.Default, filepath.Dir(to)), durable.SyncDir(vfs.Default, filepath.Dir(from)))
}

// run builds the store, and returns its newest timestamp.
func (b *shardBuild) run(ctx context.Context) (newest time.Time, err error) {
	step := len(b.target.Path) - 1
	for step >= 0 && !isThere(b.path(step)) {
		step--
	}
	if step < 0 {
		err = b.backup.FetchShard(ctx, b.from, b.target.Path[0].Shard, vfs.Default, b.path("fetching"), b.tell)
		step = 0
		if err == nil {
			err = renameDurably(b.path("fetching"), b.path(0))
		}
	}
	for ; err == nil && step < len(b.target.Path); step++ {
		var e *engine.Engine
		e, err = engine.Open(vfs.Default, b.path(step), &chat.Machine{}, b.options)
		if err == nil {
			err = b.replay(ctx, e, step)
			newest = time.UnixMicro(e.Floor())
			err = errors.Join(err, e.Close())
		}
	}
	return newest, err
}

// replay feeds a store the entries of one step. Every step but the last ends with a split, whose upper half it writes.
func (b *shardBuild) replay(ctx context.Context, e *engine.Engine, step int) error {
	t, r := b.target, engine.ReplicaOf(e)
	narrow := func() error {
		if s := r.Splitting(); s != nil && t.To <= s.At {
			return r.FinishSplit()
		}
		return nil
	}
	mismatch := fmt.Errorf("%w: its splits do not lead to the partitions %v", shardlog.ErrDamaged, t.Range)
	log, _ := ShippedLog(b.from, b.backup)
	cut := r.Cut()
	err := log.Replay(ctx, t.Path[step], cut.Index, cut.Term, func(x engine.Entry) error {
		if err := narrow(); err != nil {
			return err
		}
		x.Members = cut.Members
		if r.Splitting() != nil {
			return mismatch
		}
		return r.Feed(x)
	})
	if err == nil {
		err = narrow()
	}
	if err != nil {
		return err
	}
	split := r.Splitting()
	if step+1 < len(t.Path) {
		if split == nil || split.At != t.Path[step+1].Shard {
			return mismatch
		}
		if err := os.RemoveAll(b.path("child")); err != nil {
			return err
		}
		if err := r.WriteChild(b.path("child")); err != nil {
			return err
		}
		return renameDurably(b.path("child"), b.path(step+1))
	}
	if split == nil { // otherwise the backup was made during that split, and its head is closed
		err = r.Finish(nil)
	}
	if err == nil && engine.Owned(e) != t.Range {
		err = mismatch
	}
	return errors.Join(err, e.Checkpoint(ctx))
}

// install moves the finished store into its place. It can be repeated.
func (b *shardBuild) install() error {
	if err := replica.FinishInstall(vfs.Default, b.dir); err != nil {
		return err
	}
	if built := b.path(len(b.target.Path) - 1); isThere(built) {
		if err := replica.InstallFrom(vfs.Default, built, b.dir); err != nil {
			return err
		}
	}
	return os.RemoveAll(filepath.Join(b.dir, restoringDir))
}
