package rest

import (
	"context"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/shard"
)

// keyWatch asks shard 0 for the version of the API keys, once for all leaders of a node. Changes are
// pushed, so it only finds those that a leader has missed, and keeps the copies from getting too old.
type keyWatch struct {
	mu     sync.Mutex // guards below
	copies map[*keyCopies]context.Context
	stop   context.CancelFunc // ends run
}

// watchKeys keeps a leader's copy current until ctx ends.
func watchKeys(ctx context.Context, k *keyCopies) {
	n := k.peers.Node()
	w := shard.Shared(n, func() *keyWatch { return &keyWatch{copies: map[*keyCopies]context.Context{}} })
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.copies) == 0 {
		var life context.Context
		life, w.stop = context.WithCancel(n.Context())
		go w.run(life, n.Peers())
	}
	w.copies[k] = ctx
	k.running.Add(1)
	context.AfterFunc(ctx, func() {
		defer k.running.Done()
		w.mu.Lock()
		defer w.mu.Unlock()
		if delete(w.copies, k); len(w.copies) == 0 {
			w.stop()
		}
	})
}

func (w *keyWatch) run(life context.Context, p *shard.Peers) {
	for have, tick := "", time.Tick(refreshEvery); ; {
		select {
		case <-tick:
		case <-life.Done():
			return
		}
		began := time.Now()
		ctx, cancel := context.WithTimeout(life, refreshTimeout)
		list, err := callKeys.Call(ctx, p, shard.Meta, have)
		if cancel(); err == nil {
			have = list.Version
		}
		w.mu.Lock()
		for k, term := range w.copies {
			k.compare(term, list.Version, began)
		}
		w.mu.Unlock()
	}
}
