package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
)

func clusterAddCommand() *cobra.Command {
	var t clusterTool
	noWait, spare := false, false
	cmd := &cobra.Command{
		Use:   "add ADDRESS",
		Short: "Add a node to a cluster",
		Long: `Invite the node with the cluster address ADDRESS, and wait until it has fetched a
snapshot, caught up and become a voter. Start that node, before or after this command,
with an empty data directory and a --peers that has its own address and those of the
members.

Interrupting the command leaves the invitation in place; "parley cluster remove" withdraws
it. A wiped node that keeps its address needs no invitation.

With --spare, or if the cluster has several shards, the node only becomes a place for
replicas. Self-repair uses it, and "parley cluster rebalance" moves some there at once.`,
		Example: `  parley cluster add 10.0.0.4:7400 --config /etc/parley/parley.yaml`,
		Args:    exactly(1, "the cluster address of the new node"),
	}
	cmd.Flags().BoolVar(&noWait, "no-wait", false, "exit once the node is invited")
	cmd.Flags().BoolVar(&spare, "spare", false, "give the node no replica yet")
	return t.remote(cmd, changeTimeout, func(ctx context.Context, args []string) error {
		address := args[0]
		if err := peer.CheckAddress(address, t.tls); err != nil {
			return usagef("%w", err)
		}
		s, err := t.checkNewcomer(ctx, address)
		if err != nil {
			return err
		}
		if spare || t.shards(ctx, s) != nil {
			r, err := t.plan(ctx, &placement.Change{Add: address})
			if err != nil {
				return err
			}
			return t.print(r, "added %s; run \"parley cluster rebalance\" to give it replicas\n", address)
		}
		if err := t.ask(ctx, func(ctx context.Context) error { return t.client.Invite(ctx, address) }); err != nil {
			return err
		}
		if r, err := t.plan(ctx, nil); err == nil && slices.ContainsFunc(r.Nodes, func(n placement.Node) bool {
			return n.Address == address && n.Drained
		}) {
			if _, err := t.plan(ctx, &placement.Change{Add: address}); err != nil {
				return err
			}
		}
		if noWait {
			return t.print(map[string]any{"address": address, "invited": true}, "invited %s\n", address)
		}
		r, n, err := t.awaitVoter(ctx, address, progress(cmd.ErrOrStderr()))
		if err != nil {
			return err
		}
		return t.print(map[string]any{"address": address, "id": n.ID, "voters": r.Voters},
			"%s is a voter with ID %v; the cluster has %d voters\n", address, n.ID, r.Voters)
	})
}

// checkNewcomer refuses a running node that could never join. One that is not running yet passes.
func (t *clusterTool) checkNewcomer(ctx context.Context, address string) (*peer.Status, error) {
	s, err := t.reach(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	switch a := t.client.Ask(ctx, []string{address})[0]; {
	case slices.ContainsFunc([]error{peer.ErrCertificate, peer.ErrTLSMismatch, peer.ErrIncompatible, peer.ErrOtherCluster},
		func(e error) bool { return errors.Is(a.Err, e) }):
		return nil, a.Err
	case a.Status == nil:
	case a.Status.Cluster != 0 && s.Cluster != 0 && a.Status.Cluster != s.Cluster:
		return nil, fmt.Errorf("%w: %s belongs to cluster %v, not to %v; check the address and its --data",
			peer.ErrOtherCluster, address, a.Status.Cluster, s.Cluster)
	case a.Status.Self != address:
		return nil, fmt.Errorf("the node at %s calls itself %s; add it by that address, or change its --peers", address, a.Status.Self)
	}
	return s, nil
}

// awaitVoter follows a node until it votes.
func (t *clusterTool) awaitVoter(
	ctx context.Context, address string, report func(step, detail string),
) (*clusterReport, *peer.Node, error) {
	for ok := true; ok; ok = timing.Sleep(ctx, 100*time.Millisecond) {
		s, err := t.status(ctx, statusTimeout)
		if ctx.Err() != nil {
			break
		} else if err != nil {
			report("waiting for the cluster", err.Error())
			continue
		}
		switch n := s.Node(address); {
		case s.Leader == s.Self && (n == nil || (n.Role == peer.RoleNone && !slices.Contains(s.Invited, address))):
			return nil, nil, fmt.Errorf("%s was removed while it was being added", address)
		case n == nil:
		case n.Votes() && n.Reachable && n.State == peer.StateRunning:
			return newClusterReport(s), n, nil
		case n.State == "":
			report("waiting for "+address+" to start", n.Detail)
		case n.State == peer.StateSnapshot && n.Snapshot != nil:
			report("fetching a snapshot", snapshotProgress(n.Snapshot))
		case n.State == peer.StateSnapshot:
			report("waiting for a snapshot", n.Detail)
		case n.State == peer.StateRunning:
			report("catching up", fmt.Sprintf("%d entries behind", s.Commit-min(n.Applied, s.Commit)))
		case strings.Contains(n.Detail, "parley cluster add"): // it last asked before it was invited
			report("the node is "+n.State, "")
		default:
			report("the node is "+n.State, n.Detail)
		}
	}
	return nil, nil, fmt.Errorf(`interrupted; %s stays invited, and "parley cluster status" shows its progress`, address)
}

// findMember returns the member or invited node with an address or an ID.
func findMember(s *peer.Status, name string) (*peer.Node, error) {
	var known []string
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.Role == peer.RoleNone && !slices.Contains(s.Invited, n.Address) {
			continue
		}
		known = append(known, n.Address)
		if n.Address == name || (n.ID != 0 && n.ID.String() == name) {
			return n, nil
		}
	}
	return nil, fmt.Errorf("%q is not a member of the cluster, which has %v", name, known)
}

func clusterRemoveCommand() *cobra.Command {
	var t clusterTool
	cmd := &cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a node from a cluster",
		Long: `Remove the member with the cluster address or ID NODE, or withdraw its invitation. A
leader hands over first. The command fails if the remaining voters would lack a
reachable majority. A removed node stops; empty its data directory before you add it again.

If the cluster has several shards, drain the node first, and stop it yourself.`,
		Example: `  parley cluster remove 10.0.0.1:7400 --config /etc/parley/parley.yaml`,
		Args:    exactly(1, "the cluster address or ID of a node"),
	}
	return t.remote(cmd, changeTimeout, func(ctx context.Context, args []string) error {
		s, err := t.reach(ctx)
		if err != nil {
			return err
		}
		n, err := findMember(s, args[0])
		if t.shards(ctx, s) != nil || (err != nil && t.isSpare(ctx, s, args[0])) {
			return t.removeSpare(ctx, args[0])
		} else if err != nil {
			return err
		}
		if err := t.ask(ctx, func(ctx context.Context) error { return t.client.Remove(ctx, n.Address) }); err != nil {
			return err
		}
		if err := t.unlist(ctx, n.Address); err != nil {
			_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s may still count as a spare; check with \"parley cluster remove\" again: %v\n",
				n.Address, err)
		}
		voters := newClusterReport(s).Voters
		if n.Votes() {
			voters--
		}
		if voters < 3 {
			_, _ = fmt.Fprintln(cmd.ErrOrStderr(), "warning: with fewer than 3 voters, the cluster is unavailable if any of them fails")
		}
		return t.print(map[string]any{"address": n.Address, "voters": voters}, "removed %s; the cluster has %d voters\n", n.Address, voters)
	})
}

// unlist takes a member that was removed off the plan, where self-repair would find it as a spare.
func (t *clusterTool) unlist(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	for {
		r, err := t.plan(ctx, nil)
		switch {
		case err != nil || !slices.ContainsFunc(r.Nodes, func(n placement.Node) bool { return n.Address == address }):
			return err
		case !slices.ContainsFunc(r.Shards, func(s placement.State) bool { return len(s.Replicas) == 0 || slices.Contains(s.Replicas, address) }):
			_, err = t.plan(ctx, &placement.Change{Remove: address})
			return err
		case !timing.Sleep(ctx, 100*time.Millisecond): // the report is from before the removal
			return ctx.Err()
		}
	}
}

// isSpare reports whether the plan lists a node.
func (t *clusterTool) isSpare(ctx context.Context, s *peer.Status, address string) bool {
	if s.Leader == "" {
		return false
	}
	r, err := t.plan(ctx, nil)
	return err == nil && slices.ContainsFunc(r.Nodes, func(n placement.Node) bool { return n.Address == address })
}

func (t *clusterTool) removeSpare(ctx context.Context, address string) error {
	r, err := t.plan(ctx, &placement.Change{Remove: address})
	if err != nil {
		return err
	}
	return t.print(r, "%s is not a node of the cluster any more\n", address)
}

func clusterTransferCommand() *cobra.Command {
	var t clusterTool
	cmd := &cobra.Command{
		Use:   "transfer [NODE]",
		Short: "Move the leadership to another node",
		Long: `Make the voter with the cluster address or ID NODE the leader. Without NODE, choose the
follower that is furthest ahead. A node that is stopped gracefully does this by itself.
With several shards, it concerns shard 0 unless --shard names another.`,
		Example: `  parley cluster transfer 10.0.0.2:7400 --config /etc/parley/parley.yaml`,
		Args: func(cmd *cobra.Command, args []string) error {
			return exactly(min(len(args), 1), "at most one node")(cmd, args)
		},
	}
	t.addShardFlag(cmd)
	return t.remote(cmd, changeTimeout, func(ctx context.Context, args []string) error {
		s, err := t.reach(ctx)
		if err != nil {
			return err
		}
		n, err := successor(s, args)
		if err != nil {
			return err
		}
		if err := t.ask(ctx, func(ctx context.Context) error { return t.client.Shard(s.Range.From).Transfer(ctx, n.Address) }); err != nil {
			return err
		}
		return t.print(map[string]any{"leader": n.Address}, "%s is the leader\n", n.Address)
	})
}

// successor returns the node that args name, or else the best follower.
func successor(s *peer.Status, args []string) (best *peer.Node, err error) {
	if len(args) > 0 {
		return findMember(s, args[0])
	}
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.Role == peer.RoleFollower && n.Reachable && !n.Unfit && !n.Suspect && (best == nil || n.Applied > best.Applied) {
			best = n
		}
	}
	if best == nil {
		return nil, errors.New(`no follower is reachable and able to lead; see "parley cluster status"`)
	}
	return best, nil
}
