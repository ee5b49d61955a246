package chat

import (
	"context"
	"errors"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Apart reports whether one of two users has blocked the other: they hear nothing live of
// each other, anywhere. It reads memory alone, and is true unless both are current; see Directory.
func (s *Service) Apart(a, b parley.UserID) bool {
	return a != b && (s.hasBlocked(a, b) || s.hasBlocked(b, a))
}

func (s *Service) hasBlocked(u, other parley.UserID) (has bool) {
	if s.foreign(u) {
		info := s.shards.peek(u)
		return info.HasBlocked(other)
	}
	s.engine.View(s.place(u), func(v *engine.View) {
		if a := rules.AccountOf(v, u); a != nil && len(a.Blocked) > 0 {
			_, has = slices.BinarySearchFunc(a.Blocked, other, rules.CompareUsers)
		}
	})
	return has
}

// Unblock has a user take messages again of the other one of a direct conversation, whoever that
// is. In others there is nothing to do.
func (s *Service) Unblock(ctx context.Context, by parley.Identity, c parley.ConversationID) error {
	err := s.prefer(ctx, by, c, rules.PreferBlock, 0)
	if errors.Is(err, parley.BadRequest) {
		return nil
	}
	return err
}

// checkBlocks returns parley.Blocked if one of some users has blocked another one.
func (s *Service) checkBlocks(ctx context.Context, some []parley.UserID, other parley.UserID) error {
	blocked := false
	if s.shards == nil {
		blocked = slices.ContainsFunc(some, func(u parley.UserID) bool { return s.hasBlocked(u, other) })
	} else if users, err := s.shards.exact(ctx, some...); err != nil {
		return err
	} else {
		blocked = slices.ContainsFunc(users, func(r *userRecord) bool { return slices.Contains(r.Value.Blocked, other) })
	}
	if blocked {
		return parley.Blocked
	}
	return nil
}

// noteBlock writes into a user's account what the row of the conversation says, too.
func (s *Service) noteBlock(ctx context.Context, by parley.Identity, other parley.UserID, on bool) error {
	b := append(append([]byte{}, by.User[:]...), other[:]...)
	return s.appendAccount(ctx, by, rules.KindBlock, append(b, byte(one(on))))
}
