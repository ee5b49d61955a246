package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/shard"
)

// engine returns that of shard 0, or nil while the node has none open.
func (r *Replica) engine() (e *engine.Engine) {
	r.replicas.Of(shard.Meta).Use(func(s *chat.Service) { e = s.Engine() })
	return e
}

// found makes the store of a new cluster. This is the only time that the node's flags become
// the cluster's settings.
func (r *Replica) found(addresses []string) error {
	ctx, c := context.Background(), &r.config
	<-r.joined
	if err := r.checkLayout(ctx); err != nil {
		return err
	}
	if err := r.stores.sharing.Require(ctx, r.host.Client(), r.host.Address(), c.Peers); err != nil {
		return err
	}
	s, err := chat.Open(vfs.Default, c.Data, c.Chat)
	if err != nil {
		return err
	}
	values, err := valuestore.Import(ctx, c.Data, c.Media.Store, nil)
	if err != nil {
		return errors.Join(err, s.Close())
	}
	return replica.Found(ctx, vfs.Default, c.Data, s.Engine(), addresses, true, rand.Reader, values)
}

func (r *Replica) openStore(id shard.ID, dir string) (member.Store, error) {
	c := &r.config
	o := c.Chat
	o.Engine.Replicated = true
	if id != shard.Meta {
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
	if err := r.secrets.Adopt(id, service.Engine()); err != nil {
		return nil, errors.Join(err, service.Close())
	}
	media.New(vfs.Default, filepath.Join(dir, datadir.Media), c.Media).DropParts() // of a leader that was killed
	return r.replicas.Add(id, service), nil
}

// useSecrets opens what needs the cluster's secrets. It checks the push providers, so that a mistake
// does not wait for the node to be elected.
func (r *Replica) useSecrets() error {
	d, err := r.config.openDispatcher(nil, func(context.Context, push.Invalid) error { return nil })
	if err := errors.Join(err, d.Close()); err != nil || !r.config.Dev {
		return err
	}
	return r.openKeys()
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
