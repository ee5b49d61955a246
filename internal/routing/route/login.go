package route

import (
	"context"
	"errors"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// awaitEvery is how often a request without any leader looks for one.
const awaitEvery = 5 * time.Millisecond

// AnyShard returns a shard that has a link, and prefers one that this process leads. If there is
// none, it waits through an election and then returns parley.Unavailable.
func (r *Router) AnyShard(ctx context.Context) (shard.ID, error) {
	m, err := r.await(ctx, r.anyMember)
	if err != nil {
		return 0, err
	}
	return m.id, nil
}

// anyMember returns the best member that has a link, or else one that is waited for, or nil.
func (r *Router) anyMember(t *table) (best *member) {
	linked, turn := false, int(r.turn.Add(1)%uint32(len(t.members)))
	for i := range t.members {
		switch m := t.members[(turn+i)%len(t.members)]; {
		case !m.uplink.Linked():
			if best == nil && m.uplink.Reachable() {
				best = m
			}
		case r.options.Local == nil || r.options.Local(m.id):
			return m
		case !linked:
			best, linked = m, true
		}
	}
	return best
}

// await returns the member that pick chooses, once it has a link.
func (r *Router) await(ctx context.Context, pick func(*table) *member) (*member, error) {
	for {
		m := pick(r.table.Load())
		if m == nil || !m.uplink.Reachable() {
			return nil, parley.Unavailable
		} else if m.uplink.Linked() {
			return m, nil
		}
		select {
		case <-time.After(awaitEvery):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// awaitOwner returns the shard of a partition, once it has a link.
func (r *Router) awaitOwner(ctx context.Context, p parley.PartitionID) (*member, error) {
	owner := func(t *table) *member {
		if int(p) >= len(t.owners) {
			return nil
		}
		return t.owners[p]
	}
	t := r.table.Load()
	if m := owner(t); m != nil {
		if ok, counted := m.beginWait(t); !ok {
			return nil, parley.Unavailable
		} else if counted {
			defer m.waiting.Add(-1)
		}
	}
	return r.await(ctx, owner)
}

// redirectsMax limits the redirects of one login. A second one follows only from a split.
const redirectsMax = 3

// Authenticate implements gateway.Backend. Any leader verifies the token, and names the user's
// home if that is another shard.
func (r *Router) Authenticate(
	ctx context.Context, token string, device *wire.Device,
) (who parley.Identity, welcome *wire.Welcome, expires time.Time, err error) {
	if r.standalone != nil {
		return r.standalone.Authenticate(ctx, token, device)
	}
	var redirect link.Redirect
	for redirects := 0; redirects <= redirectsMax; {
		var m *member
		if redirects == 0 {
			m, err = r.await(ctx, r.anyMember)
		} else {
			m, err = r.awaitOwner(ctx, redirect.Home)
		}
		if err != nil {
			return who, nil, expires, err
		}
		who, welcome, expires, err = m.uplink.TryAuthenticate(ctx, token, device)
		if errors.As(err, &redirect) {
			redirects++
		} else if !errors.Is(err, link.ErrNoLink) {
			return who, welcome, expires, err
		}
	}
	return who, nil, expires, parley.Unavailable
}
