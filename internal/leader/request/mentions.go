package request

import (
	"context"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
)

// lookMember calls f with a user's entry in a conversation's row, if they are a member now.
func lookMember(ctx context.Context, e *engine.Engine, who parley.Identity, c parley.ConversationID, f func(rules.Member)) error {
	return e.Look(ctx, e.Partition(who.Tenant, c), c, func(_ *engine.View, at *engine.Conversation) {
		if row, ok := rules.RowOf(at, who.Tenant); ok {
			if m, _, ok := row.Find(who.User); ok && m.Role() != 0 {
				f(m)
			}
		}
	})
}

// mentionedIn returns the unread messages that mention a user, up to the end of a state.
func mentionedIn(ctx context.Context, e *engine.Engine, who parley.Identity, st *chat.State) (seqs []uint64, err error) {
	err = lookMember(ctx, e, who, st.Conversation, func(m rules.Member) {
		for _, seq := range m.MentionedIn() {
			if seq <= st.Last {
				seqs = append(seqs, uint64(seq))
			}
		}
	})
	slices.Sort(seqs)
	return seqs, err
}
