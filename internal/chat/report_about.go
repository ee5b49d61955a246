package chat

import (
	"context"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// ReportsAbout returns the reports in a range that list a message of a user, in ascending order. It reads the whole range,
// and works only in the shard that owns ReportsPartition.
func (a Admin) ReportsAbout(ctx context.Context, author parley.UserID, among parley.SeqRange) (found []parley.Seq, _ error) {
	for m, err := range a.Service.engine.Read(ctx, a.ReportsPartition(), rules.ReportsOf(a.Tenant), among) {
		if err != nil {
			return nil, err
		}
		d := rules.Decoder{Rest: m.Body}
		d.Conversation()
		if r, ok := d.Report(); ok && slices.ContainsFunc(r.Refs, func(ref rules.CopyRef) bool { return ref.Author == author }) {
			found = append(found, m.Seq)
		}
	}
	return found, nil
}

// ReportedConversation returns the conversation of a report, or the zero ID if there is no such report.
// It works only in the shard that owns ReportsPartition.
func (a Admin) ReportedConversation(ctx context.Context, report parley.Seq) (parley.ConversationID, error) {
	if report == 0 || report > rules.CountMax {
		return parley.ConversationID{}, nil
	}
	list, err := readReports(ctx, a.Service, a.Tenant, report, 1)
	if len(list) == 0 {
		return parley.ConversationID{}, err
	}
	return list[0].Conversation, err
}
