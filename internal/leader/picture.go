package leader

import (
	"context"

	"github.com/parleychat/parley"
)

// ReplaceGroupPicture calls change, which sets a conversation's picture to reference, or deletes the
// conversation if reference is empty. It keeps the uploaded file that reference names, and deletes the previous one.
func (r *Router) ReplaceGroupPicture(
	ctx context.Context, who parley.Identity, c parley.ConversationID, reference string, change func() error,
) error {
	return r.files.ReplaceGroupPicture(ctx, who, c, reference, change)
}
