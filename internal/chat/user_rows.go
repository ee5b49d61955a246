package chat

import (
	"context"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// followerIn decodes a follower row. It returns nil for none.
func followerIn(at *engine.Conversation) *rules.Follower {
	if at == nil {
		return nil
	}
	f, _ := rules.DecodeFollower(at.Row()) // the engine has checked the row
	return &f
}

// userRows is a conversation's row with one user's follower row. It is valid only during the call that gets it.
type userRows struct {
	view     *engine.View
	row      rules.Conversation
	last     parley.Seq
	user     parley.UserID
	follower *rules.Follower // nil unless the user has one, and no role
}

// lookUser calls f if the tenant has the conversation.
func (s *Service) lookUser(ctx context.Context, by parley.Identity, c parley.ConversationID, f func(userRows)) error {
	p := s.engine.Partition(by.Tenant, c)
	var earlier userRows
	err := s.engine.Look(ctx, p, c, func(v *engine.View, at *engine.Conversation) {
		row, ok := rules.RowOf(at, by.Tenant)
		if !ok {
			return
		}
		x := userRows{view: v, row: row, last: at.Last(), user: by.User}
		if c.IsChannel() && row.Member(by.User).None() {
			x.follower = followerIn(v.Conversation(rules.FollowerOf(c, by.User)))
			if x.follower == nil { // it may be on disk
				earlier = userRows{row: slices.Clone(row), last: x.last, user: by.User}
				return
			}
		}
		f(x)
	})
	if err != nil || earlier.row == nil {
		return err
	}
	return s.engine.Look(ctx, p, rules.FollowerOf(c, by.User), func(v *engine.View, own *engine.Conversation) {
		x, ok := earlier, true
		if at := v.Conversation(c); at != nil { // the copy serves only if the row was evicted meanwhile
			x.row, ok = rules.RowOf(at, by.Tenant)
			x.last = at.Last()
		}
		if ok {
			x.view, x.follower = v, followerIn(own)
			f(x)
		}
	})
}

// author returns the place with the user's streams and last message, also if they have left. It is none for a stranger.
func (x userRows) author() rules.Member {
	m, _, placed := x.row.Find(x.user)
	if !placed && x.follower != nil {
		return x.row.Following(x.user, x.follower)
	}
	return m
}

// sender returns the member or follower whose send has a body, or none.
func (x userRows) sender(body []byte) rules.Member {
	m := x.row.Member(x.user)
	if m.None() && x.follower != nil {
		return x.row.SendingFollower(x.follower, body)
	}
	return m
}
