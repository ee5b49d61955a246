package chat

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// ReportAutomatically files a report without a reporter, about a message that its author has just stored.
// Options.ReportRate applies to each author, separately from the reports that they make themselves.
func (s *Service) ReportAutomatically(
	ctx context.Context, author parley.Identity, c parley.ConversationID, seq parley.Seq, reason string,
) error {
	q := Complaint{Conversation: c, Messages: []parley.Seq{seq}, Reason: reason}
	reported, err := q.reportedMessages(ctx, s, author)
	if err != nil {
		return err
	}
	if err := s.countReport(parley.UserID(rules.CopiesOf(author.User))); err != nil {
		return err
	}
	return s.fileReport(ctx, author, rules.Report{Conversation: c, Messages: q.Messages, Reason: reason}, reported)
}
