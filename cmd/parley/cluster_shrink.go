package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/base/config"
	"github.com/parleychat/parley/internal/cluster/resize"
)

func clusterShrinkCommand() *cobra.Command {
	var t clusterTool
	to, replicas, current, only, ifInstalled := 0, 0, 0, "", false
	cmd := &cobra.Command{
		Use:   "shrink --to N",
		Short: "Retire all nodes but the first N of --peers",
		Long: `Retire every node that is not among the first N addresses of --peers: move its replicas
to the remaining nodes, or with one shard on all nodes remove it from the voters. The
command returns when the retired nodes can be stopped, and does nothing if there are none.
It changes nothing if the remaining nodes could not hold every shard's replicas, or would
lack a reachable majority. If it is interrupted, run it again.

A retired node deletes its replicas and keeps running. It does not join again, even with
--cluster-join, until all other nodes have restarted without it in their --peers.
Retired and drained nodes among the first N are added again, so a larger N undoes a shrink.`,
		Example: `  parley cluster shrink --to 3 --config /etc/parley/parley.yaml`,
		Args:    exactly(0, "no arguments"),
	}
	f := cmd.Flags()
	f.IntVar(&to, "to", 0, "`number` of nodes that remain")
	f.IntVar(&replicas, "replicas", 0, "the nodes' own --replicas, if they set that `number`; a single shard then keeps its number of copies")
	f.IntVar(&current, "current-size", 0,
		"`number` of nodes that are installed; if it is at most --to, the command exits with 0 when the cluster is down")
	f.BoolVar(&ifInstalled, "if-installed", false, "do nothing unless --current-size is set, as in a hook before the first installation")
	f.StringVar(&only, "only", "", "retire only the nodes whose address matches this `pattern`, in which * stands for any text")
	t.remote(cmd, changeTimeout, func(ctx context.Context, _ []string) error {
		if _, err := path.Match(only, ""); err != nil {
			return usagef("--only (%s): %w", only, err)
		}
		if to < 1 || to > len(t.peers) {
			return usagef("--to (%d) must be from 1 to the number of addresses in --peers, %d", to, len(t.peers))
		}
		if len(slices.Compact(slices.Sorted(slices.Values(t.peers)))) < len(t.peers) {
			return usagef("--peers lists an address twice")
		}
		c := resize.Cluster{Client: t.client, Peers: t.peers[:to], Replicas: replicas, Size: current, Only: only}
		done, err := c.Shrink(ctx, t.timeout, progress(cmd.ErrOrStderr()))
		switch {
		case errors.Is(err, resize.ErrDown):
			_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "warning: %v\n", err)
			return t.print(done, "nothing was changed; run the command again once the cluster is up\n")
		case err != nil:
			return err
		case len(done.Retired)+len(done.Readmitted) == 0:
			return t.print(done, "nothing to do\n")
		case len(done.Retired) > 0 && to < 3:
			_, _ = fmt.Fprintln(cmd.ErrOrStderr(), "warning: with fewer than 3 nodes, the cluster is unavailable if any of them fails")
		}
		return t.print(done, "retired: %s; added again: %s\n",
			orDash(strings.Join(done.Retired, ", ")), orDash(strings.Join(done.Readmitted, ", ")))
	})
	shrink := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		// This comes before the credentials are loaded, which a first installation does not have yet.
		if ifInstalled && !f.Changed("current-size") && os.Getenv(config.Variable("current-size")) == "" {
			t.out = cmd.OutOrStdout()
			return t.print(resize.Shrunk{Retired: []string{}, Readmitted: []string{}}, "nothing to do: no cluster is installed\n")
		}
		return shrink(cmd, args)
	}
	return cmd
}
