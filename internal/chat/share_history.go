package chat

import (
	"context"
	"errors"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// AddWithHistory is Service.Add, and lets the new members of a group read its earlier messages.
// Only the backend may do that, or an admin who can read all of them. Users who are already
// members stay as they are. It must run on the conversation's shard.
func AddWithHistory(ctx context.Context, s *Service, by parley.Identity, c parley.ConversationID, users ...parley.UserID) error {
	if c.IsChannel() || len(users) > usersMax { // followers read everything anyway, and Add names the limit
		return s.Add(ctx, by, c, users...)
	}
	err := s.addMembers(ctx, by, c, users, rules.AppendShared)
	if errors.Is(err, parley.NotAllowed) && !by.User.IsZero() {
		return fmt.Errorf("%w; share_history needs an admin who can read all earlier messages", err)
	}
	return err
}
