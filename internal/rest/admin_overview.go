package rest

import (
	"cmp"
	"context"
	"crypto/subtle"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/routing/overview"
	"github.com/parleychat/parley/internal/shard"
)

func (a *API) registerOverview() {
	const whose = "It covers all tenants, so the key must belong to the default tenant."
	cluster := anyShard.get("/admin/cluster", "inspect-cluster", "Get the nodes and shards of the cluster")
	cluster.Description = whose
	forOperators(a, cluster, auth.ScopeRead, a.inspectCluster)
	stats := anyShard.get("/admin/stats", "get-stats", "Get the number of connections, and counters of requests and writes")
	stats.Description = whose
	forOperators(a, stats, auth.ScopeRead, a.serverStats)
}

func (a *API) checkOverview(tenant parley.TenantID) error {
	switch {
	case tenant != parley.DefaultTenant:
		return fmt.Errorf("%w: the state of the server needs an API key of the default tenant", parley.NotAllowed)
	case a.opts.Overview == nil:
		return fmt.Errorf("%w: this server does not report its state", parley.Unsupported)
	}
	return nil
}

func (a *API) inspectCluster(ctx context.Context, tenant parley.TenantID, _ *struct{}) (*content[overview.ClusterStatus], error) {
	if err := a.checkOverview(tenant); err != nil {
		return nil, err
	}
	return answer(a.opts.Overview.Cluster(ctx))
}

type serverStats struct {
	At          time.Time    `json:"at"`
	Connections int          `json:"connections" doc:"Open WebSocket connections."`
	Shards      []shardStats `json:"shards" nullable:"false" doc:"A standalone server has one."`
	Incomplete  bool         `json:"incomplete,omitempty" doc:"Some shards did not answer and are missing."`
}

type shardStats struct {
	ID         int       `json:"id"`
	Since      time.Time `json:"since" doc:"Changes with a restart or a new leader. Counters are comparable only while it stays the same."`
	Writes     uint64    `json:"writes" doc:"Commands applied: messages, read marks and all other changes."`
	Requests   uint64    `json:"requests" doc:"WebSocket and REST requests."`
	Overloaded uint64    `json:"overloaded" doc:"Requests that were refused at a limit."`
}

// shardTraffic is one shard's part of serverStats.
type shardTraffic struct {
	Stats    shardStats
	Sessions map[string]int
}

func (a *API) trafficHere(context.Context, bool) (shardTraffic, error) {
	if err := a.checkOverview(parley.DefaultTenant); err != nil {
		return shardTraffic{}, err
	}
	t, own := a.opts.Overview.Traffic(), a.Stats()
	stats := shardStats{0, a.opened, a.service.Engine().Stats().Applied, t.Requests + own.Requests, t.Overloaded + own.Overloaded}
	return shardTraffic{stats, t.Sessions}, nil
}

// statsTimeout is short, because a chart is better off without one shard than late.
const statsTimeout = 2 * time.Second

func (a *API) serverStats(ctx context.Context, tenant parley.TenantID, _ *struct{}) (*content[serverStats], error) {
	if err := a.checkOverview(tenant); err != nil {
		return nil, err
	}
	out, sessions := serverStats{At: time.Now().UTC(), Shards: []shardStats{}}, make(map[string]int)
	add := func(r shard.Range, t shardTraffic) {
		t.Stats.ID = int(r.From)
		out.Shards = append(out.Shards, t.Stats)
		for gateway, n := range t.Sessions {
			sessions[gateway] = max(sessions[gateway], n)
		}
	}
	if a.peers == nil {
		t, err := a.trafficHere(ctx, true)
		if err != nil {
			return nil, err
		}
		add(shard.Range{}, t)
	} else {
		ctx, cancel := context.WithTimeout(ctx, statsTimeout)
		defer cancel()
		out.Incomplete = callTraffic.Each(ctx, a.peers, a.peers.All(), func(shard.Range) bool { return true }, add) != nil
	}
	for _, n := range sessions {
		out.Connections += n
	}
	slices.SortFunc(out.Shards, func(x, y shardStats) int { return cmp.Compare(x.ID, y.ID) })
	return answer(out, nil)
}

// developmentKey returns what Options.DevelopmentKey allows, if that is the text.
func (a *API) developmentKey(text string) (auth.APIKey, bool) {
	if want := a.opts.DevelopmentKey; want == "" || subtle.ConstantTimeCompare([]byte(text), []byte(want)) != 1 {
		return auth.APIKey{}, false
	}
	return auth.APIKey{
		ID:     "development",
		Scopes: []auth.Scope{auth.ScopeUsers, auth.ScopeConversations, auth.ScopeMessages, auth.ScopeRead, auth.ScopeAudit},
	}, true
}
