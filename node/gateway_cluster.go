package node

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/parleychat/parley/internal/peer"
	"github.com/parleychat/parley/link"
)

const (
	// electionHold is how long a gateway holds requests when it has no leader. It covers a
	// second round of an election, and ends before a handshake times out.
	electionHold = 4 * time.Second

	// failoverSyncSpread is the minimum period over which clients sync after a failover.
	failoverSyncSpread = 2 * time.Second
)

// followLeader returns a client for c.Peers, and a function that dials their leader.
func followLeader(c *GatewayConfig) (*peer.Client, link.Dial, error) {
	credentials, err := peer.Load(c.Credentials)
	if err != nil {
		return nil, nil, fmt.Errorf("node: %w", err)
	}
	for _, address := range c.Peers {
		if err := peer.CheckAddress(address, credentials); err != nil {
			return nil, nil, fmt.Errorf("node: %w", err)
		}
	}
	c.Gateway.SyncSpread = cmp.Or(c.Gateway.SyncSpread, failoverSyncSpread)
	client := peer.NewClient(c.Peers, credentials)
	client.Logger = c.Logger
	dial := link.Dial(client.Shard(0).Dial)
	if c.wrapDial != nil {
		dial = c.wrapDial(dial)
	}
	return client, func(ctx context.Context) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, electionHold) // http.Transport dials without a deadline
		defer cancel()
		return dial(ctx)
	}, nil
}

// awaitLeader holds HTTP requests through an election, without reading their bodies.
func awaitLeader(uplink *link.Uplink, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if uplink.Await(r.Context()) != nil {
			w.Header().Set("Retry-After", "1")
			http.Error(w, "the cluster has no reachable leader", http.StatusServiceUnavailable)
			return
		}
		next.ServeHTTP(w, r)
	})
}
