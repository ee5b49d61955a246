package node

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
)

// unchanged implements link.HubOptions.Unchanged.
func (l *shardLeader) unchanged(ctx context.Context, who parley.Identity, cursor []byte, answer func([]byte, parley.Incarnation)) {
	follows := false // only attached sessions get a channel's posts
	page, err := l.service.SyncLive(ctx, who, cursor, 1, func(channels []parley.ConversationID) {
		follows = follows || (len(channels) > 0 && !mutant.On(mutant.CheckIgnoresChannels))
	})
	if err != nil || follows || len(page.Conversations) > 0 || page.More || page.Authoritative {
		answer(nil, 0)
		return
	}
	// A leader that is confirmed after a read also led during it.
	l.term.Confirm(func(err error) {
		if err != nil {
			page.Cursor = nil
		}
		answer(page.Cursor, page.Incarnation)
	})
}
