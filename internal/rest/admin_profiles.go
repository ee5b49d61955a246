package rest

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

func (a *API) registerAdminProfiles() {
	forOperators(a, anyShard.get("/admin/profiles", "admin-list-profiles", "Get the names and pictures of users"), auth.ScopeRead,
		func(ctx context.Context, tenant parley.TenantID, in *profilesInput) (*content[Profiles], error) {
			return a.profiles(ctx, parley.Identity{Tenant: tenant}, in)
		})
	search := anyShard.get("/admin/search/users", "admin-search-users", "Search users by display name")
	search.Description = "Ignores case and accents, returns the best matches first, and omits service accounts. It needs no `--user-search`."
	forOperators(a, search, auth.ScopeRead, func(ctx context.Context, tenant parley.TenantID, in *searchInput) (*content[Profiles], error) {
		return a.searchUsers(ctx, parley.Identity{Tenant: tenant}, in)
	})
	forOperators(a, anyShard.get("/admin/pictures/{media}", "admin-download-picture", "Download a user's profile picture"), auth.ScopeRead,
		func(ctx context.Context, tenant parley.TenantID, in *OfMedia) (*content[Ticket], error) {
			return a.downloadFrom(ctx, parley.Identity{Tenant: tenant}, parley.ConversationID{}, in.Media)
		})
}
