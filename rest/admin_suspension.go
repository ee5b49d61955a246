package rest

import (
	"context"
	"errors"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/auth"
)

func (a *API) registerSuspension() {
	const path = "/admin/users/{user}/suspension"
	suspend := toUser.put(path, "suspend-user", "Suspend a user")
	suspend.Description = "Closes the user's connections, rejects their tokens with the code suspended, and stops their push notifications. " +
		"Their devices, conversations and messages remain. A user who has not signed in yet is created."
	forOperators(a, suspend, auth.ScopeUsers, a.suspend(true))
	forOperators(a, toUser.delete(path, "reinstate-user", "Reinstate a suspended user"), auth.ScopeUsers, a.suspend(false))
}

// suspender is implemented by Sessions that can suspend a user; see cluster.Router.
type suspender interface {
	Suspend(ctx context.Context, who parley.Identity, on bool) error
}

func (a *API) suspend(on bool) func(context.Context, parley.TenantID, *OfUser) (*nothing, error) {
	return func(ctx context.Context, tenant parley.TenantID, in *OfUser) (*nothing, error) {
		sessions, ok := a.sessions.(suspender)
		if !ok {
			return nil, fmt.Errorf("%w: this server cannot suspend users", parley.Unsupported)
		}
		who, err := a.known(tenant, in.User)
		if on && errors.Is(err, parley.UnknownUser) {
			who, err = a.enter(ctx, tenant, in.User)
		}
		if errors.Is(err, parley.Revoked) {
			err = fmt.Errorf("%w: the user is being erased", parley.UnknownUser)
		}
		if err != nil {
			return nil, err
		}
		return done(sessions.Suspend(ctx, who, on))
	}
}
