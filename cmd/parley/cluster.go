package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/base/config"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/shard"
)

func clusterCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Create, inspect and change a replicated cluster",
		Long: `Manage a cluster of replicated nodes. See docs/operate/cluster.md and docs/operate/sharding.md.

The commands that talk to a running cluster need --peers, and --cluster-credentials
unless it runs on loopback. Like the server, they also read these from PARLEY_PEERS,
PARLEY_CLUSTER_CREDENTIALS and the --config file. Progress goes to standard error.`,
		Example: `  parley cluster credentials /etc/parley/cluster
  parley cluster status --config /etc/parley/parley.yaml
  parley cluster add 10.0.0.4:7400 --config /etc/parley/parley.yaml`,
		Args: exactly(0, "one of the commands below"),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(clusterCredentialsCommand(), clusterInitCommand(), clusterRestoreCommand(), clusterStatusCommand(),
		clusterAddCommand(), clusterRemoveCommand(), clusterShrinkCommand(), clusterTransferCommand(), clusterSetCommand(),
		clusterSplitCommand(), clusterMoveCommand(), clusterDrainCommand(),
		clusterRebalanceCommand(), clusterPauseCommand(), clusterRepairCommand(),
		clusterRecoverCommand(), clusterLostCommand())
	return cmd
}

// clusterTool is what the subcommands of parley cluster share.
type clusterTool struct {
	json        bool
	peers       []string
	credentials string
	timeout     time.Duration
	perShard    bool // the command has --shard
	shard       int  // negative unless that is set

	out    io.Writer
	tls    *peer.Credentials // nil on loopback
	client *peer.Client
}

// local makes cmd call run with its flags completed from the environment and the config
// file, and with a context that ends on a signal.
func (t *clusterTool) local(cmd *cobra.Command, run func(ctx context.Context, args []string) error) *cobra.Command {
	f := cmd.Flags()
	addConfigFlag(f)
	f.BoolVar(&t.json, "json", false, "print the result as JSON")
	f.StringSliceVar(&t.peers, "peers", nil, "cluster `addresses` (HOST:PORT) of the nodes")
	f.StringVar(&t.credentials, "cluster-credentials", "",
		"`directory` with the cluster's TLS credentials (default: plain TCP, on loopback only)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		sources, err := config.Load(cmd.Flags(), configSchema(cmd))
		if err != nil {
			return fmt.Errorf("%w: %w", errUsage, err)
		}
		t.tls, err = peer.Load(t.credentials)
		if err != nil {
			return sources.Explain(fmt.Errorf("--cluster-credentials: %w", err))
		}
		for _, address := range t.peers {
			if err := peer.CheckAddress(address, t.tls); err != nil {
				return sources.Explain(usagef("--peers: %w", err))
			}
		}
		ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
		defer stop()
		t.out = cmd.OutOrStdout()
		return sources.Explain(run(ctx, args))
	}
	return cmd
}

// remote is local for a command that needs a client.
func (t *clusterTool) remote(cmd *cobra.Command, timeout time.Duration, run func(ctx context.Context, args []string) error) *cobra.Command {
	cmd.Flags().DurationVar(&t.timeout, "timeout", timeout, "how long to wait for each answer from the cluster")
	return t.local(cmd, func(ctx context.Context, args []string) error {
		if len(t.peers) == 0 {
			return usagef("set --peers to the cluster address of at least one node")
		}
		if err := positive("timeout", t.timeout); err != nil {
			return err
		}
		t.client = peer.NewClient(t.peers, t.tls)
		t.client.Logger = slog.New(slog.DiscardHandler) // the command's error has the reason
		defer t.client.Close()
		return run(ctx, args)
	})
}

// changeTimeout is the default --timeout of the commands that need a leader.
const changeTimeout = 30 * time.Second

// ask makes one request within --timeout.
func (t *clusterTool) ask(ctx context.Context, request func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	err := request(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf(`no result after %s; the change may still take effect, so check "parley cluster status"; `+
			`if a majority of the nodes is lost, see docs/operate/recovery.md: %w`,
			formatValue(t.timeout), err)
	}
	return err
}

// statusTimeout limits a status request that only prepares or follows a change, so that an
// unreachable node does not delay that for long.
const statusTimeout = 5 * time.Second

func (t *clusterTool) status(ctx context.Context, limit time.Duration) (*peer.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, min(limit, t.timeout))
	defer cancel()
	if !t.perShard || t.shard < 0 {
		return t.client.Status(ctx)
	}
	m, err := t.client.AwaitMap(ctx)
	if err != nil {
		return nil, fmt.Errorf("no node of the cluster answers: %w", err)
	} else if t.shard >= m.Partitions() {
		return nil, usagef("--shard (%d) must be less than the number of partitions, %d", t.shard, m.Partitions())
	}
	return t.client.Shard(shard.ID(t.shard)).Status(ctx)
}

// reach returns the status before a change. It asks slow nodes again until --timeout, but fails at
// once where waiting would not help, as with a wrong certificate.
func (t *clusterTool) reach(ctx context.Context) (*peer.Status, error) {
	for end := time.Now().Add(t.timeout); ; {
		s, err := t.status(ctx, statusTimeout)
		slow := errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)
		if !slow || time.Now().After(end) || !timing.Sleep(ctx, 100*time.Millisecond) {
			return s, err
		}
	}
}

func (t *clusterTool) addShardFlag(cmd *cobra.Command) {
	t.perShard = true
	cmd.Flags().IntVar(&t.shard, "shard", -1, "`ID` of a shard, which is its first partition")
	cmd.Flags().Lookup("shard").DefValue = "0" // so that the help shows no default
}

// print writes the result of a command: value with --json, and otherwise the text.
func (t *clusterTool) print(value any, format string, args ...any) error {
	if t.json {
		out := json.NewEncoder(t.out)
		out.SetIndent("", "  ")
		return out.Encode(value)
	}
	_, err := fmt.Fprintf(t.out, format, args...)
	return err
}

// progress returns a function that reports the steps of a long command: each new step at once,
// and its details every two seconds.
func progress(to io.Writer) func(step, detail string) {
	last, lastStep, lastDetail := time.Time{}, "", ""
	return func(step, detail string) {
		detailDue := detail != lastDetail && time.Since(last) >= 2*time.Second
		if step != lastStep || detailDue {
			last, lastStep, lastDetail = time.Now(), step, detail
			if detail != "" {
				step += ": " + detail
			}
			_, _ = fmt.Fprintln(to, step) // the command goes on without a reader
		}
	}
}

func clusterCredentialsCommand() *cobra.Command {
	var t clusterTool
	renew := false
	cmd := &cobra.Command{
		Use:   "credentials DIR",
		Short: "Create the TLS credentials that nodes, gateways and these commands use",
		Long: `Create a certificate authority (CA) and a certificate in DIR. Copy ca.crt, tls.crt and
tls.key to every node and gateway, and pass their directory as --cluster-credentials.
Whoever has these files can read and change all data. Only --renew needs ca.key.`,
		Example: `  parley cluster credentials /etc/parley/cluster`,
		Args:    exactly(1, "a directory"),
		RunE: func(cmd *cobra.Command, args []string) error {
			create := peer.Create
			if renew {
				create = peer.Renew
			}
			if err := create(args[0]); errors.Is(err, os.ErrExist) {
				return fmt.Errorf("%w; choose another directory, or pass --renew for a new certificate from the same CA", err)
			} else if err != nil {
				return err
			}
			c, err := peer.Load(args[0])
			if err != nil {
				return err
			}
			t.out = cmd.OutOrStdout()
			return t.print(map[string]any{"directory": args[0], "expires": c.Expires()},
				"wrote the credentials to %s; the certificate expires on %s\n", args[0], c.Expires().Format(time.DateOnly))
		},
	}
	cmd.Flags().BoolVar(&t.json, "json", false, "print the result as JSON")
	cmd.Flags().BoolVar(&renew, "renew", false,
		"replace tls.crt and tls.key by new ones from the CA in DIR; running processes load them without a restart")
	return cmd
}

func orDash(text string) string { return cmp.Or(text, "-") }
