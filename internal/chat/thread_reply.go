package chat

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

var errNoThreads = fmt.Errorf("%w: a channel has no threads", parley.BadRequest)

// ErrThreadFull explains parley.TooLarge in the outcome of a reply.
var ErrThreadFull = fmt.Errorf("%w: the thread has reached its limit of %d replies", parley.TooLarge, parley.ThreadRepliesMax)

func errNoRoot(root parley.Seq) error {
	return fmt.Errorf("%w: message %d cannot be the root of a thread: it is missing, a system message or a reply", parley.BadRequest, root)
}

// checkReply checks a draft's thread, except for what depends on its root.
func (s *Service) checkReply(d *parley.Draft) error {
	switch {
	case d.Thread == 0 && d.ThreadOnly:
		return fmt.Errorf("%w: thread_only needs a thread", parley.BadRequest)
	case d.Thread == 0:
		return nil
	case d.Conversation.IsChannel():
		return errNoThreads
	case d.Thread > rules.CountMax:
		return errNoRoot(d.Thread)
	}
	return nil
}

// rootTarget returns the facts about a root, also one that is gone or that the user cannot read: apply
// checks access. The author is zero if the message cannot be a root.
func (s *Service) rootTarget(ctx context.Context, by parley.Identity, c parley.ConversationID, root parley.Seq) (rules.Target, error) {
	t := rules.Target{Conversation: c, Actor: by.User, Seq: root}
	for m, err := range s.engine.Read(ctx, s.engine.Partition(by.Tenant, c), c, parley.SeqRange{From: root, To: root}) {
		if err != nil {
			return t, err
		}
		shown, _ := rules.MessageOf(c, &m)
		t.Author, t.At, t.Kind = rules.RootAuthor(&m), m.Time, shown.Kind
	}
	return t, nil
}

// rootAuthor returns what a reply's command says of its root. It reads nothing for a stranger, and
// leaves every refusal to apply, which must still recognise a repeat.
func (s *Service) rootAuthor(ctx context.Context, from parley.Identity, d *parley.Draft) (parley.UserID, error) {
	known := false
	err := s.lookRow(ctx, from.Tenant, d.Conversation, func(row rules.Conversation, _ parley.Seq) { _, _, known = row.Find(from.User) })
	if errors.Is(err, parley.NotMember) || (err == nil && !known && !d.Notice) {
		return parley.UserID{}, nil
	} else if err != nil {
		return parley.UserID{}, err
	}
	t, err := s.rootTarget(ctx, from, d.Conversation, d.Thread)
	return t.Author, err
}

// admitNearReply prepares a send that is a reply or follows one in its batch, and returns the author
// of its root. A reply shares a batch with no other command of its conversation: an earlier send
// could be its root, and a later one could overtake it while the thread's row is loaded.
func (b *Batch) admitNearReply(from parley.Identity, d *parley.Draft) (rootAuthor parley.UserID, _ error) {
	sameConversation := func(it item) bool { return parley.ConversationID(b.bodies[it.from:]) == d.Conversation }
	if slices.Contains(b.replies, d.Conversation) || (d.Thread != 0 && slices.ContainsFunc(b.items, sameConversation)) {
		return rootAuthor, parley.Overloaded
	}
	if d.Thread == 0 {
		return rootAuthor, nil
	}
	b.replies = append(b.replies, d.Conversation)
	return b.service.rootAuthor(b.service.life, from, d)
}
