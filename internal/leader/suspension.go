package leader

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// Suspend suspends a user and closes their sessions, or reinstates them; see chat.Admin.Suspend.
func (r *Router) Suspend(ctx context.Context, who parley.Identity, on bool) error {
	if on {
		return r.SuspendWith(ctx, who, chat.SuspensionTerms{})
	}
	return chat.Admin{Service: r.service, Tenant: who.Tenant}.Suspend(ctx, who.User, false)
}

// SuspendWith suspends a user and closes their sessions. If the terms have an end, the user is reinstated then.
func (r *Router) SuspendWith(ctx context.Context, who parley.Identity, terms chat.SuspensionTerms) error {
	return r.suspensions.Suspend(ctx, who, terms)
}
