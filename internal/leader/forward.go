package leader

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media"
)

// ForwardFile copies a file that a user can download from source to target, as if they had uploaded
// it there. The ticket has no URL. It returns parley.Unsupported unless Options.Media is a media.Folder.
func (r *Router) ForwardFile(
	ctx context.Context, who parley.Identity, target, source parley.ConversationID, id parley.MediaID,
) (media.Ticket, error) {
	return r.files.Forward(ctx, who, target, source, id)
}

// SameFile reports whether two uploads have the same content, type, uploader and conversation.
func (r *Router) SameFile(a, b parley.MediaID) bool { return r.files.Same(a, b) }
