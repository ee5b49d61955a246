package rest

import (
	"context"

	"github.com/parleychat/parley"
)

// replacePicture calls change, which sets a conversation's picture unless reference is nil.
func (a *API) replacePicture(
	ctx context.Context, who parley.Identity, c parley.ConversationID, reference *string, change func() error,
) error {
	if reference != nil {
		return a.sessions.ReplaceGroupPicture(ctx, who, c, *reference, change)
	}
	return change()
}
