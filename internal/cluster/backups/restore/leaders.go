package restore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
)

// restoredCluster is the shard.Cluster of a restore.
type restoredCluster struct {
	shards    shard.Map
	listeners map[shard.ID]*controlapi.Listener // of the shards in this process
	handlers  map[string]http.Handler           // the same, by shard.Host
	dialOther func(context.Context, shard.ID) (net.Conn, error)
	leaders   []*chat.Service
	closers   []func() error
	serving   sync.WaitGroup
}

func newRestoredCluster(b *backup.Backup) *restoredCluster {
	c := &restoredCluster{listeners: make(map[shard.ID]*controlapi.Listener)}
	for _, s := range b.Shards {
		c.shards, c.listeners[s.From] = append(c.shards, shard.Range{From: s.From, To: s.To}), controlapi.NewListener()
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
	return c.listeners[id].Dial()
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
	peers, table := shard.NewPeers(engine.Owned(e), c), restoredTable{valuestore.ReaderOf(e)}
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
type restoredTable struct{ valuestore.Reader }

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
