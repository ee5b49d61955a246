package main

import (
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/node"
)

func serveCommand() *cobra.Command {
	var store storeFlags
	var sockets node.GatewayConfig
	gateways := 0
	cmd := &cobra.Command{
		Use:   "serve (--dev | --keys FILE)",
		Short: "Run the server",
		Long: `Serve runs the server on one port: the WebSocket at /ws, health at /healthz and
/readyz, and a page for trying it out at /. It prints one line when it is ready,
and stops in good order on SIGTERM or an interrupt; a second one ends it at once.

With --gateways it runs as several processes, one with the store and as many as
you say with the sockets, and starts anew what ends.

Exit status 0 says that it stopped in good order, 1 that the store or a port
failed: nothing that was acknowledged is lost by that.`,
		Args: exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := store.config(cmd.Flags())
			if err != nil {
				return err
			}
			if gateways < 0 || gateways > gatewaysMax {
				return fmt.Errorf("%w: want up to %d --gateways", errUsage, gatewaysMax)
			}
			if err := checkSocketFlags(&sockets); err != nil {
				return err
			}
			if gateways > 0 {
				return supervise(cmd, gateways, &sockets)
			}
			c.Listen, c.Front, c.Gateway, c.DrainTimeout = sockets.Listen, sockets.Front, sockets.Gateway, sockets.DrainTimeout
			return serve(cmd, c, false)
		},
	}
	store.add(cmd.Flags())
	addSocketFlags(cmd.Flags(), &sockets)
	cmd.Flags().IntVar(&gateways, "gateways", 0, "processes that hold the sockets, beside one with the store; 0 is one process for all")
	return cmd
}

func serve(cmd *cobra.Command, c node.Config, supervised bool) error {
	outliveReaders()
	raiseDescriptors()
	addProcessor()
	collectSooner()
	ctx := untilTold(supervised)
	c.Chat.Engine.Progress = longStart()
	n, err := node.Open(c)
	if err != nil {
		return err
	}
	if c.Dev {
		slog.Warn("DEVELOPMENT ONLY: whoever reaches this port can be any user")
	}
	if admin := n.AdminURL(); admin != "" {
		slog.Info("metrics and profiles", "at", admin)
	}
	sayListening(cmd, n.URL())
	return n.Run(ctx)
}

// sayListening tells who started the process that it is ready.
func sayListening(cmd *cobra.Command, url string) {
	if _, err := fmt.Fprintln(cmd.OutOrStdout(), "listening on", url); err != nil {
		slog.Warn("nobody reads standard output", "err", err)
	}
}

// longStart tells of a start that takes more than two seconds, each two seconds.
func longStart() func(phase string, done, total int64) {
	const each = 2 * time.Second
	last := time.Now()
	return func(phase string, done, total int64) {
		if time.Since(last) >= each {
			last = time.Now()
			slog.Info("opening the store", "phase", phase, "done", done, "of", total)
		}
	}
}

// addProcessor lets one thread more run than there are cores. The store moves old messages in a thread that the system
// has wait for others: while it does, that one would keep a core's place from those that serve.
func addProcessor() {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1)
	}
}

// collectSooner lets garbage be half of what is in use, where Go lets it be as much again. Most of
// that are blocks and indexes of segments: they grow with the store, and hold no pointers to follow.
func collectSooner() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(50)
	}
}

// raiseDescriptors takes as many as the process may have: each session is one.
func raiseDescriptors() {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil || limit.Cur == limit.Max {
		return
	}
	limit.Cur = limit.Max
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		slog.Warn("descriptors stay few", "err", err)
	}
}
