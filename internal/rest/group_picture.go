package rest

import (
	"context"

	"github.com/parleychat/parley"
)

// pictureReplacer is implemented by Sessions that keep uploaded group pictures; see leader.Router.
type pictureReplacer interface {
	ReplaceGroupPicture(ctx context.Context, who parley.Identity, c parley.ConversationID, reference string, change func() error) error
}

// replacePicture calls change, which sets a conversation's picture unless reference is nil.
func (a *API) replacePicture(
	ctx context.Context, who parley.Identity, c parley.ConversationID, reference *string, change func() error,
) error {
	if files, ok := a.sessions.(pictureReplacer); ok && reference != nil {
		return files.ReplaceGroupPicture(ctx, who, c, *reference, change)
	}
	return change()
}
