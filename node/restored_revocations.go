package node

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/backups/restore"
)

// RestoreShards implements backup.ShardRules. It runs the leaders of all shards in this process,
// without a port.
func (r Restored) RestoreShards(
	ctx context.Context, data string, b *backup.Backup, erased []parley.Erasure, revokedKeys, holds []string,
) error {
	return restore.Shards(ctx, data, b, backup.Decisions{Erased: erased, RevokedKeys: revokedKeys, Revocations: holds}, restore.Options(r))
}

// RevokeAgain implements backup.RevocationRules.
func (r Restored) RevokeAgain(ctx context.Context, data string, done *backup.Restored, names []string) error {
	entries := make([]revocation.Entry, len(names))
	for i, name := range names {
		var ok bool
		entries[i], ok = revocation.Parse(name)
		if !ok {
			return fmt.Errorf("invalid revocation %q", name)
		}
	}
	repeat := func(s *chat.Service, since time.Time) error {
		n, lost, err := chat.RevokeAgain(ctx, s, entries, since)
		done.Revocations, done.NotKept = done.Revocations+n, append(done.NotKept, lost...)
		return err
	}
	if len(done.Shards) == 0 {
		return r.withService(data, func(s *chat.Service) error { return repeat(s, done.Until) })
	}
	return restore.WithLeaders(ctx, data, done.Backup, restore.Options(r), func(leaders []*chat.Service) error {
		for i, s := range leaders {
			if err := repeat(s, done.Shards[i].Newest); err != nil {
				return err
			}
		}
		return nil
	})
}
