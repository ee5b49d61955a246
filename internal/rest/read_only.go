package rest

import (
	"context"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley/internal/access/readonly"
	"github.com/parleychat/parley/internal/chat"
)

// forReaders is requests.ForReaders for a user's operation.
func forReaders(ctx huma.Context, subject string) bool {
	switch ctx.Operation().OperationID {
	case "join-room", "mark", "prefer", "follow-thread", "unfollow-thread", "set-push-address", "remove-push-address",
		"block", "unblock", "report":
		return true
	case "list-invitations": // a code lets any account join
		return false
	case "join":
		c, err := chat.InvitedTo(ctx.Param("code"))
		return err == nil && c.IsChannel()
	case "remove-member":
		path := OfConversation{Conversation: ctx.Param("conversation")}
		return ctx.Param("user") == subject && path.check() == nil && path.id().IsChannel()
	}
	return ctx.Operation().Method == http.MethodGet
}

// onlyReads reports whether a request of the admin API changes nothing. The event feed stores the cursors of a named reader.
func onlyReads(ctx huma.Context) bool {
	op := ctx.Operation()
	return op.Method == http.MethodGet && (op.OperationID != "list-events" || ctx.Query("reader") == "")
}

// limitToToken removes from May what the caller's token cannot do. The shards that have filled it in do not see the token.
func limitToToken(ctx context.Context, list ...Conversation) []Conversation {
	if !readonly.In(ctx) {
		return list
	}
	for i := range list {
		if c := &list[i]; c.May != nil {
			follows := c.Kind == "channel" && c.Role != "admin" && c.Role != "owner"
			c.May = new(slices.DeleteFunc(*c.May, func(p string) bool { return p != "read" && (p != "leave" || !follows) }))
		}
	}
	return list
}
