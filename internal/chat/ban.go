package chat

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Ban removes a user from a group or channel, who then cannot join it or be added to it
// until the ban is lifted. It also revokes the user's invitations. It is idempotent.
func (a Admin) Ban(ctx context.Context, c parley.ConversationID, u parley.UserID, on bool) error {
	err := a.setBan(ctx, c, u, on)
	if err != nil || !on {
		return err
	}
	return a.expel(ctx, c, u)
}

// BanUntil is Ban with an end, which replaces that of an earlier ban.
func (a Admin) BanUntil(ctx context.Context, c parley.ConversationID, u parley.UserID, until time.Time) error {
	if err := a.setTimedBan(ctx, c, u, until); err != nil {
		return err
	}
	return a.expel(ctx, c, u)
}

func (a Admin) setTimedBan(ctx context.Context, c parley.ConversationID, u parley.UserID, until time.Time) error {
	return a.Service.appendBan(ctx, a.Identity(), rules.Ban{Conversation: c, User: u, On: true, Until: max(int64(endOf(until)), 1)})
}

func (a Admin) expel(ctx context.Context, c parley.ConversationID, u parley.UserID) error {
	if err := a.Service.Remove(ctx, a.Identity(), c, u); err != nil && !errors.Is(err, parley.NotMember) {
		return err
	}
	return a.revokeInvitations(ctx, c, u)
}

func (a Admin) setBan(ctx context.Context, c parley.ConversationID, u parley.UserID, on bool) error {
	return a.Service.appendBan(ctx, a.Identity(), rules.Ban{Conversation: c, User: u, On: on})
}

func (a Admin) revokeInvitations(ctx context.Context, c parley.ConversationID, by parley.UserID) error {
	var codes []string
	err := a.Service.lookRow(ctx, a.Tenant, c, func(row rules.Conversation, _ parley.Seq) {
		for n := range row.Invites() {
			if i := invitation(c, row.Invite(n)); i.By == by {
				codes = append(codes, i.Code)
			}
		}
	})
	for i := 0; err == nil && i < len(codes); i++ {
		err = a.Service.Uninvite(ctx, a.Identity(), codes[i])
	}
	return err
}

// Bans lists the users who are banned from a conversation.
func (a Admin) Bans(ctx context.Context, c parley.ConversationID) (users []parley.UserID, err error) {
	ends, err := a.BanEnds(ctx, c)
	return slices.SortedFunc(maps.Keys(ends), rules.CompareUsers), err
}

// BanEnds returns when each ban of a conversation ends. A permanent one has the zero time.
func (a Admin) BanEnds(ctx context.Context, c parley.ConversationID) (map[parley.UserID]time.Time, error) {
	if err := a.Service.lookRow(ctx, a.Tenant, c, func(rules.Conversation, parley.Seq) {}); err != nil {
		return nil, err
	}
	e, ends := a.Service.engine, make(map[parley.UserID]time.Time)
	err := e.Look(ctx, e.Partition(a.Tenant, c), rules.BansOf(c), func(_ *engine.View, at *engine.Conversation) {
		for _, u := range rules.BansIn(at, a.Service.now().UnixMicro()) {
			ends[u] = timeOrZero(rules.BanEnd(at, u))
		}
	})
	if err != nil {
		return nil, err
	}
	return ends, DirectoryOf(a.Service).Load(ctx, slices.Collect(maps.Keys(ends))...)
}
