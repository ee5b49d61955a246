package node

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/gateway"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/routing/route"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

const (
	// electionHold is how long a gateway holds requests when it has no leader. It covers a
	// second round of an election, and ends before a handshake times out.
	electionHold = 4 * time.Second

	// failoverSyncSpread is the minimum period over which clients sync after a failover.
	failoverSyncSpread = 2 * time.Second
)

// uplink is a gateway's backend: the link to a standalone store, or the links to a cluster's shards.
type uplink interface {
	gateway.Backend
	Opened(session wire.SessionID, who parley.Identity, device parley.DeviceID)
	Joined() <-chan struct{}
	Err() error
	Ready() error
	Stats() link.UplinkStats
	Close() error
}

// leaders is the shard.Cluster of a gateway.
type leaders struct {
	*peer.Client
	wrap    func(shard.ID, link.Dial) link.Dial // may be nil
	regions regions
}

// followLeaders returns a client for c.Peers.
func followLeaders(c *GatewayConfig) (leaders, error) {
	credentials, err := peer.Load(c.Credentials)
	if err != nil {
		return leaders{}, fmt.Errorf("node: %w", err)
	}
	for _, address := range c.Peers {
		if err := peer.CheckAddress(address, credentials); err != nil {
			return leaders{}, fmt.Errorf("node: %w", err)
		}
	}
	c.Gateway.SyncSpread = cmp.Or(c.Gateway.SyncSpread, failoverSyncSpread)
	regions, err := openRegions(c.NATS, c.Region, credentials, c.Logger)
	if err != nil {
		return leaders{}, err
	}
	if c.dialer == nil {
		c.dialer = regions.dialer()
	}
	client := c.dialer.NewClient(c.Peers, credentials)
	client.Logger = c.Logger
	return leaders{client, c.wrapDial, regions}, nil
}

// Close closes all connections to the cluster.
func (l leaders) Close() {
	l.Client.Close()
	l.regions.close()
}

// clusterReasons never make a gateway unready, because it still serves some shards.
func (g *Gateway) clusterReasons() (why []reason) {
	if g.cluster == nil {
		return nil
	}
	if lost := g.cluster.Leaderless(); lost > 0 {
		message := fmt.Sprintf("no leader is reachable for %d of %d shards; their users cannot sign in, and their conversations wait",
			lost, max(lost, len(g.cluster.Map())))
		why = append(why, reason{"shards_unreachable", message, false})
	}
	if s, _ := g.registryStats(); s.Evicts {
		why = append(why, reason{"registry_evicts", "Redis may evict the connection registry; set its maxmemory-policy to noeviction", false})
	}
	return append(why, g.unreachable().reasons()...)
}

// DialLeader implements shard.Cluster.
func (l leaders) DialLeader(ctx context.Context, id shard.ID) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, electionHold) // http.Transport dials without a deadline
	defer cancel()
	dial := link.Dial(l.Shard(id).Dial)
	if l.wrap != nil {
		dial = l.wrap(id, dial)
	}
	return dial(ctx)
}

// dialHost connects to the leader of the shard that hostOf has named.
func (l leaders) dialHost(ctx context.Context, _, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	id, err := strconv.ParseUint(host, 10, 16)
	if err != nil {
		return nil, err
	}
	return l.DialLeader(ctx, shard.ID(id))
}

// shardKey is the context key of the shard that awaitLeader has chosen.
type shardKey struct{}

// hostOf returns the host to which a request is proxied.
func hostOf(r *http.Request) string {
	if id, ok := r.Context().Value(shardKey{}).(shard.ID); ok {
		return shard.Host(id)
	}
	return "store"
}

// awaitLeader chooses a leader for each HTTP request. If there is none, it holds the request
// through an election without reading its body.
func awaitLeader(shards *route.Router, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, err := shards.AnyShard(r.Context())
		if err != nil {
			answerUnavailable(w, r, "the cluster has no reachable leader; the request was not executed")
			return
		}
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), shardKey{}, id)))
	})
}
