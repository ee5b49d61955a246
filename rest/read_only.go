package rest

import (
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley/chat"
)

// forReaders is requests.ForReaders for a user's operation.
func forReaders(ctx huma.Context, subject string) bool {
	switch ctx.Operation().OperationID {
	case "join-room", "mark", "prefer", "follow-thread", "unfollow-thread", "set-push-address", "remove-push-address",
		"block", "unblock", "report":
		return true
	case "join":
		c, err := chat.InvitedTo(ctx.Param("code"))
		return err == nil && c.IsChannel()
	case "remove-member":
		path := OfConversation{Conversation: ctx.Param("conversation")}
		return ctx.Param("user") == subject && path.check() == nil && path.id().IsChannel()
	}
	return ctx.Operation().Method == http.MethodGet
}
