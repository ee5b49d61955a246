package actions

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
)

// Scans limits the requests that may read a whole conversation or all names, so that they leave workers for other requests.
type Scans struct {
	limit  fair.Limit
	places fair.Places[parley.UserID]
}

// NewScans allows a quarter of a pool's workers, and one more for a user who has none.
func NewScans(workers int) *Scans { return &Scans{limit: fair.OneMore(max(workers/4, 1))} }

// Begin takes a place for a user, or for the server itself with a zero ID. If none is free, it waits or
// returns parley.Overloaded. Call End after a success.
func (s *Scans) Begin(ctx context.Context, u parley.UserID, wait bool) error {
	switch {
	case wait:
		if !s.places.Await(ctx, u, s.limit) {
			return ctx.Err()
		}
	case !s.places.Take(u, s.limit):
		return fmt.Errorf("%w: limit of %d concurrent searches reached; retry later", parley.Overloaded, s.limit.Max)
	}
	return nil
}

// End frees a user's place.
func (s *Scans) End(u parley.UserID) { s.places.Release(u) }
