package chat

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/revocation"
)

// A restore repeats holds before erasures, so a later hold also stops an erasure that was once complete. The entries'
// times cannot safely reverse that order: they come from the clocks of different shards, and the list has an erasure
// before it looks for holds. They are good enough for a report.

// holdsPatience limits the wait for other shards, which may not have a leader yet.
const holdsPatience = 10 * time.Second

// reportUndoneErasures notes the erasures of this shard's users, from a time on, that wait for a hold which was set after them.
func (r *repetition) reportUndoneErasures(ctx context.Context, entries []revocation.Entry, since time.Time) error {
	holds := slices.DeleteFunc(slices.Clone(entries), func(e revocation.Entry) bool { return e.Kind != revocation.Hold })
	if len(holds) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, holdsPatience)
	defer cancel()
	seen := make(map[parley.UserID]bool)
	return r.s.eachErasure(func(e parley.Erasure) error {
		if e.At.Before(since) || seen[e.User] || r.s.foreign(e.User) || !r.s.isRetired(e.User) {
			return nil
		}
		seen[e.User] = true
		what := fmt.Sprintf("erasure of user %v (tenant %d, %s)", e.User, e.Tenant, e.At.UTC().Format(time.RFC3339))
		x, err := r.s.holdsOf(ctx, parley.Identity{Tenant: e.Tenant, User: e.User})
		if err != nil {
			r.lost = append(r.lost, fmt.Sprintf("%s: it is unfinished, and may wait for a later hold: %v", what, err))
		}
		for _, c := range x.Held {
			if heldOnlyLater(holds, conversationRef{e.Tenant, c}, e.At) {
				r.lost = append(r.lost, fmt.Sprintf("%s: conversation %v was put on hold later, "+
					"so its members can read the user's name and messages again until the release", what, c))
			}
		}
		return nil
	})
}

// heldOnlyLater reports whether some holds, which are in order, put a conversation on hold after a time at which it was not.
func heldOnlyLater(holds []revocation.Entry, c conversationRef, at time.Time) bool {
	on := false
	for _, e := range holds {
		if e.Tenant != c.Tenant || e.Of != c.Conversation {
			continue
		}
		if e.At > at.UnixMicro() && !on {
			return true
		}
		on = e.Value != 0
	}
	return false
}
