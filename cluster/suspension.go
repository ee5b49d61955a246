package cluster

import (
	"context"

	"github.com/parleychat/parley"
)

// Suspend suspends a user and closes their sessions, or reinstates them; see chat.Admin.Suspend.
func (r *Router) Suspend(ctx context.Context, who parley.Identity, on bool) error {
	return r.leader.Devices.Suspend(ctx, who, on)
}
