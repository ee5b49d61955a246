package main

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/bench"
)

// reportFlags say where a report goes.
type reportFlags struct{ json, svg string }

func benchGatewayCommand() *cobra.Command {
	var o bench.GatewayOptions
	var f reportFlags
	c := &cobra.Command{
		Use:   "gateway --shape SHAPE",
		Short: "Benchmark the server with thousands of WebSocket connections",
		Long: `Connect thousands of lightweight clients from separate processes and report the
server's CPU, memory and latency. Requires Linux.

Shapes:
  idle       connections that send nothing
  connect    all clients connect, are reset, and reconnect
  spread     pairs of users with one message in flight
  pipelined  pairs of users with many messages in flight
  fanout     groups of 500, or of --members
  channel    one channel that all users follow
  room       one room, whose viewers make the SDK's requests and write 20 messages/s
  crowd      devices with TLS return at once, sync and open a chat
  steps      devices with TLS send single messages, at each rate of --steps in turn

Baselines are relays that forward messages without storing them; "relay", a single
epoll loop, is the lower bound. With --baseline or --pairs, runs are interleaved and
ratios compare adjacent runs.

Exits with status 1 if an acknowledged message was not delivered exactly once and
in order, or if a connection was lost unexpectedly.`,
		Example: `  parley bench gateway --shape idle --users 15000
  parley bench gateway --shape spread --baseline relay-ack --pairs 5
  parley bench gateway --shape pipelined --replicas 3 --baseline single --pairs 5
  parley bench gateway --shape spread --rate 200 --reactions 200 --log-delay 80ms
  parley bench gateway --shape spread --rate 1000 --replicas 3 --layouts 3x1,6x2
  parley bench gateway --shape spread --gateways 3 --rate 5000 --trouble store`,
		Args: exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error { return benchGateway(cmd, o, f) },
	}
	flags := c.Flags()
	flags.StringVar(&o.Shape, "shape", "", "load shape: "+strings.Join(bench.Shapes, ", "))
	flags.StringVar(&o.Backend, "backend", bench.BackendServer, "what to measure: server, or echo for the gateway alone")
	flags.StringSliceVar(&o.Baselines, "baseline", nil, "compare with these relays: "+strings.Join(bench.GatewayBaselines, ", ")+"; or, with --replicas, with a standalone server: single")
	flags.IntVar(&o.Users, "users", 0, "number of connections (default 10,000 for idle, connect and room, 200 for pipelined, 2,000 for channel, 4,000 for crowd and steps, otherwise 1,000)")
	flags.IntVar(&o.InFlight, "inflight", 0, "messages in flight per conversation (default 32 for pipelined, otherwise 1)")
	flags.Float64Var(&o.Rate, "rate", 0, "offer this many messages per second in total (open loop)")
	flags.Float64Var(&o.Share, "share", 0, "measure the closed-loop rate first, then offer this fraction of it")
	flags.DurationVar(&o.Duration, "duration", 10*time.Second, "measurement time; for the crowd shape, the time limit")
	flags.DurationVar(&o.Warmup, "warmup", 2*time.Second, "warm-up time before the measurement")
	flags.IntVar(&o.Messages, "messages", 0, "send this many messages, and include all their flushes and compactions; replaces --duration and --warmup")
	flags.IntVar(&o.Singles, "singles", 0, "add this many senders of one message at a time beside the pipelined or room load, and report their latency")
	flags.BoolVar(&o.Stages, "stages", false, "profile the server and report each stage's CPU per message; needs a --duration of 1s or more")
	flags.Float64Var(&o.Reactions, "reactions", 0, "offer this many reactions per second beside the spread shape, and read history")
	flags.Float64Var(&o.Edits, "edits", 0, "offer this many edits per second beside the spread shape, and read history")
	flags.Float64Var(&o.Joins, "joins", 0, "join and leave a group this many times per second beside the spread shape, and read history")
	flags.DurationVar(&o.RoundTrip, "round-trip", 0, "add this round-trip time between the nodes of --replicas")
	flags.DurationVar(&o.LogDelay, "log-delay", 0, "add this time to each log write of a standalone server (needs strace)")
	flags.IntVar(&o.Size, "size", 200, "message body size in bytes")
	flags.BoolVar(&o.Together, "together", false, "batch requests into one WebSocket message, as the SDKs do")
	flags.IntVar(&o.Deaf, "deaf", 0, "slow consumers per group, who read nothing until the load ends; adds a run without them for comparison")
	flags.IntVar(&o.RareReaders, "rare-readers", 0, "members per group who read only when 16 kB are waiting, which leaves the CPU to the server")
	flags.IntVar(&o.Members, "members", 0, "members per group of the fanout shape (default 500)")
	flags.BoolVar(&o.TLS, "tls", false, "connect with TLS; each server gets a self-signed certificate, and the nodes of a cluster use TLS too")
	flags.Float64Var(&o.CPU, "cpu", 0, "limit each server of the crowd or steps shape to this many cores, such as 0.3 (needs cgroups)")
	flags.StringVar(&o.Certificate, "certificate", "", "key of the certificate in the crowd and steps shapes: p256 (the default) or rsa")
	flags.DurationVar(&o.Within, "within", 0, "time in which the crowd arrives (default: paced, with 64 logins in flight and no timeouts)")
	flags.StringSliceVar(&o.Steps, "steps", nil, "messages per second and length of each step, such as 4000:5s,16000:15s,4000:20s")
	flags.DurationVar(&o.Marks, "marks", 0, "group members send receipts about this long after a message (default: never)")
	flags.StringVar(&o.Trouble, "trouble", "", "fault to inject after the warm-up: "+strings.Join(bench.Troubles, ", "))
	flags.BoolVar(&o.Heedless, "heedless", false, "clients reconnect without backoff, ignoring retry delays")
	flags.IntVar(&o.Clients, "clients", 0, "number of client processes (default: one per 16,000 users, and at least one per node)")
	flags.IntVar(&o.Gateways, "gateways", 0, "number of gateway processes (default: a single-process server)")
	flags.IntVar(&o.Replicas, "replicas", 0, "run a cluster of 3 or 5 nodes, with the clients spread over them (default: a standalone server)")
	flags.StringSliceVar(&o.Layouts, "layouts", nil, "compare clusters of NODESxSHARDS with the first, such as 3x1,6x2; requires --rate, and --replicas for each shard")
	flags.IntVar(&o.Rounds, "pairs", 1, "number of interleaved rounds")
	flags.StringArrayVar(&o.Serve, "serve", nil, "extra argument for parley serve (repeatable)")
	flags.StringVar(&o.Server, "server", "", "parley program to run as the server, such as an older release (default: this program)")
	flags.StringVar(&o.Peers, "peers", "", "path of parley-peers, needed for the gws, nbhttp and coder baselines (default: next to this program)")
	flags.StringVar(&o.Data, "data", "", "parent of the server's data directory (default: the system's temporary directory)")
	flags.Uint64Var(&o.Seed, "seed", 1, "random seed for the send schedule")
	addReportFlags(c, &f)
	return c
}

func addReportFlags(c *cobra.Command, f *reportFlags) {
	c.Flags().StringVar(&f.json, "json", "", "write the JSON report to this file; - prints it instead of the text report")
	c.Flags().StringVar(&f.svg, "svg", "", "write a chart to this file")
}

func benchGateway(cmd *cobra.Command, o bench.GatewayOptions, f reportFlags) (err error) {
	if err := o.Check(); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if o.Executable, err = os.Executable(); err != nil {
		return err
	}
	if o.Peers == "" {
		o.Peers = bench.FindPeers(o.Executable)
	}
	o.Progress = cmd.ErrOrStderr()
	report, err := bench.Gateway(ctx, o)
	if err != nil {
		return err
	}
	return f.write(cmd, report)
}

// write writes a report to where it goes, and fails where it tells of a broken
// promise.
func (f *reportFlags) write(cmd *cobra.Command, report *bench.Report) (err error) {
	if f.svg != "" {
		err = writeFile(f.svg, report.WriteSVG)
	}
	err = errors.Join(err, writeReport(cmd.OutOrStdout(), report, f.json))
	if err == nil && report.Failed() {
		err = fmt.Errorf("%.0f violations", report.Metrics["violations"])
	}
	return err
}
