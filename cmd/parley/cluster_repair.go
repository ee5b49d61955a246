package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/shard"
)

var repairModes = map[string]string{
	"on":     placement.RepairOn,
	"off":    placement.RepairOff,
	"pause":  placement.RepairPaused,
	"resume": placement.RepairResume,
}

func clusterRepairCommand() *cobra.Command {
	var t clusterTool
	var change placement.SettingsChange
	cmd := &cobra.Command{
		Use:   "repair [on | off | pause | resume]",
		Short: "Show, pause or configure self-repair",
		Long: `With self-repair, a cluster rebuilds the replicas of a dead node on other nodes, returns
leaders to a restarted node, and evens out bytes and load. It is on in a new cluster, and
off in one that was created by release 0.2.0. See docs/operate/recovery.md.

"pause" begins no further move. "off" also withdraws the copies that are under way. The
cluster stores the mode and the settings; a flag that is not given keeps its value. Only
the command line counts: the environment and the config file change no setting.`,
		Example: `  parley cluster repair --config /etc/parley/parley.yaml
  parley cluster repair on --delay 10m --config /etc/parley/parley.yaml`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && repairModes[args[0]] == "" {
				return usagef("%q is not a mode of self-repair; use on, off, pause or resume", args[0])
			}
			return exactly(min(len(args), 1), "at most one of on, off, pause and resume")(cmd, args)
		},
	}
	f, rate, limit := cmd.Flags(), size(0), size(placement.DefaultSizeLimit)
	delay := f.Duration("delay", placement.DefaultDelay,
		"how long a node is dead before its replicas are rebuilt, and how long all are up before they are balanced")
	balance := f.Bool("balance", true, "also move replicas and leaders between working nodes to even them out")
	down := f.Int("max-down", 0,
		"rebuild nothing while more than this `number` of a region's nodes are down; 0 means a fifth of them, at least 1, and never a whole zone")
	moves := f.Int("max-moves", 0, "`number` of replicas that are copied at once; 0 means a quarter of the nodes, at least 4")
	f.Var(&rate, "copy-rate", "maximum bytes per second for copying each replica; 0 leaves only the sender's --snapshot-rate")
	f.Var(&limit, "size-limit", "report a shard that is larger than this; 0 means no limit")
	cmd.PreRun = func(*cobra.Command, []string) { // before the environment and the config file set flags too
		change = placement.SettingsChange{
			Delay: given(cmd, "delay", *delay), Balance: given(cmd, "balance", *balance), MaxDown: given(cmd, "max-down", *down),
			MaxMoves: given(cmd, "max-moves", *moves), Rate: given(cmd, "copy-rate", int64(rate)), SizeLimit: given(cmd, "size-limit", int64(limit)),
		}
	}
	return t.remote(cmd, changeTimeout, func(ctx context.Context, args []string) error {
		if len(args) > 0 {
			change.Mode = repairModes[args[0]]
		}
		r, err := t.plan(ctx, &placement.Change{Repair: &change})
		if err != nil {
			return err
		}
		s := r.Repair
		return t.print(s, "%s\n--delay=%s --balance=%v --max-down=%d --max-moves=%d --copy-rate=%v --size-limit=%v\nthe largest shard has %s\n",
			describeRepair(s, r.Shards), formatValue(s.Delay), s.Balance, s.MaxDown, s.MaxMoves, size(s.Rate), size(s.SizeLimit), inUnits(s.Largest))
	})
}

// given returns the value of a flag that is set, or nil.
func given[T any](cmd *cobra.Command, name string, value T) *T {
	if !cmd.Flags().Changed(name) {
		return nil
	}
	return &value
}

// describeRepair says what self-repair is doing and why, with a line for each job and each reason to wait.
func describeRepair(r *placement.RepairStatus, shards []placement.State) string {
	var text strings.Builder
	line := func(format string, args ...any) { _, _ = fmt.Fprintf(&text, format+"\n", args...) }
	switch {
	case r.Mode == placement.RepairOff:
		line(`self-repair is off; "parley cluster repair on" turns it on`)
	case r.Mode == placement.RepairPaused:
		line(`self-repair is paused; "parley cluster repair resume" resumes it`)
	case len(r.Jobs)+len(r.Waiting) == 0:
		line("self-repair is on, and has nothing to do")
	default:
		line("self-repair is on")
	}
	states := make(map[shard.ID]placement.State, len(shards))
	for _, s := range shards {
		states[s.From] = s
	}
	for _, j := range r.Jobs {
		switch s := states[j.Shard]; {
		case s.Total > 0:
			line("  %v (%s of %s)", j, inUnits(s.Copied), inUnits(s.Total))
		case s.Problem != "":
			line("  %v (%s)", j, s.Problem)
		default:
			line("  %v", j)
		}
	}
	for _, why := range r.Waiting {
		line("  waiting: %s", why)
	}
	for _, id := range r.Oversized {
		s := states[id]
		advice := "it has one partition, and cannot be split"
		if s.To-s.From > 1 {
			advice = fmt.Sprintf(`split it with "parley cluster split --at %d"`, s.From+(s.To-s.From)/2)
		}
		line("shard %d has %s, above the size limit of %s; %s", id, inUnits(s.Bytes), inUnits(r.SizeLimit), advice)
	}
	return text.String()
}

// askPlan asks for the controller's report in the background. The result is nil if there is none
// within --timeout, and at once unless the caller finds it worth waiting for.
func (t *clusterTool) askPlan(ctx context.Context) func(wait bool) *placement.Report {
	ctx, cancel := context.WithCancel(ctx)
	result := make(chan *placement.Report, 1)
	go func() {
		r, err := t.plan(ctx, nil)
		if err != nil {
			r = nil
		}
		result <- r
	}()
	return func(wait bool) *placement.Report {
		defer cancel()
		if !wait {
			return nil
		}
		return <-result
	}
}

// repairSection returns the end of the text of parley cluster status.
func repairSection(plan *placement.Report) string {
	if plan == nil {
		return "\nself-repair: no report; shard 0 is unavailable, or some node did not answer within --timeout\n"
	}
	return "\n" + strings.TrimPrefix(plan.DescribeLayout()+"\n", "\n") + describeRepair(plan.Repair, plan.Shards)
}

// withLayoutProblem adds a violation of the layout to the reasons why a cluster is degraded.
func withLayoutProblem(degraded string, plan *placement.Report) string {
	if plan.Repair.LayoutProblem == "" {
		return degraded
	}
	return strings.TrimPrefix(degraded+"; "+plan.Repair.LayoutProblem, "; ")
}
