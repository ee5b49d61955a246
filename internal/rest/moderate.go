package rest

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

func (a *API) registerModeration() {
	const messages = "/admin/conversations/{conversation}/messages"
	read := toConversation.get(messages, "inspect-messages", "List the messages of any conversation")
	read.Description = "Returns all messages regardless of who can see them, except those that were deleted for everyone or have expired."
	forOperators(a, read, auth.ScopeRead, a.inspectMessages)
	remove := toConversation.delete(messages+"/{seq}", "delete-any-message", "Delete a message for everyone")
	remove.Description = "Deletes the message regardless of its author or age. Unless it is a notice, members see that a moderator removed it."
	forOperators(a, remove, auth.ScopeMessages, a.deleteAny)
	a.registerVersions()
}

func (a *API) inspectMessages(ctx context.Context, tenant parley.TenantID, in *historyInput) (*content[Messages], error) {
	want, backward, err := in.wanted()
	if err != nil {
		return nil, err
	}
	page, err := a.service.InspectMessages(ctx, tenant, in.id(), want, in.Limit, backward)
	return answer(a.timeline(ctx, a.admin(tenant).Identity(), in, a.messages(&page)), err)
}

func (a *API) deleteAny(ctx context.Context, tenant parley.TenantID, in *OfMessage) (*nothing, error) {
	return done(a.sessions.DeleteAny(ctx, tenant, in.id(), parley.Seq(in.Seq)))
}
