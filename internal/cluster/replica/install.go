package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/durable"
)

// Found makes a standalone store the only member of a new cluster, at the first of the given
// addresses, and invites the others. With wait, the cluster serves once a majority of them
// has joined. It closes the engine. The values are as in engine.Replicate.
func Found(
	ctx context.Context, fs vfs.FS, data string, e *engine.Engine, addresses []string, wait bool, random io.Reader,
	values func(set func(string, []byte) error) error,
) error {
	m := Members{Invited: addresses[1:], VotersMin: 1}
	if wait {
		m.VotersMin = len(addresses)/2 + 1
	}
	err := fs.RemoveAll(fs.PathJoin(data, Dir))
	id, idErr := Identify(fs, data, random)
	cluster, clusterErr := newID(random)
	if err := errors.Join(err, idErr, clusterErr); err != nil {
		return errors.Join(err, e.Close())
	}
	m.Cluster, m.Members = cluster, []Member{{ID: id, Address: addresses[0]}}
	return engine.Replicate(ctx, e, m.encode(), values)
}

// A snapshot is gathered in Incoming, with the layout that engine.Engine.Snapshot makes.
// Renaming that to installing commits it, and its directories then replace the store's.
const (
	Incoming   = "incoming"
	installing = "installing"
)

// StoreDirs are the directories that make up a store and its snapshots.
var StoreDirs = []string{"segments", "rest", "pages", "events", "catalogue"}

// OldestSnapshot returns the lowest index of a snapshot that a member with an intact store should install.
// An older one would cost it its log, and with that its vote. The sender of such a snapshot still has the
// entries that the member needs, if it has them at all, so the member opens its own store again instead.
func OldestSnapshot(fs vfs.FS, data string) (index uint64, err error) {
	s, err := readState(fs, data)
	return s.BaseIndex, err
}

// Install replaces the store in a data directory by the snapshot in Incoming, whose files
// must be complete and synced. The engine must be closed. The member's ID, vote and log stay.
func Install(fs vfs.FS, data string) error {
	s, err := readState(fs, data)
	if err != nil {
		return err
	}
	s.Installed = s.Log != 0
	if s.Installed {
		if err := s.write(fs, data); err != nil {
			return err
		}
	}
	incoming := fs.PathJoin(data, Incoming)
	for _, dir := range StoreDirs {
		path := fs.PathJoin(incoming, dir)
		if err := fs.MkdirAll(path, 0o700); err != nil {
			return err
		}
		if err := durable.SyncDir(fs, path); err != nil {
			return err
		}
	}
	if err := durable.SyncDir(fs, incoming); err != nil {
		return err
	}
	if err := fs.Rename(incoming, fs.PathJoin(data, installing)); err != nil {
		return err
	}
	return FinishInstall(fs, data)
}

// FinishInstall completes an Install that was interrupted, if there is one. Call it before
// the engine is opened.
func FinishInstall(fs vfs.FS, data string) error {
	from := fs.PathJoin(data, installing)
	left, err := fs.List(from)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	err = errors.Join(err, durable.SyncDir(fs, data))
	for _, dir := range StoreDirs {
		if err != nil || !slices.Contains(left, dir) {
			continue
		}
		err = moveDir(fs, from, data, dir)
		if err != nil {
			return fmt.Errorf("install snapshot: %w", err)
		}
	}
	if err != nil {
		return err
	}
	return errors.Join(fs.RemoveAll(from), durable.SyncDir(fs, data))
}

func moveDir(fs vfs.FS, from, to, name string) error {
	if err := errors.Join(fs.RemoveAll(fs.PathJoin(to, name)), durable.SyncDir(fs, to)); err != nil {
		return err
	}
	if err := fs.Rename(fs.PathJoin(from, name), fs.PathJoin(to, name)); err != nil {
		return err
	}
	return errors.Join(durable.SyncDir(fs, to), durable.SyncDir(fs, from))
}
