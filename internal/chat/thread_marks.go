package chat

import (
	"context"
	"errors"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// FollowThread starts or stops following a thread. Stopping also clears its unread replies, and lasts
// until the user replies or is mentioned there.
func (s *Service) FollowThread(ctx context.Context, by parley.Identity, c parley.ConversationID, root parley.Seq, follow bool) error {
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

// markHiddenReplies reads each thread up to its last unread reply in a range that the user has deleted for themselves.
// The timeline needs no such mark, because the range cannot pass the read watermark.
func (s *Service) markHiddenReplies(ctx context.Context, by parley.Identity, c parley.ConversationID, r parley.SeqRange) error {
	var threads []parley.UnreadThread
	err := s.lookPlace(ctx, by, c, func(m rules.Member, _ parley.Seq) { threads = m.UnreadThreads() })
	for _, e := range threads {
		if err != nil || e.First > r.To || e.Newest < r.From {
			continue
		}
		mark := Acknowledgement{Conversation: c, Thread: e.Root}
		err = s.engine.Look(ctx, s.engine.Partition(by.Tenant, c), rules.ThreadOf(c, e.Root), func(_ *engine.View, at *engine.Conversation) {
			if at == nil {
				return
			}
			t := rules.Thread(at.Row())
			for i, end := t.Search(max(e.First, r.From)), t.Search(r.To+1); i < end; i++ {
				if reply := t.Reply(i); reply.Only && reply.Author != by.User {
					mark.Read = reply.Seq
				}
			}
		})
		if err == nil {
			err = s.markThread(ctx, by, mark)
		}
	}
	if errors.Is(err, parley.NotMember) { // they have just left, so nothing is unread
		return nil
	}
	return err
}
