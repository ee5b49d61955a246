package rest

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

func (a *API) registerHolds() {
	const path = "/admin/conversations/{conversation}/hold"
	set := toConversation.put(path, "set-hold", "Put a conversation on hold")
	set.Description = "Until the release, no message in it is deleted or expires, and a request to delete one gets `held`. " +
		"Repeating the request succeeds."
	forOperators(a, set, auth.ScopeHolds, a.hold(true))
	release := toConversation.delete(path, "release-hold", "Release a conversation's hold")
	release.Description = "Messages whose timer or retention has run out then expire, and waiting erasures are completed."
	forOperators(a, release, auth.ScopeHolds, a.hold(false))
}

func (a *API) hold(on bool) func(context.Context, parley.TenantID, *OfConversation) (*nothing, error) {
	return func(ctx context.Context, tenant parley.TenantID, in *OfConversation) (*nothing, error) {
		return done(a.admin(tenant).Hold(ctx, in.id(), on))
	}
}
