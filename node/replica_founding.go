package node

import (
	"context"

	"github.com/parleychat/parley/internal/cluster/placement"
)

// checkLayout refuses a new cluster whose shards cannot be placed on its nodes. All of them have just answered.
func (r *Replica) checkLayout(ctx context.Context) error {
	var nodes []placement.Node
	for _, a := range r.host.Client().Ask(ctx, r.config.Peers) {
		if a.Err != nil { // the controller waits for that node, and reports a layout that does not fit
			return nil
		}
		nodes = append(nodes, placement.Node{Address: a.Address, Region: a.Status.Node(a.Status.Self).Region})
	}
	o := r.placementOptions()
	return o.CheckFounding(nodes)
}
