package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/placement"
)

const planHelp = `

The cluster stores the plan and carries it out while it serves, also through failovers.
The command follows the progress; interrupting it stops nothing. "parley cluster pause"
does, and running the command again resumes. See docs/operate/sharding.md.`

// planned makes cmd send the change that prepare has completed, and follow it to its end.
func planned(cmd *cobra.Command, change *placement.Change, prepare func(args []string) error) *cobra.Command {
	var t clusterTool
	var rate size
	noWait := false
	cmd.Long += planHelp
	f := cmd.Flags()
	f.BoolVar(&change.DryRun, "dry-run", false, "print the steps, and change nothing")
	f.BoolVar(&noWait, "no-wait", false, "exit once the plan is stored")
	f.Var(&rate, "rate", "maximum bytes per second for copying each replica (default: only the sender's --snapshot-rate)")
	f.IntVar(&change.Parallel, "parallel", 0, "how many shards change at once (default 4)")
	return t.remote(cmd, changeTimeout, func(ctx context.Context, args []string) error {
		if err := prepare(args); err != nil {
			return err
		}
		change.Rate = int64(rate)
		r, err := t.plan(ctx, change)
		if err != nil {
			return err
		}
		warning := r.Warning
		if warning != "" {
			_, _ = fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
		}
		if change.DryRun || noWait {
			return t.print(r, "%s", describeSteps(r))
		}
		r, err = t.followPlan(ctx, r, cmd.ErrOrStderr())
		if err != nil {
			return err
		}
		r.Warning = warning
		return t.print(r, "done; shards: %d, nodes: %d\n", len(r.Shards), len(r.Nodes))
	})
}

// plan makes a change, unless it is nil, and returns the state of the plan.
func (t *clusterTool) plan(ctx context.Context, change *placement.Change) (*placement.Report, error) {
	var r placement.Report
	request := metaRequest{method: http.MethodGet, path: placement.Path, out: &r}
	if change != nil {
		if _, err := t.reach(ctx); err != nil {
			return nil, err
		}
		request.method, request.in = http.MethodPost, change
	}
	return &r, t.ask(ctx, func(ctx context.Context) error { return request.send(ctx, t.client) })
}

func describeSteps(r *placement.Report) string {
	if len(r.Steps) == 0 {
		return "nothing to do\n"
	}
	var text strings.Builder
	for _, step := range r.Steps {
		text.WriteString(step.String() + "\n")
	}
	return text.String()
}

// shardDownAfter is how long a command waits when only shards without a leader remain.
const shardDownAfter = 15 * time.Second

// followPlan reports each shard's current step until the plan is complete.
func (t *clusterTool) followPlan(ctx context.Context, r *placement.Report, to io.Writer) (*placement.Report, error) {
	shards, cluster := map[parley.PartitionID]func(step, detail string){}, progress(to)
	for moving := time.Now(); r.Pending; {
		if r.Paused {
			return nil, errors.New("the plan was paused; run the command again to resume it")
		}
		down := slices.IndexFunc(r.Shards, func(s placement.State) bool { return len(s.Replicas) == 0 })
		if down < 0 || len(r.Steps) > 0 {
			moving = time.Now()
		} else if time.Since(moving) > shardDownAfter {
			return nil, fmt.Errorf(`shard %d has no leader, and the shards with one are as planned; `+
				`the plan goes on when it is back. See "parley cluster status"`,
				r.Shards[down].From)
		}
		for _, s := range r.Shards {
			i := slices.IndexFunc(r.Steps, func(step placement.Step) bool { return step.Shard == s.From })
			if i < 0 {
				continue
			}
			if shards[s.From] == nil {
				shards[s.From] = progress(to)
			}
			if s.Total > 0 {
				s.Problem = inUnits(s.Copied) + " of " + inUnits(s.Total)
			}
			shards[s.From](r.Steps[i].String(), s.Problem)
		}
		if !timing.Sleep(ctx, time.Duration(100+len(r.Shards))*time.Millisecond) { // a report on many shards costs more
			return nil, errors.New(`interrupted; the cluster goes on with the plan unless you run "parley cluster pause"`)
		}
		if next, err := t.plan(ctx, nil); err == nil {
			r = next
		} else if ctx.Err() == nil {
			cluster("waiting for the leader of shard 0", "")
		}
	}
	return r, nil
}

func clusterSplitCommand() *cobra.Command {
	var change placement.Change
	cmd := &cobra.Command{
		Use:   "split (--into N | --at PARTITION)",
		Short: "Split shards",
		Long: `Halve the largest shard until there are N, or split one shard before a partition. Both
halves stay on the same nodes until "parley cluster rebalance". Shards cannot be joined.

Prints a warning if that gives far more shards than the load needs. Use --dry-run to see
it before anything changes.`,
		Example: `  parley cluster split --into 4 --config /etc/parley/parley.yaml`,
		Args:    exactly(0, "no arguments"),
	}
	cmd.Flags().IntVar(&change.Shards, "into", 0, "`number` of shards that the cluster should have")
	cmd.Flags().Uint16Var((*uint16)(&change.SplitAt), "at", 0, "first `partition` of the new shard")
	return planned(cmd, &change, func([]string) error {
		if (change.Shards == 0) == (change.SplitAt == 0) {
			return usagef("set either --into or --at, to more than 0")
		}
		return nil
	})
}

func clusterMoveCommand() *cobra.Command {
	var move placement.Move
	cmd := &cobra.Command{
		Use:   "move SHARD (--from NODE --to NODE | --to-region REGION)",
		Short: "Move a shard's replica to another node, or the shard to another region",
		Long: `Move one replica of a shard, or all of them to the nodes of a region. A shard's ID is its
first partition. A replica is removed only after its replacement has caught up.`,
		Example: `  parley cluster move 128 --from 10.0.0.1:7400 --to 10.0.0.4:7400 --config /etc/parley/parley.yaml`,
		Args:    exactly(1, "the ID of a shard"),
	}
	cmd.Flags().StringVar(&move.From, "from", "", "cluster `address` of the node that has the replica")
	cmd.Flags().StringVar(&move.To, "to", "", "cluster `address` of the node that should have it")
	cmd.Flags().StringVar(&move.Region, "to-region", "", "`region` that should be the shard's home")
	return planned(cmd, &placement.Change{Move: &move}, func(args []string) error {
		id, err := strconv.ParseUint(args[0], 10, 16)
		move.Shard = parley.PartitionID(id)
		if err != nil {
			return usagef(`%q is not the ID of a shard; "parley cluster status" lists them`, args[0])
		}
		if (move.From == "") != (move.To == "") || (move.To == "") == (move.Region == "") {
			return usagef("set either --from and --to, or --to-region")
		}
		return nil
	})
}

func clusterDrainCommand() *cobra.Command {
	var change placement.Change
	return planned(&cobra.Command{
		Use:   "drain NODE",
		Short: "Move all replicas off a node",
		Long: `Move the replicas of the node with the cluster address NODE to other nodes that the layout
allows, and place none there until it is added again. The node may be down. It goes on
serving clients as a gateway; "parley cluster remove" then takes it out of the cluster.`,
		Example: `  parley cluster drain 10.0.0.1:7400 --config /etc/parley/parley.yaml`,
		Args:    exactly(1, "the cluster address of a node"),
	}, &change, func(args []string) error {
		change.Drain = args[0]
		if args[0] == "" {
			return usagef("the address of the node is empty")
		}
		return nil
	})
}

func clusterRebalanceCommand() *cobra.Command {
	change := placement.Change{Rebalance: true}
	cmd := &cobra.Command{
		Use:   "rebalance",
		Short: "Spread replicas and leaders evenly over nodes, zones and regions",
		Long: `Put the replicas of each shard in different zones, and give each node of a region about
the same bytes and load to store and to lead. The layout over regions stays as it is,
unless --set-layout or --set-leader-region changes it; see docs/operate/regions.md.`,
		Example: `  parley cluster rebalance --dry-run --config /etc/parley/parley.yaml`,
		Args:    exactly(0, "no arguments"),
	}
	// Not --replicas, which the server's config file sets for a new cluster.
	cmd.Flags().IntVar(&change.Replicas, "set-replicas", 0, "`number` of replicas that each shard should have (default: as many as it has)")
	cmd.Flags().StringVar(&change.Layout, "set-layout", "",
		"`layout` over regions: spread keeps a replica of every shard in each of three; home moves all shards to the leaders' region")
	leader := cmd.Flags().String("set-leader-region", "", "preferred `region` for the leaders of all shards; an empty value means any")
	return planned(cmd, &change, func([]string) error {
		if cmd.Flags().Changed("set-leader-region") {
			change.LeaderRegion = leader
		}
		return nil
	})
}

func clusterPauseCommand() *cobra.Command {
	var t clusterTool
	return t.remote(&cobra.Command{
		Use:   "pause",
		Short: "Pause a split, move, drain or rebalance",
		Long: `Begin no further step of the stored plan. A replica that is being copied is completed.
Any of split, move, drain and rebalance resumes the plan. Self-repair has its own
"parley cluster repair pause".`,
		Example: `  parley cluster pause --config /etc/parley/parley.yaml`,
		Args:    exactly(0, "no arguments"),
	}, changeTimeout, func(ctx context.Context, _ []string) error {
		r, err := t.plan(ctx, &placement.Change{Pause: true})
		if err != nil {
			return err
		}
		return t.print(r, "%d steps remain\n", len(r.Steps))
	})
}
