package resize

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/shard"
)

const (
	joinRetry = time.Second
	warnEvery = 30 * time.Second
)

var errUnreached = errors.New("the cluster's leader cannot reach this address")

// Join asks the cluster to add the running node at an address. It returns once the cluster has that
// node or has retired it, or ctx ends. A node that is removed later therefore stays out until it restarts.
func (c Cluster) Join(ctx context.Context, self string, logger *slog.Logger) {
	for warned := time.Now(); ; {
		changed := c.Client.Changed()
		if _, led := c.Client.Shard(shard.Meta).Leader(); !led { // the node's status reports that
			select {
			case <-changed:
				warned = time.Now()
				continue
			case <-ctx.Done():
				return
			}
		}
		err := c.join(ctx, self, logger)
		if err == nil || !timing.Sleep(ctx, joinRetry) {
			return
		}
		if time.Since(warned) > warnEvery {
			warned = time.Now()
			logger.Warn("cannot ask the cluster to add this node; retrying", "address", self, "err", err)
		}
	}
}

func (c Cluster) join(ctx context.Context, self string, logger *slog.Logger) error {
	r, err := c.plan(ctx, nil)
	if err != nil {
		return err
	}
	switch n, listed := r.node(self); {
	case n.Drained:
		logger.Warn(`this node was retired or drained, so it gets no replica; "parley cluster add" brings it back`, "address", self)
		return nil
	case r.holds(self), listed && !c.allVote(r):
		return c.forget(ctx, r, self)
	}
	if err := c.admit(ctx, r, self); err != nil {
		return err
	}
	logger.Info("the cluster has added this node", "address", self)
	return nil
}

// admit makes a node a voter, or gives it a share of the replicas and leaders. It fails with
// errUnreached while the leader cannot reach the node, whose name may not resolve yet.
func (c Cluster) admit(ctx context.Context, r report, address string) error {
	change := placement.Change{Add: address, Pause: r.Paused, DryRun: true}
	preview, err := c.plan(ctx, &change)
	if err != nil {
		return err
	}
	if n, _ := preview.node(address); n.Down && !r.holds(address) {
		return errUnreached
	}
	change.DryRun, change.Rebalance = false, !c.allVote(r)
	if c.allVote(r) {
		invite, cancel := context.WithTimeout(ctx, requestMax)
		defer cancel()
		if err := c.Client.Invite(invite, address); err != nil || !r.retired(address) {
			return err
		}
	}
	_, err = c.plan(ctx, &change)
	return err
}

// forget deletes the records of the retired nodes that are gone, once all other nodes have restarted
// without them in their peers. A node that starts at such an address is a new one.
func (c Cluster) forget(ctx context.Context, r report, self string) error {
	var gone, others []string
	for _, n := range r.Nodes {
		switch {
		case n.Address == self:
		case !n.Drained:
			others = append(others, n.Address)
		case n.Down && !r.holds(n.Address) && !slices.Contains(c.Peers, n.Address):
			gone = append(gone, n.Address)
		}
	}
	if len(gone) == 0 {
		return nil
	}
	for _, a := range c.Client.Ask(ctx, others) {
		gone = slices.DeleteFunc(gone, func(address string) bool { return a.Err != nil || slices.Contains(a.Status.Peers, address) })
	}
	for _, address := range gone {
		if _, err := c.plan(ctx, &placement.Change{Remove: address, Pause: r.Paused}); err != nil {
			return err
		}
	}
	return nil
}
