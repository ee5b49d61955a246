package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/auth"
	"github.com/parleychat/parley/backup"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/shard"
	"github.com/parleychat/parley/internal/cluster/values"
	"github.com/parleychat/parley/internal/mutant"
)

// restoredShardsFile marks a data directory that has the restored shards of a cluster, until
// InitCluster has made them a new one.
const restoredShardsFile = "RESTORED-SHARDS"

func hasRestoredShards(data string) bool {
	_, err := os.Stat(filepath.Join(data, restoredShardsFile))
	return err == nil
}

func errRestoredShards(data string) error {
	return fmt.Errorf(`%s is the restored backup of a cluster with several shards; run "parley cluster init" on it, and then "parley serve --peers"`, data)
}

// Faults that TestBackupOfShards catches.
const (
	restoreKeepsPartitionSets mutant.Name = "restore-keeps-partition-sets" // a user's partition set lacks a partition
	restoreSkipsUnknownUsers  mutant.Name = "restore-skips-unknown-users"  // a user whom the home's copy lacks is not erased
)

// Keys of replicated values; see docs/internals/format/values.md.
const (
	partitionSetsPrefix = "partitions/"
	ticketKeyValue      = "media/key"
)

// erasureClockSlack is by how much the clock of a node may differ from that of a backup.
const erasureClockSlack = 24 * time.Hour

// RestoreShards implements backup.ShardRules. It runs the leaders of all shards in this process,
// without a port.
func (r Restored) RestoreShards(ctx context.Context, data string, b *backup.Backup, erased []parley.Erasure, revokedKeys []string) (err error) {
	o := r.shardOptions()
	incarnation, err := engine.BeginIncarnation(vfs.Default, data)
	if err != nil {
		return err
	}
	for _, s := range b.Shards {
		if err := r.reincarnate(member.Dir(data, s.From), shard.Range{From: s.From, To: s.To}, incarnation); err != nil {
			return err
		}
	}
	secrets, err := newSecrets(data)
	if err != nil {
		return err
	}
	c := newRestoredCluster(b)
	defer func() { err = errors.Join(err, c.close()) }()
	if err := c.leadAll(ctx, data, o, secrets, revokedKeys); err != nil {
		return err
	}
	if err := c.eraseAgain(ctx, erased, b.Time.Add(-erasureClockSlack)); err != nil {
		if r.Archive == nil && c.hasArchived() { // the cause does not pass between shards
			return fmt.Errorf("%w: %w", engine.ErrNoArchive, err)
		}
		return err
	}
	return writePrivate(data, restoredShardsFile, nil)
}

// reincarnate makes the restored store of a shard part of a new cluster.
func (r Restored) reincarnate(dir string, own shard.Range, incarnation parley.Incarnation) error {
	e, err := engine.Open(vfs.Default, dir, &chat.Machine{}, r.shardOptions())
	if err != nil {
		return err
	}
	if has := engine.Owned(e); has != own {
		return errors.Join(fmt.Errorf("%w: shard %d has the partitions %v instead of %v", backup.ErrDamaged, own.From, has, own), e.Close())
	}
	// A home's copy may be older than a conversation of its user. A user without a set syncs with all shards.
	dropped := []string{partitionSetsPrefix}
	if mutant.On(restoreKeepsPartitionSets) {
		dropped = nil
	}
	return engine.Reincarnate(e, incarnation, dropped...)
}

func (r Restored) shardOptions() engine.Options {
	o := r.options()
	o.Replicated, o.SealAfter, o.ArchiveKeep = true, math.MaxInt64, math.MaxInt64 // the cluster's periods are not known here
	return o
}

// newSecrets returns replacements for the development key and the key that signs attachment URLs.
func newSecrets(data string) (secrets []values.Value, err error) {
	err = importSecrets(data, func(key string, value []byte) error {
		if key == secretPrefix+auth.DevelopmentKeyFile {
			secrets = append(secrets, values.Value{Key: key, Value: value})
		}
		return nil
	})
	tickets := make([]byte, 32)
	_, _ = rand.Read(tickets) // it never fails
	return append(secrets, values.Value{Key: ticketKeyValue, Value: tickets}), err
}

// restoredCluster is the shard.Cluster of a restore.
type restoredCluster struct {
	shards    shard.Map
	listeners map[shard.ID]*localListener // of the shards in this process
	handlers  map[string]http.Handler     // the same, by shard.Host
	dialOther func(context.Context, shard.ID) (net.Conn, error)
	leaders   []*chat.Service
	closers   []func() error
	serving   sync.WaitGroup
}

func newRestoredCluster(b *backup.Backup) *restoredCluster {
	c := &restoredCluster{listeners: make(map[shard.ID]*localListener)}
	for _, s := range b.Shards {
		c.shards, c.listeners[s.From] = append(c.shards, shard.Range{From: s.From, To: s.To}), newLocalListener()
	}
	return c
}

// leadAll calls lead for each shard in this process.
func (c *restoredCluster) leadAll(ctx context.Context, data string, o engine.Options, secrets []values.Value, revokedKeys []string) error {
	c.handlers = make(map[string]http.Handler)
	for _, own := range c.shards {
		if c.listeners[own.From] == nil {
			continue
		}
		if err := c.lead(ctx, member.Dir(data, own.From), o, secrets, revokedKeys); err != nil {
			return fmt.Errorf("shard %d: %w", own.From, err)
		}
	}
	return nil
}

// Map implements shard.Cluster.
func (c *restoredCluster) Map() shard.Map { return c.shards }

// DialLeader implements shard.Cluster.
func (c *restoredCluster) DialLeader(ctx context.Context, id shard.ID) (net.Conn, error) {
	if c.listeners[id] == nil {
		return c.dialOther(ctx, id)
	}
	return c.listeners[id].dial()
}

// lead starts the leader of a shard, and replaces its secrets and revoked API keys.
func (c *restoredCluster) lead(ctx context.Context, dir string, o engine.Options, secrets []values.Value, revokedKeys []string) error {
	store, err := chat.Open(vfs.Default, dir, chat.Options{Engine: o})
	if err != nil {
		return err
	}
	c.closers = append(c.closers, store.Close)
	e := store.Engine()
	engine.ReplicaOf(e).ShareMemory(len(c.listeners))
	alone, err := replica.LeadAlone(e)
	if err != nil {
		return err
	}
	c.closers = append(c.closers, func() error { return alone.Finish(ctx) })
	peers, table := shard.NewPeers(engine.Owned(e), c), restoredTable{sharedReader{engine.ValuesOf(e)}}
	s, err := chat.Lead(ctx, store, chat.Options{Shard: peers, Shared: table})
	if err != nil {
		return err
	}
	c.handlers[shard.Host(peers.Own().From)] = peers
	server := &http.Server{Handler: peers, ReadHeaderTimeout: headerTimeout}
	c.serving.Go(func() { _ = server.Serve(c.listeners[peers.Own().From]) }) // it ends only when it is closed
	c.leaders, c.closers = append(c.leaders, s), append(c.closers, func() error {
		defer peers.Close()
		return errors.Join(s.Close(), server.Close())
	})
	if outbox := (chat.Outbox{Service: s}); outbox.Enabled() { // starts the epoch of the new incarnation
		if err := outbox.SetEnabled(ctx, true); err != nil {
			return err
		}
	}
	for _, id := range revokedKeys {
		if err := auth.NewSharedAPIKeys(table).Revoke(id); err != nil && !errors.Is(err, parley.BadRequest) { // the key is newer
			return err
		}
	}
	return table.Set(secrets...)
}

// eraseAgain erases the users who are there. It also erases those whose erasure ended after a
// time: their home's copy may lack them while that of another shard has their messages.
func (c *restoredCluster) eraseAgain(ctx context.Context, erased []parley.Erasure, after time.Time) error {
	for _, s := range c.leaders {
		own := slices.DeleteFunc(slices.Clone(erased), func(x parley.Erasure) bool {
			if !chat.DirectoryOf(s).IsHome(x.User) {
				return true
			}
			_, there := s.Subject(x.User)
			return !there && (x.At.Before(after) || mutant.On(restoreSkipsUnknownUsers))
		})
		if err := s.EraseAgain(ctx, own, nil); err != nil {
			return err
		}
	}
	return nil
}

func (c *restoredCluster) hasArchived() bool {
	return slices.ContainsFunc(c.leaders, func(s *chat.Service) bool {
		return slices.ContainsFunc(s.Engine().Tiers(), func(t engine.Tiered) bool { return t.Tier == engine.Cold })
	})
}

func (c *restoredCluster) close() (err error) {
	for _, l := range c.listeners {
		_ = l.Close() // it never fails
	}
	for _, f := range slices.Backward(c.closers) {
		err = errors.Join(err, f())
	}
	c.serving.Wait()
	return err
}

// restoredTable is the values.Table of a leader that nobody can depose.
type restoredTable struct{ sharedReader }

// Set implements values.Table.
func (t restoredTable) Set(changes ...values.Value) error {
	values := make([]engine.Value, len(changes))
	for i, v := range changes {
		values[i] = engine.Value(v)
	}
	return t.Values.Set(context.Background(), values...)
}

// Confirm implements values.Table.
func (restoredTable) Confirm() error { return nil }
