package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/base/config"
	"github.com/parleychat/parley/node"
)

func serveCommand() *cobra.Command {
	var store storeFlags
	var sockets node.GatewayConfig
	var cluster clusterFlags
	var https httpsFlags
	gateways := 0
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run the server",
		Long: `Run the server. One port serves the WebSocket API at /ws, the REST API at /v1, health
checks at /healthz and /readyz, and the web messenger at /. When the server is ready,
it prints "listening on URL" to standard output.

Choose how tokens are verified: --issuer for an identity provider, --keys for a key
file, or --dev for development. With --oidc-client-id, the web messenger signs users
in at the provider.

With --peers the server is one node of a cluster, which keeps a copy of the data on
each node. Any node serves any client. A node prints "listening on URL" when its ports
are open, and /readyz says when it has joined the cluster.

Every flag except --check can also be set by an environment variable
(PARLEY_HEAD_SIZE for --head-size) or in the --config file. A flag overrides the
environment, which overrides the file.

SIGTERM or Ctrl-C starts a graceful shutdown, and a second signal exits immediately.
With --gateways, SIGHUP upgrades the running processes to the binary now on disk.
Without it, SIGHUP starts a graceful shutdown too.
The exit status is 0 after a graceful shutdown and 1 if the store or a listener
failed. Acknowledged messages survive either way.`,
		Example: `  # Develop locally: anyone can sign in as any user
  parley serve --dev

  # Read the settings from a file
  parley serve --config /etc/parley/parley.yaml

  # Validate the file without starting
  parley serve --config /etc/parley/parley.yaml --check

  # Sign users in to the web messenger by OpenID Connect
  parley serve --issuer https://id.example.com/ --oidc-client-id parley

  # Accept tokens from an identity provider
  parley serve --data /var/lib/parley --listen 0.0.0.0:8080 \
    --jwks-url https://id.example.com/.well-known/jwks.json \
    --issuer https://id.example.com/ --audience chat

  # Run the first of three nodes on one machine
  parley serve --dev --data node1 --listen 8081 --cluster-listen 7081 \
    --peers 127.0.0.1:7081,127.0.0.1:7082,127.0.0.1:7083`,
		Args: exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := store.config(cmd.Flags())
			if err != nil {
				return err
			}
			if gateways < 0 || gateways > gatewaysMax {
				return usagef("--gateways (%d) must be between 0 and %d", gateways, gatewaysMax)
			}
			if err := https.check(cmd.Flags()); err != nil {
				return err
			}
			if err := checkSocketFlags(&sockets); err != nil {
				return err
			}
			if err := cluster.check(cmd.Flags(), gateways); err != nil {
				return err
			}
			if err := preflight(cmd.Flags()); err != nil {
				return err
			}
			c.Listen, c.Front, c.Gateway, c.DrainTimeout = sockets.Listen, sockets.Front, sockets.Gateway, sockets.DrainTimeout
			if store.check {
				return checkOnly(cmd, c, &cluster)
			}
			logStart(cmd)
			if err := https.prepare(cmd.Flags(), c.Data); err != nil {
				return err
			}
			c.Front = sockets.Front
			stopRedirect, err := https.openRedirect(c.Front)
			if err != nil {
				return err
			}
			defer stopRedirect()
			if gateways > 0 {
				return supervise(cmd, gateways, &sockets, https.start)
			}
			if len(cluster.config.Peers) > 0 {
				c.Chat.Engine.HeadGrowth = 1 // as in every replica, so that no memory is counted for it
				return serveWith(cmd, c, false, cluster.open)
			}
			return serveWith(cmd, c, false, func(ctx context.Context, c node.Config) (storeProcess, error) {
				n, err := openStandalone(ctx, c)
				if err == nil {
					https.start(ctx)
				}
				return n, err
			})
		},
	}
	cmd.Flags().BoolVar(&store.check, config.CheckFlag, false,
		"validate the settings and the files that they name, then exit; writes nothing, binds no port and contacts only --issuer and LiveKit")
	store.add(cmd.Flags())
	addSocketFlags(cmd.Flags(), &sockets)
	https.add(cmd.Flags())
	cluster.add(cmd.Flags())
	cmd.Flags().IntVar(&gateways, "gateways", 0, "number of gateway processes for client connections, in addition to one store process; 0 runs everything in one process")
	return configurable(cmd)
}

func serve(cmd *cobra.Command, c node.Config, supervised bool) error {
	return serveWith(cmd, c, supervised, openStandalone)
}

func openStandalone(ctx context.Context, c node.Config) (storeProcess, error) {
	if err := c.Prepare(ctx); err != nil {
		return nil, err
	}
	return node.Open(c)
}

// storeProcess is a standalone server or a cluster node.
type storeProcess interface {
	URL() string
	AdminURL() string
	Run(ctx context.Context) error
}

// opener starts a storeProcess, after a restore if one is due.
type opener func(context.Context, node.Config) (storeProcess, error)

func serveWith(cmd *cobra.Command, c node.Config, supervised bool, open opener) error {
	outliveReaders()
	raiseDescriptors()
	addProcessors()
	collectSooner()
	memory := memoryOf(cmd.Flags())
	fitStoreMemory(&c, cmd.Flags(), besideGateways(memory.bytes, supervisedGateways()), slog.Default())
	chooseHeadGrowth(&c, cmd.Flags(), memory.bytes)
	spare := fitDisk(&c, cmd.Flags(), volumesOf(c.Data), slog.Default())
	if !c.Gateways {
		fitSockets(&c.Gateway, &c.Front, cmd.Flags(), resourcesOfProcess(memory.bytes, 1, true, &c.Front), slog.Default())
	}
	ctx := untilHangup(untilTold(supervised))
	limitHeap(ctx, memory, true)
	c.Chat.Engine.Progress = longStart()
	for {
		if err := serveOnce(ctx, cmd, c, open, spare); !errors.Is(err, node.ErrReopen) {
			return err
		}
	}
}

func serveOnce(ctx context.Context, cmd *cobra.Command, c node.Config, open opener, spare spareFile) error {
	start := func() (storeProcess, error) { return open(ctx, c) }
	n, err := openUnlessStopped(ctx, func() (storeProcess, error) { return spare.open(start) })
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		slog.Info("stopping before the store is open; the next start continues")
		return nil
	}
	if err != nil || n == nil {
		return err
	}
	if c.Dev {
		slog.Warn("DEVELOPMENT ONLY: anyone who can reach this port can sign in as any user")
	}
	if c.Console && !c.Gateways {
		slog.Info("admin console", "at", n.URL()+"/console/")
	}
	if admin := n.AdminURL(); admin != "" {
		slog.Info("metrics and profiles", "at", admin)
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	go releaseIdleMemory(running)
	go spare.keep(running)
	sayListening(cmd, n.URL())
	return n.Run(ctx)
}

// sayListening tells who started the process that it is ready.
func sayListening(cmd *cobra.Command, url string) {
	if _, err := fmt.Fprintln(cmd.OutOrStdout(), "listening on", url); err != nil {
		slog.Warn("cannot write to standard output", "err", err)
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

// addProcessors lets two more threads run than there are cores. A thread that waits for the disk or for sockets
// keeps its Go processor for up to 10 ms, and so does a low-priority one that waits for a core.
var addProcessors = sync.OnceFunc(func() {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 2)
	}
})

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
		slog.Warn("cannot raise the open file limit", "err", err)
	}
}
