package leader

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/streaming"
)

// Streaming returns the open streamed replies, for package rest.
func (r *Router) Streaming() *streaming.Replies { return r.streaming }

// ShowTyping notifies the watchers of a conversation that a member who has no session is typing, or has stopped.
func (r *Router) ShowTyping(ctx context.Context, who parley.Identity, c parley.ConversationID, active bool) error {
	return r.typing.Show(ctx, who, c, active)
}
