package main

import (
	"context"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/bench"
)

func benchFleetCommand() *cobra.Command {
	var o bench.FleetOptions
	var f reportFlags
	c := &cobra.Command{
		Use:   "fleet",
		Short: "Benchmark returning users, messages and idling in clusters with many shards",
		Long: `Start clusters of real nodes on this machine, in interleaved rounds, and measure
the CPU of all nodes together. Each shard has three replicas. Requires Linux.

  returning user  connects, logs in, syncs two changed conversations from a cursor,
                  and leaves after a second
  message         is sent to one online recipient, who sends a delivery receipt;
                  latency counts from the scheduled send to the delivery
  idle            CPU and resident memory after that use, without clients

A layout is NODESxSHARDS. With +redis it gets a redis-server for the connection
registry, and with @PROGRAM it runs another parley program, such as a release.
Ratios compare each layout with the first.

With --high-rate or --high-return-rate, that load also runs at the high rate and at
a third one. The first two give a fixed and a marginal cost, which "parley bench
model" uses. The report shows how far they miss the CPU at the third.

Fails if a sync omits a change or a message is not pushed.`,
		Example: `  parley bench fleet --layouts 3x1,3x64+redis --pairs 3 --idle 0
  parley bench fleet --layouts 3x1@/opt/parley-0.7.0,3x256 --return-rate 0
  parley bench fleet --layouts 4x1 --rate 700 --high-rate 3000 --idle 0
  parley bench fleet --tls --layouts 3x1 --rate 600 --return-rate 0 --idle 0`,
		Args: exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			o.Executable, err = os.Executable()
			if err != nil {
				return err
			}
			o.Progress = cmd.ErrOrStderr()
			return benchRows(cmd, f, o.Check(), func(ctx context.Context) (*bench.Report, error) { return bench.Fleet(ctx, o) })
		},
	}
	flags := c.Flags()
	flags.StringSliceVar(&o.Layouts, "layouts", []string{"3x1", "3x64+redis"},
		"clusters to compare with the first, as NODESxSHARDS[+redis][@PROGRAM]")
	flags.IntVar(&o.Rounds, "pairs", 1, "number of interleaved rounds")
	flags.BoolVar(&o.TLS, "tls", false, "use TLS for clients and between the nodes")
	flags.IntVar(&o.Users, "users", 300, "number of users")
	flags.IntVar(&o.Conversations, "conversations", 30, "direct conversations of each user")
	flags.Float64Var(&o.ReturnRate, "return-rate", 100, "returning users per second; 0 omits that measurement")
	flags.Float64Var(&o.Rate, "rate", 1000, "messages per second; 0 omits that measurement")
	flags.Float64Var(&o.HighRate, "high-rate", 0, "a second rate of messages, at least twice --rate, for a fixed and a marginal cost")
	flags.Float64Var(&o.HighReturnRate, "high-return-rate", 0,
		"a second rate of returning users, at least twice --return-rate, for a fixed and a marginal cost")
	flags.Float64Var(&o.CheckRate, "check-rate", 0, "the rate at which the costs from --rate and --high-rate are checked (default: halfway)")
	flags.Float64Var(&o.CheckReturnRate, "check-return-rate", 0,
		"the rate at which the costs from --return-rate and --high-return-rate are checked (default: halfway)")
	flags.DurationVar(&o.Warmup, "warmup", 3*time.Second, "warm-up time of the returning users, and of the messages")
	flags.DurationVar(&o.Duration, "duration", 5*time.Second, "measurement time of the returning users, and of the messages")
	flags.DurationVar(&o.Settle, "settle", 25*time.Second, "pause before the idle measurement")
	flags.DurationVar(&o.Idle, "idle", 8*time.Second, "measurement time of the idle cluster; 0 omits that measurement")
	flags.StringArrayVar(&o.Serve, "serve", nil, "extra argument for parley serve (repeatable)")
	flags.StringVar(&o.Data, "data", "", "parent of the nodes' data directories (default: the system's temporary directory)")
	addReportFlags(c, &f)
	return c
}
