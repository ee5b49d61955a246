package node

import (
	"time"

	"github.com/parleychat/parley/rest"
)

// spareRoutes are REST routes that are built ahead of the layers that use them. That takes most
// of the time of a start, during which a shard serves nobody.
type spareRoutes chan *rest.Routes

const (
	spareRoutesMax = 64

	// spareRoutesBurst limits the routes that are built in one second in the background.
	spareRoutesBurst = 4
)

func (s spareRoutes) add() {
	select {
	case s <- rest.NewRoutes():
	default:
	}
}

// take returns nil if there are none.
func (s spareRoutes) take() *rest.Routes {
	select {
	case routes := <-s:
		return routes
	default:
		return nil
	}
}

// prepareRoutes keeps routes ready for an election in each of the node's shards, until it closes.
func (r *Replica) prepareRoutes() {
	tick := time.NewTicker(time.Second) // seldom right after an election
	defer tick.Stop()
	for {
		select {
		case <-r.closing:
			return
		case <-tick.C:
		}
		for range min(min(len(r.openStores()), spareRoutesMax)-len(r.spareRoutes), spareRoutesBurst) {
			if !r.stopping.Load() {
				r.spareRoutes.add()
			}
		}
	}
}
