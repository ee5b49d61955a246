package chat

import (
	"context"
	"errors"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// completeLeave adds to a remove command that a block lets its actor leave, which apply cannot know.
func (s *Service) completeLeave(ctx context.Context, tenant parley.TenantID, body []byte) ([]byte, error) {
	d := rules.Decoder{Rest: body}
	c, by, who := d.Conversation(), d.User(), d.User()
	if by != who || !d.Whole() {
		return body, nil
	}
	var keepers []parley.UserID
	err := s.lookRow(ctx, tenant, c, func(row rules.Conversation, _ parley.Seq) { keepers = row.Keepers(who) })
	if errors.Is(err, parley.NotMember) { // apply says so
		return body, nil
	}
	if err != nil || len(keepers) == 0 {
		return body, err
	}
	records, err := s.exactRecords(ctx, []parley.UserID{who})
	if err == nil && slices.ContainsFunc(keepers, blockList(records[0].Value.Blocked).has) {
		body = rules.AppendAfterBlock(body)
	}
	return body, err
}
