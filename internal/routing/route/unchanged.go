package route

import (
	"context"
	"time"

	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/shard"
)

const (
	// entryWait is how long a sync waits for Redis before it attaches the session instead.
	entryWait = 50 * time.Millisecond
	// checkTimeout is how long shards may take before they get the sync itself.
	checkTimeout = time.Second
)

// unchanged implements merge.Shards.Unchanged. The checks for a node's shards share one write, and
// one confirmation of its leadership. A session that they leave unattached is like one that was
// detached when idle, so the same rules keep it from missing a push.
func (g *merger) unchanged(ctx context.Context, in []shard.Range, cursors [][]byte) {
	r, s := g.router, g.session
	registered := s.entry != nil && (r.awaitEntry(ctx, s) || mutant.On(mutant.CheckIgnoresEntry))
	checks := make([]link.Check, len(in))
	r.routing.RLock()
	for i, t := 0, r.table.Load(); i < len(in); i++ {
		if m := t.exactly(in[i]); m != nil && (registered || m.wants(s)) {
			m.subscribe(s)
			checks[i] = m.uplink.BeginCheck(s.link, cursors[i])
		}
	}
	r.routing.RUnlock()
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	for i, c := range checks {
		cursors[i] = c.Wait(ctx)
	}
}

func (r *Router) awaitEntry(ctx context.Context, s *session) bool {
	ctx, cancel := context.WithTimeout(ctx, entryWait)
	defer cancel()
	return r.options.Registry.Await(ctx, s.entry)
}
