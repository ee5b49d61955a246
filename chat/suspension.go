package chat

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/rules"
)

// Suspend suspends or reinstates a user. A suspended user's logins and tokens are refused with
// parley.Suspended, and they get no push notifications. The caller closes their sockets afterwards.
// It is idempotent.
func (a Admin) Suspend(ctx context.Context, u parley.UserID, on bool) error {
	if err := a.Service.require(rules.Version5, "suspending a user"); err != nil {
		return err
	}
	return a.Service.appendAccount(ctx, parley.Identity{Tenant: a.Tenant, User: u}, rules.KindSuspend, append(u[:], byte(one(on))))
}

// Suspended reports whether a user of this shard is suspended.
func (a Admin) Suspended(u parley.UserID) bool { return a.Service.checkSuspension(u) != nil }

// checkSuspension returns parley.Suspended for a suspended user of this shard.
func (s *Service) checkSuspension(u parley.UserID) (err error) {
	s.engine.View(s.place(u), func(v *engine.View) {
		if slot := v.Find(rules.UserKey(u)); slot != nil && slot.Row().(*rules.User).Suspended {
			err = parley.Suspended
		}
	})
	return err
}
