package member

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/wal"
)

// What a member adds to a data directory.
const (
	lockFile      = "cluster.lock"
	markerFile    = "cluster.json"
	deletingFile  = "cluster.deleting" // shard 0's replica is being deleted
	deletedSuffix = ".deleted"         // of another shard's directory
	shardsDir     = "shards"
	outgoingDir   = "outgoing" // the snapshots that are being sent
)

// Of the engine's files.
const (
	storeLockFile = "LOCK"
	catalogueDir  = "catalogue"
	standaloneLog = "wal"
	installingDir = "installing" // a snapshot is replacing the store
)

// otherReplicaFiles are what a replica may have besides replica.StoreDirs.
var otherReplicaFiles = []string{
	replica.Dir, replica.Incoming, installingDir, "splitting", "splitting.old", outgoingDir, standaloneLog, "INCARNATION", "TORN",
}

var errNoStore = errors.New("the data directory has no store")

// directory holds one replica.
type directory struct {
	path      string
	root      bool      // it is the node's data directory, which has other files too
	storeLock io.Closer // the engine's lock while the store is closed, which keeps standalone servers out
}

// prepare finishes what a crash has interrupted.
func (d *directory) prepare() error {
	if err := durable.MakeDir(vfs.Default, d.path); err != nil {
		return err
	}
	if err := d.holdStore(); err != nil {
		return err
	}
	if _, err := os.Stat(d.join(engine.RestoringFile)); err == nil {
		return engine.ErrRestoring
	}
	return errors.Join(replica.FinishInstall(vfs.Default, d.path), os.RemoveAll(d.join(outgoingDir)))
}

// delete removes the replica. After its first step, the next start finishes it.
func (d *directory) delete() error {
	if !d.root {
		if err := d.releaseStore(); err != nil {
			return err
		}
		if err := os.Rename(d.path, d.path+deletedSuffix); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		return removeDurably(filepath.Dir(d.path), filepath.Base(d.path)+deletedSuffix)
	}
	if err := errors.Join(d.holdStore(), os.WriteFile(d.join(deletingFile), nil, 0o600)); err != nil {
		return err
	}
	if err := removeDurably(d.path, slices.Concat(replica.StoreDirs, otherReplicaFiles)...); err != nil {
		return err
	}
	return removeDurably(d.path, deletingFile)
}

// removeDurably syncs a directory before and after it removes some of its entries.
func removeDurably(dir string, names ...string) error {
	if err := durable.SyncDir(vfs.Default, dir); err != nil {
		return err
	}
	for _, name := range names {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return durable.SyncDir(vfs.Default, dir)
}

func (d *directory) join(name string) string { return filepath.Join(d.path, name) }

func (d *directory) lockFile(name string) (io.Closer, error) {
	lock, err := wal.Lock(vfs.Default, d.path, name)
	if errors.Is(err, wal.ErrLocked) {
		return nil, fmt.Errorf("%w: %s", engine.ErrLocked, d.path)
	}
	return lock, err
}

func (d *directory) holdStore() (err error) {
	if d.storeLock == nil {
		d.storeLock, err = d.lockFile(storeLockFile)
	}
	return err
}

func (d *directory) releaseStore() error {
	lock := d.storeLock
	d.storeLock = nil
	if lock == nil {
		return nil
	}
	return lock.Close()
}

// hasFiles reports whether one of some subdirectories has files, or cannot be read.
func (d *directory) hasFiles(dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		files, err := os.ReadDir(d.join(dir))
		return len(files) > 0 || (err != nil && !errors.Is(err, os.ErrNotExist))
	})
}

func (d *directory) hasStore() bool {
	return d.hasFiles(replica.StoreDirs...) || d.hasFiles(standaloneLog)
}

// openStore returns errNoStore if there is none to open or repair. Its error
// satisfies needsSnapshot only for a replica, so a standalone store is never replaced.
func (d *directory) openStore(marker marker, open func() (Store, error)) (Store, error) {
	joined := marker.Cluster != 0 || !d.root
	if !d.hasStore() {
		return nil, errNoStore
	}
	var store Store
	err := engine.CheckCatalogue(vfs.Default, d.path)
	if err == nil {
		err = d.releaseStore()
	}
	if err == nil {
		store, err = open()
	}
	switch standalone := errors.Is(err, engine.ErrNotReplicated); {
	case err == nil:
		return store, nil
	case d.root && marker.Founding && (standalone || engine.IsDamage(err)):
		return nil, errNoStore
	case standalone && joined && !d.hasFiles(standaloneLog), engine.IsDamage(err) && (joined || d.hasFiles(replica.Dir)):
		return nil, fmt.Errorf("%w: %w", replica.ErrDamaged, err)
	}
	return nil, err
}

func needsSnapshot(err error) bool {
	return errors.Is(err, replica.ErrBehind) || errors.Is(err, replica.ErrDamaged)
}

// install replaces the closed store by the complete snapshot in replica.Incoming.
func (d *directory) install() error {
	if err := replica.Install(vfs.Default, d.path); err != nil {
		return fmt.Errorf("install snapshot: %w", err)
	}
	return nil
}
