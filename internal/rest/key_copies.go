package rest

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
	replicated "github.com/parleychat/parley/internal/shard/values"
)

var (
	callKeys    = shard.Method[string, keyList]{Name: "rest.keys"}
	callRefresh = shard.Method[bool, bool]{Name: "rest.refresh-keys"}
)

const (
	refreshEvery   = time.Second
	refreshTimeout = 2 * time.Second
	spreadTimeout  = 5 * time.Second

	// KeyCopyMaxAge is how long a shard that cannot reach shard 0 accepts the API keys that it has.
	KeyCopyMaxAge = 10 * time.Minute

	// staleKey has the time of the last refresh while refreshes fail, so that a new leader does
	// not start to count again. It is written after staleAfter, which an election does not reach.
	staleKey   = "api-keys-stale"
	staleAfter = 30 * time.Second
)

var errKeysStale = fmt.Errorf("%w: API keys cannot be checked, because shard 0 has been unreachable for more than %v",
	parley.Unavailable, KeyCopyMaxAge)

// keyList is the API keys of the cluster. Keys is empty if the caller already has that version.
type keyList struct {
	Version string
	Keys    []auth.APIKey
}

// keyCopies keeps a copy of shard 0's API keys in the table of every other shard, where it
// outlasts a change of leader while shard 0 is down.
type keyCopies struct {
	peers     *shard.Peers
	table     replicated.Table
	keys      *auth.SharedAPIKeys
	tried     chan struct{}             // closed after the first refresh, even a failed one
	refreshed atomic.Pointer[time.Time] // when the copy was last known to be current; nil in shard 0
	running   sync.WaitGroup

	mu    sync.Mutex // held while the list is read or copied; guards below
	list  keyList    // in shard 0, as last read; elsewhere, the version of the copy
	stale bool       // staleKey is set
}

func startKeyCopies(ctx context.Context, p *shard.Peers, t replicated.Table) (*keyCopies, error) {
	k := &keyCopies{peers: p, table: t, keys: auth.NewSharedAPIKeys(t), tried: make(chan struct{})}
	if p.Owns(shard.Meta) {
		close(k.tried)
		callKeys.Handle(p, k.answer)
		callRefresh.Handle(p, func(context.Context, bool) (bool, error) { return true, nil })
		return k, nil
	}
	refreshed := time.Now()
	text, err := t.Get(staleKey)
	k.stale = len(text) > 0
	if k.stale {
		err = refreshed.UnmarshalText(text)
	}
	if err != nil {
		return nil, fmt.Errorf("rest: read %s: %w", staleKey, err)
	}
	k.refreshed.Store(&refreshed)
	callRefresh.Handle(p, func(ctx context.Context, _ bool) (bool, error) { return true, k.refresh(ctx) })
	k.running.Go(func() {
		_ = k.refresh(ctx) // after a failure the copy stays in use
		close(k.tried)
	})
	watchKeys(ctx, k)
	return k, nil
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

// refresh updates the copy, and keeps track of its age.
func (k *keyCopies) refresh(ctx context.Context) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.refreshLocked(ctx)
}

// compare is given the version that shard 0 had at some time after began, or "" if it has not
// answered. It does not wait, and refreshes the copy only if there is something to store.
func (k *keyCopies) compare(ctx context.Context, version string, began time.Time) {
	if !k.mu.TryLock() { // a refresh is running
		return
	}
	switch last := k.refreshed.Load(); {
	case version == "" && (k.stale || began.Sub(*last) <= staleAfter):
	case version != "" && version == k.list.Version && !k.stale:
		if began.After(*last) {
			k.refreshed.Store(&began)
		}
	default:
		k.running.Go(func() {
			defer k.mu.Unlock()
			_ = k.refreshLocked(ctx) // the next comparison tries again
		})
		return
	}
	k.mu.Unlock()
}

func (k *keyCopies) refreshLocked(ctx context.Context) error {
	began := time.Now()
	err := k.fetch(ctx)
	if err == nil {
		k.refreshed.Store(&began)
	}
	last := k.refreshed.Load()
	if stale := err != nil && (k.stale || began.Sub(*last) > staleAfter); stale != k.stale {
		text := []byte{} // a deletion would start a purge
		if stale {
			text = last.UTC().AppendFormat(nil, time.RFC3339)
		}
		if k.table.Set(replicated.Value{Key: staleKey, Value: text}) == nil { // else the next refresh tries again
			k.stale = stale
		}
	}
	return err
}

func (k *keyCopies) fetch(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	list, err := callKeys.Call(ctx, k.peers, shard.Meta, k.list.Version)
	if err != nil || list.Version == k.list.Version {
		return err
	}
	err = k.keys.Copy(list.Keys)
	if err == nil {
		k.list.Version = list.Version
	}
	return err
}

// KeysChanged must follow each change of a cluster's API keys. It returns when every shard that
// answers has the change, and lists the others. They have it within a second of reaching shard 0 again.
func (a *API) KeysChanged(ctx context.Context) (unconfirmed []parley.PartitionID) {
	defer func(ctx context.Context) { _ = a.auditKeys(ctx) }(ctx) // startAudit retries after a failure
	k := a.copies
	if k == nil {
		return nil
	}
	k.mu.Lock()
	k.list = keyList{}
	k.mu.Unlock()
	if mutant.On(mutant.ShardKeyChangeNotAwaited) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, spreadTimeout)
	defer cancel()
	var confirmed shard.Set
	err := callRefresh.Each(ctx, k.peers, k.peers.All(), func(shard.Range) bool { return true }, func(r shard.Range, _ bool) {
		confirmed.Add(r.From)
	})
	if err == nil {
		return nil
	}
	for _, r := range k.peers.Map() {
		if !confirmed.Has(r.From) {
			unconfirmed = append(unconfirmed, r.From)
		}
	}
	a.opts.Logger.Warn("some shards have not confirmed a change of API keys; they fetch it when they are back",
		"shards", unconfirmed, "err", err)
	return unconfirmed
}

// checkKey lets a new leader fetch the keys first, because its copy may be of any age.
func (a *API) checkKey(text string) (auth.APIKey, error) {
	if key, ok := a.developmentKey(text); ok {
		return key, nil
	}
	if k := a.copies; k != nil {
		<-k.tried
		if at := k.refreshed.Load(); at != nil && time.Since(*at) > KeyCopyMaxAge {
			return auth.APIKey{}, errKeysStale
		}
	}
	return a.keys.CheckAny(text)
}
