package snapshot

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/logend"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/replica"
)

var errInstalling = errors.New("this node was stopped while it installed a snapshot from its cluster; start it once to complete that")

func offlineOptions(logger *slog.Logger) engine.Options {
	return engine.Options{WithoutArchive: true, ScrubEvery: -1, Logger: logger}
}

// takeOffline opens the only store of a stopped server or node.
func takeOffline(ctx context.Context, data, to string, logger *slog.Logger) (s Info, err error) {
	if err := member.CheckMeta(data); err != nil {
		return s, err
	}
	if replica.Installing(vfs.Default, data) {
		return s, errInstalling
	}
	o := offlineOptions(logger)
	e, err := engine.Open(vfs.Default, data, &chat.Machine{}, o)
	if errors.Is(err, engine.ErrReplicated) {
		if err := vfs.Default.RemoveAll(to); err != nil {
			return s, err
		}
		return onlyShard(snapshotStoppedReplica(ctx, data, to, o))
	}
	if errors.Is(err, engine.ErrLocked) {
		return s, fmt.Errorf("%w, and that process is not answering snapshot requests; it may still be starting", err)
	}
	if err != nil {
		return s, err
	}
	err = vfs.Default.RemoveAll(to) // the server may have ended while it made one
	if err == nil {
		s.Snapshot, err = e.Snapshot(ctx, to)
	}
	return s, errors.Join(err, checkLoss(data, s.Newest), e.Close())
}

// checkLoss refuses a store whose first start after an accepted loss was interrupted. A restore would take the
// entries before that start for repeated.
func checkLoss(data string, newest time.Time) error {
	since, pending, err := logend.ReadLoss(vfs.Default, data)
	if pending && newest.UnixMicro() > since {
		return logend.ErrLossPending
	}
	return err
}

// EachStopped makes a snapshot of each replica of a stopped node, with its raft log, and calls f with
// its directory. The caller must have called Reserve.
func EachStopped(ctx context.Context, data string, logger *slog.Logger, f func(s Info, dir string) error) error {
	scratch := filepath.Join(data, Dir)
	ids, err := member.Stores(data)
	if err := errors.Join(err, os.RemoveAll(scratch)); err != nil {
		return err
	}
	for _, id := range ids {
		dir, to := member.Dir(data, id), filepath.Join(scratch, fmt.Sprint(id))
		if replica.Installing(vfs.Default, dir) {
			return fmt.Errorf("%s: %w", dir, errInstalling)
		}
		s, err := snapshotStoppedReplica(ctx, dir, to, offlineOptions(logger))
		if err != nil {
			return fmt.Errorf("shard %d: %w", id, err)
		}
		if err := f(s, to); err != nil {
			return err
		}
	}
	return nil
}

// snapshotStoppedReplica makes a snapshot with everything that a stopped node has, also in its
// raft log. It applies that log to a copy of the store, so the node can still rejoin its cluster.
func snapshotStoppedReplica(ctx context.Context, data, to string, o engine.Options) (s Info, err error) {
	o.Replicated = true
	work := filepath.Join(to, "replay")
	entries, err := copyReplica(ctx, data, work, o)
	if err != nil {
		return s, err
	}
	e, err := engine.Open(vfs.Default, work, &chat.Machine{}, o)
	if err != nil {
		return s, err
	}
	err = engine.ReplicaOf(e).Finish(entries)
	if err == nil {
		s, err = snapshotReplica(ctx, e, data, to)
	}
	return s, errors.Join(err, e.Close(), vfs.Default.RemoveAll(work))
}

// copyReplica copies a stopped node's store as of its cut, and returns the entries after that.
func copyReplica(ctx context.Context, data, to string, o engine.Options) (entries []engine.Entry, err error) {
	e, err := engine.Open(vfs.Default, data, &chat.Machine{}, o)
	if err != nil {
		return nil, err
	}
	entries, err = replica.Unflushed(vfs.Default, data, engine.ReplicaOf(e).Cut())
	if err != nil {
		err = fmt.Errorf("read the raft log: %w", err)
	} else {
		_, err = e.Snapshot(ctx, to)
	}
	return entries, errors.Join(err, e.Close())
}
