package chat

import (
	"context"
	"errors"

	"github.com/parleychat/parley"
)

// takePart marks members who chose to be in the conversation, or whom the backend put there.
func (c conversation) takePart(users ...parley.UserID) {
	for _, u := range users {
		c.member(u).setFlag(flagTookPart, true)
	}
}

// tookPart reports whether a member has done more than being added by another user.
func (m member) tookPart() bool {
	if m.flag(flagTookPart) {
		return true
	}
	// Sends under rules version 1 set no flag. Open history hides when a membership began.
	from := m.newest().From
	return m.own() > 0 && (m.row.kind() == parley.Direct || m.lastOwn() >= from && (from > 1 || m.left() == 0))
}

// SharesIn reports whether a conversation lets viewer see u's presence: both are members,
// and u has taken part in it. Otherwise anybody could watch a stranger by creating a
// conversation with them. See also Options.PresenceToMembers.
func SharesIn(ctx context.Context, s *Service, viewer parley.Identity, u parley.UserID, c parley.ConversationID) (shares bool, err error) {
	if p, foreign := s.elsewhere(viewer.Tenant, c); foreign {
		return callSharesIn.Call(ctx, s.peers, p, conversationRequest{viewer, c, []parley.UserID{u}})
	}
	err = s.lookRow(ctx, viewer.Tenant, c, func(row conversation, _ parley.Seq) {
		m := row.member(u)
		shares = !m.none() && !row.member(viewer.User).none() && (s.opts.PresenceToMembers || m.tookPart())
	})
	if errors.Is(err, parley.NotMember) {
		return false, nil
	}
	return shares, err
}
