package rest

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/tenants"
	"github.com/parleychat/parley/internal/routing/merge"
	"github.com/parleychat/parley/internal/shard"
)

// A tenant's users and conversations are listed in the order of their partitions, so a listing
// goes through the shards one by one, and its cursor does not depend on them.

// scan asks a shard for its part of a listing.
type scan struct {
	Tenant parley.TenantID
	After  parley.UserID // of users
	Cursor []byte        // of conversations
	Limit  int
}

type scanned struct {
	Users         []chat.ListedUser
	Conversations []parley.ConversationID
	Cursor        []byte
	Next          parley.PartitionID // the first partition of the next shard; 0 after the last
}

func (a *API) nextShard() parley.PartitionID {
	if a.peers == nil {
		return 0
	}
	return a.peers.Own().To % parley.PartitionID(a.service.Engine().Partitions())
}

func (a *API) usersHere(_ context.Context, q scan) (scanned, error) {
	users, err := a.byTenant.Users(q.Tenant, q.After, q.Limit)
	if errors.Is(err, tenants.ErrOff) {
		return scanned{Users: a.admin(q.Tenant).Users(q.After, q.Limit), Next: a.nextShard()}, nil
	}
	for i := range users {
		users[i].Profile, _ = a.service.Profile(users[i].ID)
	}
	return scanned{Users: users, Next: a.nextShard()}, err
}

func (a *API) conversationsHere(ctx context.Context, q scan) (out scanned, err error) {
	out.Next = a.nextShard()
	out.Conversations, out.Cursor, err = a.byTenant.Conversations(ctx, q.Tenant, q.Cursor, q.Limit)
	if errors.Is(err, tenants.ErrOff) {
		out.Conversations, out.Cursor, err = a.admin(q.Tenant).Conversations(ctx, q.Cursor, q.Limit)
	}
	return out, err
}

// tenantUsers is chat.Admin.Users for all shards.
func (a *API) tenantUsers(ctx context.Context, tenant parley.TenantID, after parley.UserID, limit int) (users []chat.ListedUser, _ error) {
	var p parley.PartitionID
	if !after.IsZero() {
		p = a.directory().Home(after)
	}
	for ; ; after = (parley.UserID{}) {
		page, err := callUsers.at(ctx, a, p, scan{Tenant: tenant, After: after, Limit: limit - len(users)})
		users, p = append(users, page.Users...), page.Next
		if err != nil || p == 0 || len(users) == limit {
			return users, err
		}
	}
}

// tenantConversations is chat.Admin.Conversations for all shards. A cursor is a partition (2 bytes,
// little-endian) and the ID after which it goes on.
func (a *API) tenantConversations(
	ctx context.Context, tenant parley.TenantID, cursor []byte, limit int,
) (ids []parley.ConversationID, next []byte, _ error) {
	for {
		var p parley.PartitionID
		if len(cursor) >= 2 { // its owner refuses an invalid one
			p = parley.PartitionID(int(binary.LittleEndian.Uint16(cursor)) % a.service.Engine().Partitions())
		}
		page, err := callConversations.at(ctx, a, p, scan{Tenant: tenant, Cursor: cursor, Limit: limit - len(ids)})
		ids = append(ids, page.Conversations...)
		if err != nil || len(page.Cursor) > 0 || page.Next == 0 {
			return ids, page.Cursor, err
		}
		cursor = append(binary.LittleEndian.AppendUint16(nil, uint16(page.Next)), make([]byte, len(parley.ConversationID{}))...)
		if len(ids) >= limit {
			return ids, cursor, nil
		}
	}
}

func (a *API) joinedHere(ctx context.Context, who parley.Identity) ([]parley.ConversationID, error) {
	return a.service.Conversations(ctx, who)
}

// joined returns all conversations that a user is or was in, sorted by ID.
func (a *API) joined(ctx context.Context, who parley.Identity) ([]parley.ConversationID, error) {
	if a.peers == nil {
		return a.joinedHere(ctx, who)
	}
	shards, err := a.shardsOf(ctx, who.User)
	if err != nil {
		return nil, err
	}
	lists, err := merge.All(ctx, shards, func(ctx context.Context, r shard.Range) ([]parley.ConversationID, error) {
		return callJoined.exactly(ctx, a, r, who)
	})
	ids := slices.Concat(lists...)
	slices.SortFunc(ids, func(a, b parley.ConversationID) int { return bytes.Compare(a[:], b[:]) })
	return ids, err
}
