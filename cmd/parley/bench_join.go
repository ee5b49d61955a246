package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/bench"
	"github.com/parleychat/parley/internal/base/config"
)

// secretVariable has the secret that all processes of a run know.
const secretVariable = "PARLEY_BENCH_SECRET"

// connectionsMax is how many connections a process is given: many systems allow it 20,000
// descriptors.
const connectionsMax = 16_000

// othersFlags say who else plays the users of `bench run`.
type othersFlags struct {
	processes, join int
	listen          string
	sources         []net.IP
}

func (f *othersFlags) add(c *cobra.Command) {
	flags := c.Flags()
	flags.IntVar(&f.processes, "processes", 0, "number of client processes on this machine (default: one per 16,000 connections)")
	flags.IntVar(&f.join, "join", 0, "wait for this many workers started with \"parley bench join\"")
	flags.StringVar(&f.listen, "listen", "127.0.0.1:7070", "address on which to accept workers when --join is set")
	addSourceFlag(c, &f.sources)
}

func addSourceFlag(c *cobra.Command, sources *[]net.IP) {
	c.Flags().IPSliceVar(sources, "source", nil, "local IP addresses to connect from, about 28,000 connections each (default: many loopback addresses for a local server, otherwise chosen by the system)")
}

func (f *othersFlags) check() error {
	if f.processes < 0 || f.processes > 64 || f.join < 0 || f.join > 1000 {
		return fmt.Errorf("%w: --processes must be between 0 and 64, and --join between 0 and 1000", errUsage)
	}
	return nil
}

// processesFor is how many a scenario needs, the one that leads included.
func (f *othersFlags) processesFor(connections int) int {
	if f.processes > 0 {
		return f.processes
	}
	return max(1, (connections+connectionsMax-1)/connectionsMax-f.join)
}

// start starts the others on this machine, and waits for those that join.
func (f *othersFlags) start(ctx context.Context, o *bench.RunOptions, say io.Writer) error {
	o.Sources = f.sources
	arguments := []string{"bench", "join", "-"}
	for _, ip := range f.sources {
		arguments = append(arguments, "--source", ip.String())
	}
	executable, err := os.Executable()
	if err != nil {
		return err
	}
	o.With, err = bench.StartParts(ctx, f.processesFor(o.Scenario.Connections())-1, executable, arguments...)
	if err != nil || f.join == 0 {
		return err
	}
	joined, err := f.await(ctx, say)
	if err != nil {
		return errors.Join(err, bench.EndParts(o.With))
	}
	o.With = append(o.With, joined...)
	return nil
}

// await waits for those that join.
func (f *othersFlags) await(ctx context.Context, say io.Writer) ([]*bench.Part, error) {
	l, err := net.Listen("tcp", f.listen)
	if err != nil {
		return nil, err
	}
	secret := os.Getenv(secretVariable)
	if secret == "" {
		secret = rand.Text()
		fmt.Fprintf(say, "Waiting for %d workers. Start each with:\n\n  %s=%s parley bench join %s\n\n", f.join, secretVariable, secret, nameOf(l.Addr()))
	}
	return bench.AwaitParts(ctx, l, secret, f.join, func(err error) { fmt.Fprintf(say, "rejected a worker: %v\n", err) })
}

// nameOf is where others reach a listener: by the name of this machine, if it listens at all
// of its addresses.
func nameOf(a net.Addr) string {
	host, port, err := net.SplitHostPort(a.String())
	if ip := net.ParseIP(host); err != nil || ip == nil || !ip.IsUnspecified() {
		return a.String()
	}
	if host, err = os.Hostname(); err != nil {
		return a.String()
	}
	return net.JoinHostPort(host, port)
}

func benchJoinCommand() *cobra.Command {
	var o bench.PlayOptions
	c := &cobra.Command{
		Use:   "join HOST:PORT",
		Short: "Join a distributed load test as a worker",
		Long: `Join a load test started with "parley bench run --join". The worker simulates an
equal share of the users and exits when the run ends. It receives the scenario and
the server URL from the coordinator, and must be able to reach that URL.

Set ` + secretVariable + ` to the secret that the coordinator printed. All
processes must run the same build.`,
		Example: `  PARLEY_BENCH_SECRET=SECRET parley bench join coordinator.example:7070`,
		Args:    exactly(1, "the coordinator's HOST:PORT"),
		RunE: func(cmd *cobra.Command, args []string) error {
			raiseDescriptors()
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			if args[0] == "-" { // a process that `bench run` started
				return bench.Play(ctx, os.Stdin, cmd.OutOrStdout(), o)
			}
			secret := os.Getenv(secretVariable)
			if len(secret) < bench.SecretMin {
				return fmt.Errorf("%w: set %s to the secret that the coordinator printed", errUsage, secretVariable)
			}
			o.Progress = terminalOnly()
			return bench.Join(ctx, config.Address(args[0]), secret, o)
		},
	}
	addSourceFlag(c, &o.Sources)
	return c
}
