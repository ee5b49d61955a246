// Package resize changes the number of a cluster's nodes without an operator: a new node asks to be
// added, and Shrink retires the nodes that are about to be stopped.
//
// A retired node is one that the placement plan lists as drained. That record keeps it out while it
// still runs, also across restarts. It is deleted once the node is gone and no other has it in its
// peers, or when Shrink is asked to keep the node.
package resize

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/shard"
)

// Cluster is a cluster to resize.
type Cluster struct {
	Client *peer.Client
	// Peers are the addresses of the nodes that it should have.
	Peers []string
	// Replicas is the nodes' setting. If it is 0 and there is one shard, every node is a voter.
	Replicas int
	// Size is the number of nodes that are installed, or 0 if it is unknown. Only Shrink uses it.
	Size int
	// Only is a pattern for path.Match. If it is set, Shrink retires no node whose address does not match.
	Only string
}

// requestMax limits one request. It covers an election, and a report that waits for silent nodes.
const requestMax = 10 * time.Second

// plan makes a change, unless it is nil, and returns the state of the plan.
func (c Cluster) plan(ctx context.Context, change *placement.Change) (report, error) {
	ctx, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	r := report{&placement.Report{}}
	request := controlapi.Request{Method: http.MethodGet, Path: placement.Path, Out: r.Report}
	if change != nil {
		request.Method, request.In = http.MethodPost, change
	}
	return r, request.Send(ctx, c.Client.Shard(shard.Meta).Dial)
}

// allVote reports whether the cluster has one shard that all nodes keep.
func (c Cluster) allVote(r report) bool { return c.Replicas == 0 && len(r.Shards) == 1 }

// report adds questions about single nodes to a placement.Report.
type report struct{ *placement.Report }

// node returns the plan's entry for an address, and whether there is one.
func (r report) node(address string) (placement.Node, bool) {
	if i := slices.IndexFunc(r.Nodes, func(n placement.Node) bool { return n.Address == address }); i >= 0 {
		return r.Nodes[i], true
	}
	return placement.Node{Address: address}, false
}

func (r report) retired(address string) bool {
	n, _ := r.node(address)
	return n.Drained
}

// holds reports whether a node is a member of any shard, or is invited to one.
func (r report) holds(address string) bool {
	return slices.ContainsFunc(r.Shards, func(s placement.State) bool {
		return slices.Contains(s.Replicas, address) || slices.Contains(s.Joining, address)
	})
}
