package rest

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/routing/merge"
	"github.com/parleychat/parley/internal/shard"
)

// A user's list, sync and badge combine the answers of all shards that have their conversations.

// listing asks one shard for a page.
type listing struct {
	Who      parley.Identity
	Cursor   []byte
	Limit    int
	Archived bool
}

func (a *API) listHere(ctx context.Context, q listing) (merge.ListPage[Conversation], error) {
	page, err := a.service.List(ctx, q.Who, q.Cursor, q.Limit, q.Archived)
	return merge.ListPage[Conversation]{Pinned: a.entries(page.Pinned), States: a.entries(page.Entries), Cursor: page.Cursor}, err
}

func (a *API) syncHere(ctx context.Context, q listing) (merge.SyncPage[Conversation], error) {
	page, err := a.service.Sync(ctx, q.Who, q.Cursor, q.Limit)
	return merge.SyncPage[Conversation]{
		States:        a.conversations(page.Conversations),
		Cursor:        page.Cursor,
		More:          page.More,
		Authoritative: page.Authoritative,
	}, err
}

func (a *API) badgeHere(ctx context.Context, who parley.Identity) (Badge, error) {
	b, err := a.service.Badge(ctx, who)
	return Badge{b.Unread, b.Conversations, b.Mentions, b.Threads, b.Total(), b.UnreadBlocked}, err
}

func summary(c Conversation) merge.Summary {
	micros := func(t time.Time) int64 {
		if t.IsZero() {
			return 0
		}
		return t.UnixMicro()
	}
	id, _ := parley.ParseConversationID(c.ID) // a shard has written it
	return merge.Summary{Conversation: id, Version: parley.Version(c.Version), Changed: micros(c.Changed), Active: micros(c.Active)}
}

func (a *API) shardsOf(ctx context.Context, u parley.UserID) (merge.Shards, error) {
	set, err := a.directory().Partitions(ctx, u)
	need := append(shard.Set{}, set...)
	need.Add(a.directory().Home(u))
	return merge.Shards{Map: a.peers.Map, Need: need}, err
}

func (a *API) listPage(ctx context.Context, q listing) (page merge.ListPage[Conversation], err error) {
	if a.peers == nil {
		return a.listHere(ctx, q)
	}
	shards, err := a.shardsOf(ctx, q.Who.User)
	if err != nil {
		return page, err
	}
	return merge.List(ctx, shards, q.Cursor, merge.Limits{States: q.Limit}, summary,
		func(ctx context.Context, r shard.Range, cursor []byte, limit int) (merge.ListPage[Conversation], error) {
			return callList.exactly(ctx, a, r, listing{q.Who, cursor, limit, q.Archived})
		})
}

func (a *API) syncPage(ctx context.Context, q listing) (page merge.SyncPage[Conversation], err error) {
	if a.peers == nil {
		return a.syncHere(ctx, q)
	}
	shards, err := a.shardsOf(ctx, q.Who.User)
	if err != nil {
		return page, err
	}
	return merge.Sync(ctx, shards, q.Cursor, merge.Limits{States: q.Limit}, summary,
		func(ctx context.Context, r shard.Range, cursor []byte, limit int) (merge.SyncPage[Conversation], error) {
			return callSync.exactly(ctx, a, r, listing{Who: q.Who, Cursor: cursor, Limit: limit})
		})
}

func (a *API) totalBadge(ctx context.Context, who parley.Identity) (sum Badge, err error) {
	if a.peers == nil {
		return a.badgeHere(ctx, who)
	}
	shards, err := a.shardsOf(ctx, who.User)
	if err != nil {
		return sum, err
	}
	badges, err := merge.All(ctx, shards, func(ctx context.Context, r shard.Range) (Badge, error) { return callBadge.exactly(ctx, a, r, who) })
	for _, b := range badges {
		sum = Badge{
			sum.Unread + b.Unread, sum.Conversations + b.Conversations, sum.Mentions + b.Mentions, sum.Threads + b.Threads,
			sum.Total + b.Total, sum.UnreadBlocked + b.UnreadBlocked,
		}
	}
	return sum, err
}

func (a *API) incarnation() string {
	return fmt.Sprintf("%016x", uint64(a.service.Engine().Incarnation()))
}
