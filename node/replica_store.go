package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/auth"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/shard"
	"github.com/parleychat/parley/media"
)

// replicaStore is a node's copy of a shard. The member closes it to install a snapshot, and
// then opens another.
type replicaStore struct {
	*chat.Service
	node *Replica
	id   shard.ID

	term atomic.Pointer[term] // nil on a follower

	mu     sync.RWMutex // held by Close, and shared by use
	closed bool
}

// Close implements member.Store.
func (s *replicaStore) Close() error {
	s.node.replicas.CompareAndDelete(s.id, s)
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	return s.Service.Close()
}

// use calls f unless the store is nil or closed, and reports whether it did. f must not wait.
func (s *replicaStore) use(f func(*chat.Service)) bool {
	if s == nil {
		return false
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if !s.closed {
		f(s.Service)
	}
	return !s.closed
}

// storeOf returns nil while the node has no open store of a shard.
func (r *Replica) storeOf(id shard.ID) *replicaStore {
	s, _ := r.replicas.Load(id)
	store, _ := s.(*replicaStore)
	return store
}

// openStores returns those that are open, in the order of their shards.
func (r *Replica) openStores() (all []*replicaStore) {
	for _, s := range r.replicas.Range {
		all = append(all, s.(*replicaStore))
	}
	slices.SortFunc(all, func(a, b *replicaStore) int { return cmp.Compare(a.id, b.id) })
	return all
}

// engine returns that of shard 0, or nil while the node has none open.
func (r *Replica) engine() (e *engine.Engine) {
	r.storeOf(shard.Meta).use(func(s *chat.Service) { e = s.Engine() })
	return e
}

// found makes the store of a new cluster. This is the only time that the node's flags become
// the cluster's settings.
func (r *Replica) found(addresses []string) error {
	ctx, c := context.Background(), &r.config
	s, err := chat.Open(vfs.Default, c.Data, c.Chat)
	if err != nil {
		return err
	}
	values, err := importShared(ctx, c.Data, c.Media.Store, nil)
	if err != nil {
		return errors.Join(err, s.Close())
	}
	return replica.Found(ctx, vfs.Default, c.Data, s.Engine(), addresses, true, rand.Reader, values)
}

func (r *Replica) openStore(id shard.ID, dir string) (member.Store, error) {
	c := &r.config
	o := c.Chat
	if o.Engine.Replicated = true; id != shard.Meta {
		o.Engine.Logger = c.Logger.With("shard", id)
	}
	o.Engine.Budget = r.budget
	o.Engine.ArchiveLocal = c.archiveShare()
	o.Engine.ArchiveLocalFree = 2 * uint64(media.New(vfs.Default, "", c.Media).Reserve())
	if r.sampler != nil {
		o.Engine.SampleEvery, o.Engine.Sampled = r.sampler.every, r.sampler.sampled
	}
	service, err := chat.Open(vfs.Default, dir, o)
	if err != nil {
		return nil, err
	}
	err = r.adoptSecrets(func() error {
		if id == shard.Meta {
			return adoptShared(service.Engine(), c.Data, c.Dev, c.Logger)
		}
		return writeSecrets(engine.ValuesOf(service.Engine()).Get, c.Data, c.Dev)
	})
	if err != nil {
		return nil, errors.Join(err, service.Close())
	}
	s := &replicaStore{Service: service, node: r, id: id}
	r.replicas.Store(id, s)
	return s, nil
}

// tokenKeys verify and sign tokens. They outlive terms, so that a new leader has them ready.
type tokenKeys struct {
	verifier    *auth.Verifier
	development *auth.Key // nil without Config.Dev
}

func (r *Replica) openKeys() error {
	verifier, development, err := r.config.verifier()
	if err != nil {
		return fmt.Errorf("open the token keys: %w", err)
	}
	r.keys.Store(&tokenKeys{verifier, development})
	return nil
}

// close accepts a nil receiver.
func (k *tokenKeys) close() {
	if k != nil {
		k.verifier.Close()
	}
}
