package rest

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"github.com/parleychat/parley/auth"
	"github.com/parleychat/parley/internal/mutant"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shared"
)

var (
	callKeys    = shard.Method[string, keyList]{Name: "rest.keys"}
	callRefresh = shard.Method[bool, bool]{Name: "rest.refresh-keys"}
)

const (
	refreshEvery   = time.Second
	refreshTimeout = 2 * time.Second
	spreadTimeout  = 5 * time.Second
)

// keyList is the API keys of the cluster. Keys is empty if the caller already has that version.
type keyList struct {
	Version string
	Keys    []auth.APIKey
}

// keyCopies keeps a copy of shard 0's API keys in the table of every other shard, where it
// outlasts a change of leader while shard 0 is down.
type keyCopies struct {
	peers   *shard.Peers
	keys    *auth.SharedAPIKeys
	tried   chan struct{} // closed after the first refresh, even a failed one
	running sync.WaitGroup

	mu   sync.Mutex // held while the list is read or copied; guards below
	list keyList    // in shard 0, as last read; elsewhere, the version of the copy
}

func startKeyCopies(ctx context.Context, p *shard.Peers, t shared.Table) *keyCopies {
	k := &keyCopies{peers: p, keys: auth.NewSharedAPIKeys(t), tried: make(chan struct{})}
	if p.Owns(shard.Meta) {
		close(k.tried)
		callKeys.Handle(p, k.answer)
		callRefresh.Handle(p, func(context.Context, bool) (bool, error) { return true, nil })
		return k
	}
	callRefresh.Handle(p, func(ctx context.Context, _ bool) (bool, error) { return true, k.refresh(ctx) })
	k.running.Go(func() {
		_ = k.refresh(ctx) // after a failure the copy stays in use
		close(k.tried)
		for tick := time.Tick(refreshEvery); ; {
			select {
			case <-tick:
				_ = k.refresh(ctx)
			case <-ctx.Done():
				return
			}
		}
	})
	return k
}

func (k *keyCopies) answer(_ context.Context, have string) (keyList, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.list.Version == "" {
		keys, err := k.keys.List()
		if err != nil {
			return keyList{}, err
		}
		k.list = keyList{rand.Text(), keys}
	}
	if have == k.list.Version {
		return keyList{Version: have}, nil
	}
	return k.list, nil
}

func (k *keyCopies) refresh(ctx context.Context) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	list, err := callKeys.Call(ctx, k.peers, shard.Meta, k.list.Version)
	if err != nil || list.Version == k.list.Version {
		return err
	}
	if err = k.keys.Copy(list.Keys); err == nil {
		k.list.Version = list.Version
	}
	return err
}

// KeysChanged must follow each change of a cluster's API keys. It returns when every shard that
// answers has the change. The others have it within a second of reaching shard 0 again.
func (a *API) KeysChanged(ctx context.Context) {
	k := a.copies
	if k == nil {
		return
	}
	k.mu.Lock()
	k.list = keyList{}
	k.mu.Unlock()
	if mutant.On(mutant.ShardKeyChangeNotAwaited) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, spreadTimeout)
	defer cancel()
	if err := callRefresh.Each(ctx, k.peers, k.peers.All(), func(shard.Range) bool { return true }, nil); err != nil {
		a.opts.Logger.Warn("some shards have not confirmed a change of API keys; they fetch it when they are back", "err", err)
	}
}

// checkKey lets a new leader fetch the keys first, because its copy may be of any age.
func (a *API) checkKey(text string) (auth.APIKey, error) {
	if a.copies != nil {
		<-a.copies.tried
	}
	return a.keys.Check(text)
}
