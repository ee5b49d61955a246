package chat

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/rules"
)

// FollowThread starts or stops following a thread. Stopping also clears its unread replies, and lasts
// until the user replies or is mentioned there.
func (s *Service) FollowThread(ctx context.Context, by parley.Identity, c parley.ConversationID, root parley.Seq, follow bool) error {
	if err := s.require(rules.Version6, "a thread"); err != nil {
		return err
	}
	sees, err := s.sight(ctx, by, c)
	if err != nil {
		return err
	}
	if err := checkRoot(c, &sees, root); err != nil {
		return err
	}
	t, err := s.rootTarget(ctx, by, c, root)
	if err != nil {
		return err
	}
	return s.appendTo(ctx, by, c, rules.KindFollowThread, rules.AppendFollowThread(nil, &t, follow))
}

// markThread reads a thread up to a sequence. A mark that can clear nothing stays out of the log.
func (s *Service) markThread(ctx context.Context, by parley.Identity, a Acknowledgement) error {
	clears := false
	err := s.lookPlace(ctx, by, a.Conversation, func(m rules.Member, last parley.Seq) {
		a.Read = min(a.Read, last)
		clears = m.Row.HasThreads() && a.Thread < a.Read && (m.Mentions() > 0 || m.Waiting().Has(a.Thread, a.Read))
	})
	if err != nil || !clears {
		return err
	}
	return s.appendTo(ctx, by, a.Conversation, rules.KindMarkThread, rules.AppendMarkThread(nil, a.Conversation, by.User, a.Thread, a.Read))
}
