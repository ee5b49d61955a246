package node

import (
	"context"
	"net/http"
	"sync"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/rotation"
)

// answerReady answers /readyz for a cluster's node or gateway.
func (g *Gateway) answerReady(w http.ResponseWriter, r *http.Request, h health) {
	if g.balancer.Leaving() {
		h = because(reason{"stopping", "the server is shutting down", true})
	}
	if h.Status != "unready" {
		g.balancer.Passed(r)
	}
	h.answer(w, http.StatusServiceUnavailable)
}

// evacuateWhenCutOff sends clients elsewhere whenever the gateway has lost its cluster, until stop is called.
// The clients of a standalone store have nowhere else to go.
func (g *Gateway) evacuateWhenCutOff(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	if g.cluster != nil {
		running.Go(func() { g.balancer.Evacuate(ctx, g.reach, g.gateway.SendAway, g.config.Logger) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}

func (g *Gateway) reach() rotation.Reach {
	switch loss := g.cluster.Loss(g.config.leads); {
	case g.stopping.Load():
		return rotation.Connected // the drain sends the clients away
	case loss == peer.Silent:
		return rotation.Silent
	case loss == peer.Closed:
		return rotation.Closed
	case loss == peer.Stopped && g.uplink.Ready() != nil:
		return rotation.Stopped
	}
	return rotation.Connected
}
