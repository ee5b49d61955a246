package chat

import (
	"context"
	"errors"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// SharesIn reports whether a conversation lets viewer see u's presence: both are members,
// and u has taken part in it. Otherwise anybody could watch a stranger by creating a
// conversation with them. See also Options.PresenceToMembers.
func SharesIn(ctx context.Context, s *Service, viewer parley.Identity, u parley.UserID, c parley.ConversationID) (shares bool, err error) {
	if p, foreign := s.elsewhere(viewer.Tenant, c); foreign {
		return callSharesIn.Call(ctx, s.peers, p, conversationRequest{viewer, c, []parley.UserID{u}})
	}
	err = s.lookRow(ctx, viewer.Tenant, c, func(row rules.Conversation, _ parley.Seq) {
		m := row.Member(u)
		shares = !m.None() && !row.Member(viewer.User).None() && (s.opts.PresenceToMembers || m.TookPart())
	})
	if errors.Is(err, parley.NotMember) {
		return false, nil
	}
	return shares, err
}
