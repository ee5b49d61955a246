package chat

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/rules"
)

// mayImportFormer returns nil for a user whom rules.ImportedAuthor accepts although they have left the conversation.
func (s *Service) mayImportFormer(ctx context.Context, by parley.Identity, c parley.ConversationID) error {
	former := false
	err := s.lookRow(ctx, by.Tenant, c, func(row rules.Conversation, _ parley.Seq) {
		m, _, found := row.Find(by.User)
		former = found && !m.Flag(rules.FlagErased) && row.Kind() != parley.Direct
	})
	if err == nil && !former {
		return parley.NotMember
	}
	return err
}
