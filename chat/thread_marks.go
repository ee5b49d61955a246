package chat

import (
	"context"
	"slices"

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
		clears = m.Row.HasThreads() && a.Thread < a.Read && (m.Mentions() > 0 || hasUnreadReply(m.UnreadThreads(), a.Thread, a.Read))
	})
	if err != nil || !clears {
		return err
	}
	return s.appendTo(ctx, by, a.Conversation, rules.KindMarkThread, rules.AppendMarkThread(nil, a.Conversation, by.User, a.Thread, a.Read))
}

// hasUnreadReply reports whether a thread has an unread reply up to a sequence.
func hasUnreadReply(unread []parley.UnreadThread, root, upTo parley.Seq) bool {
	return slices.ContainsFunc(unread, func(t parley.UnreadThread) bool { return t.Root == root && t.First <= upTo })
}

// UnreadReply reports whether another user's thread-only reply is unread for the recipient, who then follows its thread.
func (to *Recipient) UnreadReply(root, seq parley.Seq) bool {
	return to.threads != nil && hasUnreadReply(*to.threads, root, seq)
}
