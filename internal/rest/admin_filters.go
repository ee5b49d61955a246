package rest

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/activity"
	"github.com/parleychat/parley/internal/routing/merge"
	"github.com/parleychat/parley/internal/shard"
)

type listAllInput struct {
	Paging
	ExternalID string   `query:"external_id" maxLength:"128" doc:"Return only the conversation with this external ID, if there is one. It excludes other filters."`
	Members    []string `query:"member,explode" maxItems:"8" doc:"Only conversations that have all of these users as members. Followers of a channel are not members."`
	Kind       string   `query:"kind" enum:"direct,group,channel" doc:"Only conversations of this kind."`
	Metadata   []string `query:"metadata,explode" maxItems:"8" doc:"Only conversations whose metadata has all of these values, each written as key:value. Dots join the keys of nested objects, and any element of an array matches." example:"[\"status:open\"]"`
	NotFrom    []string `query:"last_message_not_from,explode" maxItems:"200" doc:"Omit conversations whose last message, apart from system messages, is from one of these users."`
	Order      string   `query:"order" enum:"activity" doc:"List the most recently active conversations first. A filter implies this."`
}

func (in *listAllInput) check() error {
	for _, v := range in.Metadata {
		if !strings.Contains(v, ":") || len(v) > parley.MetadataMax {
			return fmt.Errorf("%w: invalid metadata filter %.64q; expected key:value of at most %d bytes, such as status:open",
				parley.BadRequest, v, parley.MetadataMax)
		}
	}
	if in.ExternalID != "" && in.byActivity() {
		return fmt.Errorf("%w: external_id selects one conversation, and cannot be combined with other filters or order", parley.BadRequest)
	}
	return nil
}

func (in *listAllInput) byActivity() bool {
	return in.Order != "" || in.Kind != "" || len(in.Members)+len(in.Metadata)+len(in.NotFrom) > 0
}

// A cursor is a place as package merge writes it: the time (8 bytes, little-endian) and the ID.
const placeSize = 8 + 16

// filtered is one shard's part of a listing by activity.
type filtered struct {
	Found    []placed
	Next     activity.Place
	Building bool // the index is not ready; ask again
}

// placed is a conversation at its place in the listing, from which a new message may have moved it since.
type placed struct {
	activity.Place
	Shown Inspected
}

func (a *API) filterHere(ctx context.Context, q activity.Query) (filtered, error) {
	page, err := a.activity.Find(ctx, &q)
	if errors.Is(err, activity.ErrBuilding) {
		return filtered{Building: true}, nil
	} else if err != nil {
		return filtered{}, err
	}
	out := filtered{Found: make([]placed, 0, len(page.Found)), Next: page.Next}
	for _, p := range page.Found {
		shown, err := a.inspectHere(ctx, inspection{q.Tenant, []parley.ConversationID{p.Conversation}, true})
		if err != nil && !errors.Is(err, parley.NotMember) { // it may have been deleted just now
			return filtered{}, err
		} else if err == nil {
			out.Found = append(out.Found, placed{p, shown[0]})
		}
	}
	return out, nil
}

// filterShard asks one shard for a page, and waits for its index while the request has time.
func (a *API) filterShard(ctx context.Context, r shard.Range, q activity.Query) (page merge.ListPage[placed], err error) {
	var out filtered
	for out.Building = true; out.Building && err == nil; {
		if end, limited := ctx.Deadline(); limited && time.Until(end) < shardTimeout {
			return page, activity.ErrBuilding
		}
		if a.peers == nil {
			out, err = a.filterHere(ctx, q)
		} else {
			out, err = callFilter.exactly(ctx, a, r, q)
		}
	}
	page.States = out.Found
	if out.Next != (activity.Place{}) {
		page.Cursor = append(binary.LittleEndian.AppendUint64(nil, uint64(out.Next.Active)), out.Next.Conversation[:]...)
	}
	return page, err
}

func (a *API) listByActivity(ctx context.Context, tenant parley.TenantID, in *listAllInput) (*content[ConversationList], error) {
	q := activity.Query{Tenant: tenant, Kind: conversationKinds[in.Kind], Metadata: in.Metadata, Limit: in.Limit}
	cursor, err := cursorOf(in.Cursor)
	if err != nil || (len(cursor) != 0 && len(cursor) != placeSize) {
		return nil, fmt.Errorf("%w: invalid cursor; use one returned for the same filters", parley.BadRequest)
	} else if len(cursor) > 0 {
		q.After = activity.Place{Active: int64(binary.LittleEndian.Uint64(cursor)), Conversation: parley.ConversationID(cursor[8:])}
	}
	users, err := a.service.Users(tenant, slices.Concat(in.Members, in.NotFrom))
	if err != nil {
		return nil, err
	}
	q.Members, q.NotFrom = users[:len(in.Members)], users[len(in.Members):]

	var page merge.ListPage[placed]
	if a.peers == nil {
		page, err = a.filterShard(ctx, shard.Range{}, q)
	} else {
		page, err = merge.List(ctx, merge.Shards{Map: a.peers.Map}, cursor, merge.Limits{States: q.Limit},
			func(p placed) merge.Summary { return merge.Summary{Conversation: p.Conversation, Active: p.Active} },
			func(ctx context.Context, r shard.Range, _ []byte, _ int) (merge.ListPage[placed], error) {
				return a.filterShard(ctx, r, q)
			})
	}
	list := ConversationList{make([]Inspected, len(page.States)), cursorText(page.Cursor), a.rulesVersion()}
	for i := range page.States {
		list.Conversations[i] = page.States[i].Shown
		if list.Conversations[i].Members == nil { // gob turns an empty list into nil
			list.Conversations[i].Members = []Member{}
		}
	}
	return answer(list, err)
}
