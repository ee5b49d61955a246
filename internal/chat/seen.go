package chat

import (
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// SeenSince reports whether a user of the view's partition is online, or has been at or after a time.
func (s *Service) SeenSince(v *engine.View, u parley.UserID, since time.Time) bool {
	a := rules.AccountOf(v, u)
	if a == nil {
		return false
	}
	reached := func(at int64) bool { return at != 0 && !rules.TimeOf(at).Before(since) }
	return reached(a.Gone) || slices.ContainsFunc(a.Devices, func(d rules.AccountDevice) bool {
		return d.Epoch == s.epoch || reached(s.seenAt(&d))
	})
}
