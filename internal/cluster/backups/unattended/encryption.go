package unattended

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/tiering/object"
)

// adoptKey switches the location to the newest key, once all nodes have it.
func (k *Keeper) adoptKey(ctx context.Context) error {
	s := encrypted.Of(k.Store)
	postponed, err := s.Adopt(ctx, func() error {
		if k.AllHaveKey == nil {
			return nil
		}
		return k.AllHaveKey(ctx, k.latest == nil)
	})
	if err != nil {
		return err
	}
	key, err := s.Current(ctx)
	if err != nil {
		return err
	}
	if postponed == nil && key == "" && k.latest == nil && k.NoneHasKey != nil {
		postponed = k.NoneHasKey(ctx)
	}
	if was := k.keyPending.Swap(postponed != nil); postponed != nil && (!was || postponed.Error() != k.postponed) {
		k.postponed = postponed.Error()
		k.Logger.Warn("backups are not encrypted with the last key of --backup-key-file yet", "cause", postponed)
	}
	if key != k.key {
		k.key = key
		k.Logger.Info("encrypting backups", "key", key)
	}
	return nil
}

// adoptKey is that of a command. It leaves the switch to a process that ships its log to the location, which may lack the key.
func (o *CreateOptions) adoptKey(ctx context.Context, to object.Store, from *backup.Source) error {
	s := encrypted.Of(to)
	postponed, err := s.Adopt(ctx, func() error {
		wrote, err := lastWrite(ctx, s, from.Snapshot.Incarnation)
		if err != nil || wrote.IsZero() || !isShipping(from) {
			return err
		}
		return errors.New(`the log is shipped there without it; restart the server, all nodes or "parley backup log" with this file first`)
	})
	if postponed == nil {
		return err
	}
	postponed = fmt.Errorf("the location does not use the last key of --backup-key-file: %w", postponed)
	key, err := s.Current(ctx)
	if err != nil || key == "" {
		return errors.Join(postponed, err)
	}
	o.Logger.Warn("encrypting with the location's key", "key", key, "cause", postponed)
	return nil
}

// isShipping reports whether a running process ships the log of a store to some location.
func isShipping(from *backup.Source) bool {
	if from.Cluster != nil {
		return slices.ContainsFunc(from.Cluster.Shards, func(s backup.ShardSource) bool { return s.Upload != nil })
	}
	lock, err := vfs.Default.Lock(filepath.Join(from.Data, LogLock))
	return err != nil || lock.Close() != nil
}
