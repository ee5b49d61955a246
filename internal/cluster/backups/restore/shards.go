package restore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
)

// Faults that TestBackupOfShards catches.
const (
	restoreKeepsPartitionSets mutant.Name = "restore-keeps-partition-sets" // a user's partition set lacks a partition
	restoreSkipsUnknownUsers  mutant.Name = "restore-skips-unknown-users"  // a user whom the home's copy lacks is not erased
)

// ticketKeyValue is the replicated value that signs attachment URLs.
const ticketKeyValue = "media/key"

// erasureClockSlack is by how much the clock of a node may differ from that of a backup.
const erasureClockSlack = 24 * time.Hour

// Shards makes the fetched shards of a backup, which are all in one data directory, those of a new cluster.
// It runs their leaders in this process, without a port, to repeat holds and erasures, and to revoke API keys.
func Shards(ctx context.Context, data string, b *backup.Backup, d backup.Decisions, o Options) (err error) {
	incarnation, err := engine.BeginIncarnation(vfs.Default, data)
	if err != nil {
		return err
	}
	for _, s := range b.Shards {
		if err := o.reincarnate(member.Dir(data, s.From), shard.Range{From: s.From, To: s.To}, incarnation); err != nil {
			return err
		}
	}
	secrets, err := newSecrets(data)
	if err != nil {
		return err
	}
	c := newRestoredCluster(b)
	defer func() { err = errors.Join(err, c.close()) }()
	if err := c.leadAll(ctx, data, o.ShardEngine(), secrets, d.RevokedKeys); err != nil {
		return err
	}
	for i, s := range c.leaders {
		if _, _, err := chat.RevokeAgain(ctx, s, revocation.Holds(revocation.ParseAll(d.Revocations), true), b.Shards[i].Newest); err != nil {
			return err
		}
	}
	if err := c.eraseAgain(ctx, d.Erased, b.Time.Add(-erasureClockSlack)); err != nil {
		if o.Archive == nil && c.hasArchived() { // the cause does not pass between shards
			return fmt.Errorf("%w: %w", engine.ErrNoArchive, err)
		}
		return err
	}
	return datadir.WritePrivate(data, datadir.RestoredShardsFile, nil)
}

// WithLeaders runs the leaders of the shards that Shards has left in a data directory, while f runs.
// They are in the order of b.Shards.
func WithLeaders(ctx context.Context, data string, b *backup.Backup, o Options, f func([]*chat.Service) error) error {
	c := newRestoredCluster(b)
	err := c.leadAll(ctx, data, o.ShardEngine(), nil, nil)
	if err == nil {
		err = f(c.leaders)
	}
	return errors.Join(err, c.close())
}

// reincarnate makes the restored store of a shard part of a new cluster.
func (o Options) reincarnate(dir string, own shard.Range, incarnation parley.Incarnation) error {
	e, err := engine.Open(vfs.Default, dir, &chat.Machine{}, o.ShardEngine())
	if err != nil {
		return err
	}
	if has := engine.Owned(e); has != own {
		return errors.Join(fmt.Errorf("%w: shard %d has the partitions %v instead of %v", backup.ErrDamaged, own.From, has, own), e.Close())
	}
	// A home's copy may be older than a conversation of its user. A user without a set syncs with all shards.
	dropped := []string{valuestore.PartitionSetsPrefix}
	if mutant.On(restoreKeepsPartitionSets) {
		dropped = nil
	}
	return engine.Reincarnate(e, incarnation, dropped...)
}

// newSecrets returns replacements for the development key and the key that signs attachment URLs.
func newSecrets(data string) (secrets []values.Value, err error) {
	err = valuestore.ImportSecrets(data, func(key string, value []byte) error {
		if key == valuestore.SecretPrefix+auth.DevelopmentKeyFile {
			secrets = append(secrets, values.Value{Key: key, Value: value})
		}
		return nil
	})
	tickets := make([]byte, 32)
	_, _ = rand.Read(tickets) // it never fails
	return append(secrets, values.Value{Key: ticketKeyValue, Value: tickets}), err
}
