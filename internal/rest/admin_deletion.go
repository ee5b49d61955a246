package rest

import (
	"context"

	"github.com/parleychat/parley"
)

func (a *API) registerDeletion() {
	op := toConversation.delete("/admin/conversations/{conversation}", "delete-conversation", "Delete a conversation")
	op.Description = "The conversation is gone for everyone at once. Its messages and attachments are erased in the background, " +
		"and its external ID can be used again. Repeating the request succeeds."
	asBackend(a, op, func(ctx context.Context, backend parley.Identity, in *OfConversation) (*nothing, error) {
		return done(a.replacePicture(ctx, backend, in.id(), new(""), func() error { return a.admin(backend.Tenant).Delete(ctx, in.id()) }))
	})
}
