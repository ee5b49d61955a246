package chat

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// mayImportFormer returns nil for a user whose imports apply accepts although they have left the conversation.
func (s *Service) mayImportFormer(ctx context.Context, by parley.Identity, c parley.ConversationID) error {
	former := false
	err := s.lookUser(ctx, by, c, func(x userRows) {
		m, _, found := x.row.Find(by.User)
		former = found && !m.Flag(rules.FlagErased) && x.row.Kind() != parley.Direct
		former = former || (x.follower != nil && x.row.MayImportFormer(by.User, x.follower))
	})
	if err == nil && !former {
		return parley.NotMember
	}
	return err
}
