package rest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/leader/tenants"
	"github.com/parleychat/parley/internal/shard"
)

const (
	usageOperation = "get-usage"
	usagePeriod    = 30 * 24 * time.Hour // the default of since, before now
)

var callUsage = newCall("usage", false, (*API).usageHere)

func (a *API) registerUsage() {
	op := anyShard.get("/admin/usage", usageOperation, "Count the users, conversations and messages of each tenant")
	op.Description = "A key for all tenants gets every tenant, unless the request has the header `Parley-Tenant`. " +
		"Each request reads all conversations of the server. See docs/backend/tenants.md."
	forOperators(a, op, auth.ScopeRead, a.usage)
}

type usageInput struct {
	Since time.Time `query:"since" doc:"The start of the period of users_seen. The default is 30 days ago."`
}

type usageReport struct {
	Since   time.Time     `json:"since"`
	Tenants []tenantUsage `json:"tenants" nullable:"false" doc:"The tenants that have a user or a conversation, in ascending order."`

	EraseWithin int64 `json:"erase_within_seconds" doc:"How long deleted data can stay on the server's disk (--erase-within)."`
}

type tenantUsage struct {
	Tenant        parley.TenantID `json:"tenant"`
	Users         uint64          `json:"users"`
	UsersSeen     uint64          `json:"users_seen" doc:"The users who have had a WebSocket connection at or after since."`
	Conversations uint64          `json:"conversations"`
	Messages      uint64          `json:"messages" doc:"Sent to those conversations, also if deleted since. System messages and thread-only replies do not count."`
}

// usageQuery asks a shard for its part of a usageReport.
type usageQuery struct {
	Tenant parley.TenantID
	All    bool
	Since  time.Time
}

type shardUsage struct{ Tenants []countedTenant }

type countedTenant struct {
	Tenant parley.TenantID
	Usage  tenants.Usage
}

func (a *API) seenSince(v *engine.View, u parley.UserID, since time.Time) bool {
	return a.service.SeenSince(v, u, since)
}

func (a *API) usageHere(ctx context.Context, q usageQuery) (out shardUsage, _ error) {
	counts, err := a.counter.Count(ctx, q.Since)
	for tenant, u := range counts {
		if q.All || tenant == q.Tenant {
			out.Tenants = append(out.Tenants, countedTenant{tenant, u})
		}
	}
	return out, err
}

func (a *API) usage(ctx context.Context, tenant parley.TenantID, in *usageInput) (*content[usageReport], error) {
	key, err := a.keyOf(ctx)
	if err != nil {
		return nil, err
	}
	q := usageQuery{tenant, key.everyTenant, in.Since.UTC()}
	if q.Since.IsZero() {
		q.Since = time.Now().Add(-usagePeriod).UTC().Truncate(time.Second)
	} else if year := q.Since.Year(); year < 0 || year > 9999 { // an offset has moved it, and JSON has no such time
		return nil, fmt.Errorf("%w: since must be within the years 0 to 9999 in UTC", parley.BadRequest)
	}
	sums, err := a.sumUsage(ctx, q)
	if err != nil {
		return nil, err
	}
	report := usageReport{q.Since, []tenantUsage{}, int64(a.service.Engine().Stats().EraseWithin / time.Second)}
	for _, t := range slices.Sorted(maps.Keys(sums)) {
		u := sums[t]
		report.Tenants = append(report.Tenants, tenantUsage{t, u.Users, u.Seen, u.Conversations, u.Messages})
	}
	return answer(report, nil)
}

// sumUsage asks all shards.
func (a *API) sumUsage(ctx context.Context, q usageQuery) (map[parley.TenantID]tenants.Usage, error) {
	sums := map[parley.TenantID]tenants.Usage{}
	add := func(_ shard.Range, part shardUsage) {
		for _, t := range part.Tenants {
			sums[t.Tenant] = sums[t.Tenant].Add(t.Usage)
		}
	}
	if a.peers == nil {
		part, err := a.usageHere(ctx, q)
		add(shard.Range{}, part)
		return sums, err
	}
	err := callUsage.Each(ctx, a.peers, a.peers.All(), func(shard.Range) usageQuery { return q }, add)
	if errors.Is(err, parley.Unavailable) {
		err = fmt.Errorf("%w (the usage report needs every shard, with a leader of release 0.7.0 or later)", err)
	}
	return sums, err
}
