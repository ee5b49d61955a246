package main

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/bench"
)

func benchTargetCommand() *cobra.Command {
	var o bench.TargetOptions
	var f reportFlags
	c := &cobra.Command{
		Use:   "target",
		Short: "Measure how close this machine comes to 700,000 messages a second",
		Long: `Run eight workloads, from the storage engine alone to WebSocket clients who send
one message at a time. For each, report the rate, receipts, latency, bytes written
and stored, what limits it, and the CPU per message of each serial stage.
Takes about six minutes and stops after twelve.
Requires Linux and 13 GiB of free disk space.

Exits with status 1 if a workload's verification fails.`,
		Example: `  parley bench target --data /var/tmp --json target.json`,
		Args:    exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
			defer stop()
			o.Progress = cmd.ErrOrStderr()
			o.Executable, err = os.Executable()
			if err != nil {
				return err
			}
			report, err := bench.Target(ctx, o)
			if errors.Is(err, bench.ErrOptions) {
				return fmt.Errorf("%w: %w", errUsage, err)
			}
			if err != nil {
				return err
			}
			return f.write(cmd, report)
		},
	}
	flags := c.Flags()
	flags.Float64Var(&o.Scale, "scale", 1, "fraction of the durations and sizes to run, above 0 and at most 1; only 1 gives an answer")
	flags.StringVar(&o.Data, "data", "", "parent of the temporary data directories, on the disk to measure (default: the system's)")
	flags.StringVar(&f.json, "json", "", "write the JSON report to this file; - prints it instead of the text report")
	return c
}
