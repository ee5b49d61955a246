package chat

import (
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// This file has what only the export of a tenant and its load need.

// RaiseTotals raises the number of a poll's voters, and of each option's votes, without naming anyone.
func (a Admin) RaiseTotals(ctx context.Context, c parley.ConversationID, seq parley.Seq, voters uint32, votes []uint32) error {
	s := a.Service
	f, err := s.targetFor(ctx, a.Identity(), c, seq)
	if err != nil {
		return err
	}
	terms, err := f.pollTerms()
	switch {
	case err != nil:
		return err
	case len(votes) != int(terms.Options):
		return fmt.Errorf("%w: totals has %d numbers, and the poll has %d options", parley.BadRequest, len(votes), terms.Options)
	case slices.Max(votes) > voters:
		return fmt.Errorf("%w: an option has %d votes, but there are only %d voters", parley.BadRequest, slices.Max(votes), voters)
	}
	command := rules.Annotate{
		Target: f.target(parley.UserID{}), Type: parley.AnnotationVote, Terms: terms, Value: rules.AppendTotals(nil, voters, votes),
	}
	return s.appendTo(ctx, a.Identity(), c, rules.KindAnnotate, command.AppendTo(nil))
}

// ConcealRead hides a user's read watermark from the peer until it rises.
func (s *Service) ConcealRead(ctx context.Context, by parley.Identity, c parley.ConversationID) error {
	if !c.IsDirect() {
		return fmt.Errorf("%w: a read position can be concealed only in a direct conversation", parley.BadRequest)
	}
	return s.prefer(ctx, by, c, rules.PreferConceal, 1)
}

// Blocks returns the users whom the user has blocked.
func (u *UserInfo) Blocks() []parley.UserID {
	return u.blocked
}
