package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/bench"
)

// runFlags are the flags of `bench run` that are not options of the run.
type runFlags struct {
	data, json, html string
	server           string
	serve            []string
	tls              bool
	duration         time.Duration
	others           othersFlags
}

func benchRunCommand() *cobra.Command {
	var o bench.RunOptions
	var f runFlags
	c := &cobra.Command{
		Use:   "run SCENARIO",
		Short: "Run a load test scenario against a server",
		Long: fmt.Sprintf(`Simulate users over WebSockets and report throughput and latency. SCENARIO is a
file ending in .yaml or .yml (see docs/internals/load-scenarios.md) or a built-in scenario:
%s.

Without --url, the command starts its own server process and also reports that
server's CPU and memory. Large loads use several client processes, or several
machines with --join.

Exits with status 1 if an acknowledged message was lost, duplicated, reordered or
altered, or if a count was wrong. The report lists the violations, and the server's
data directory is kept.`, strings.Join(bench.Scenarios(), ", ")),
		Example: `  parley bench run peak
  parley bench run everyday --tls
  parley bench run seed-day --duration 2m --html day.html
  parley bench run office.yaml --url ws://127.0.0.1:8080/ws`,
		Args: exactly(1, "a scenario: "+strings.Join(bench.Scenarios(), ", ")+", or a file"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if o.Scenario, err = bench.LoadScenario(args[0]); err == nil && f.duration != 0 {
				o.Scenario.Duration = f.duration
				err = o.Scenario.Check()
			}
			if err != nil {
				return fmt.Errorf("%w: %w", errUsage, err)
			}
			return benchRun(cmd, o, &f)
		},
	}
	flags := c.Flags()
	flags.StringVar(&o.URL, "url", "", "test a running --dev server at ws://HOST:PORT/ws (default: start a server)")
	flags.StringVar(&f.data, "data", "", "data directory of the started server (default: temporary)")
	flags.StringVar(&f.server, "server", "", "parley program to start as the server, such as an older release (default: this program)")
	flags.StringArrayVar(&f.serve, "serve", nil, "extra flag for the started server, such as --serve=--seal-after=48h (repeatable)")
	flags.BoolVar(&f.tls, "tls", false, "connect with TLS; the started server gets a self-signed certificate")
	flags.DurationVar(&f.duration, "duration", 0, "measurement time (default: the scenario's duration)")
	flags.StringVar(&o.Profiles, "profiles", "", "directory for pprof CPU profiles of the started server and the load generator")
	flags.StringVar(&f.json, "json", "", "write the JSON report to this file; - prints it instead of the text report")
	flags.StringVar(&f.html, "html", "", "write an HTML report with charts to this file")
	f.others.add(c)
	return c
}

func benchRun(cmd *cobra.Command, o bench.RunOptions, f *runFlags) error {
	if o.URL != "" && (f.data != "" || f.server != "" || o.Profiles != "" || len(f.serve) > 0) {
		return fmt.Errorf("%w: --data, --serve, --server and --profiles cannot be combined with --url", errUsage)
	}
	if o.URL != "" && f.tls {
		return fmt.Errorf("%w: --tls cannot be combined with --url; use a wss:// URL", errUsage)
	}
	if err := f.others.check(); err != nil {
		return err
	}
	raiseDescriptors()
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	o.Progress = terminalOnly()
	if o.URL == "" {
		if err := startBenchServer(ctx, &o, f); err != nil {
			return err
		}
	}
	var report *bench.Report
	err := f.others.start(ctx, &o, cmd.ErrOrStderr())
	if err == nil {
		report, err = bench.Run(ctx, o)
	}
	if o.Server != nil {
		brokeOff := err != nil && ctx.Err() == nil && !errors.Is(err, bench.ErrOptions) && !errors.Is(err, errUsage)
		if brokeOff || report != nil && report.Failed() {
			fmt.Fprintf(os.Stderr, "the server's data is kept in %s\n", o.Server.Keep())
		}
		err = errors.Join(err, o.Server.Stop())
	}
	if report == nil {
		return err
	}
	err = errors.Join(err, writeReport(cmd.OutOrStdout(), report, f.json))
	if f.html != "" {
		err = errors.Join(err, writeFile(f.html, report.WriteHTML))
	}
	if err == nil && report.Failed() {
		err = fmt.Errorf("%.0f violations", report.Metrics["violations"])
	}
	return err
}

func startBenchServer(ctx context.Context, o *bench.RunOptions, f *runFlags) error {
	executable, err := os.Executable()
	if err != nil {
		return err
	}
	arguments := []string{"--sessions", strconv.Itoa(2*o.Scenario.Users + 1000)} // a connection that was cut off may linger
	if n := o.Scenario.Connections(); n > connectionsMax {
		arguments = append(arguments, "--gateways", strconv.Itoa((n+connectionsMax-1)/connectionsMax))
	}
	executable = cmp.Or(f.server, executable)
	o.Server, err = bench.StartServer(ctx, bench.ServerOptions{Executable: executable, Data: f.data, TLS: f.tls, Arguments: append(arguments, f.serve...)})
	if err == nil && o.Progress != nil {
		fmt.Fprintf(o.Progress, "server: %s, profiles at %s/debug/pprof/\n", o.Server.URL(), o.Server.Admin())
	}
	return err
}
