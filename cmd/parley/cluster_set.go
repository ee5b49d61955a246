package main

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func clusterSetCommand() *cobra.Command {
	var t clusterTool
	changes := make(map[string]string)
	cmd := &cobra.Command{
		Use:   "set",
		Short: "Show or change the settings that a cluster keeps in its log",
		Long: `Change the settings that are given as flags, and print all of them. They apply to the
whole cluster, and the same flags of "parley serve" are ignored once it exists. Only
the command line counts here: the environment and the config file change no setting.`,
		Example: `  parley cluster set --config /etc/parley/parley.yaml
  parley cluster set --retention 90d --edit-window 15m --config /etc/parley/parley.yaml`,
		Args: exactly(0, "no arguments; give settings as flags"),
	}
	settings := pflag.NewFlagSet("settings", pflag.ContinueOnError)
	settings.Duration("edit-window", 0, "how long after sending an author can edit a message; 0 means no limit")
	settings.Duration("delete-window", 0, "how long after sending an author can delete a message for everyone; 0 means no limit")
	settings.Duration("retention", 0,
		"delete messages older than this in all conversations, permanently; at least 1h, and 0 keeps them forever")
	settings.Bool("refuse-blocked", false, "return a \"blocked\" error to blocked senders instead of a normal receipt")
	settings.Bool("events", false, "record events for the event feed, webhooks, Kafka and notifications")
	cmd.Flags().AddFlagSet(settings)
	cmd.PreRun = func(*cobra.Command, []string) { // before the environment and the config file set flags too
		settings.VisitAll(func(f *pflag.Flag) {
			if f.Changed {
				changes[f.Name] = f.Value.String()
			}
		})
	}
	return t.remote(cmd, changeTimeout, func(ctx context.Context, _ []string) error {
		if _, err := t.reach(ctx); err != nil {
			return err
		}
		var now map[string]string
		request := metaRequest{method: http.MethodGet, path: "/cluster/settings", out: &now}
		if len(changes) > 0 {
			request.method, request.in = http.MethodPatch, changes
		}
		if err := t.ask(ctx, func(ctx context.Context) error { return request.send(ctx, t.client) }); err != nil {
			return err
		}
		var text strings.Builder
		for _, name := range slices.Sorted(maps.Keys(now)) {
			_, _ = fmt.Fprintf(&text, "%-15s %s\n", name, now[name])
		}
		return t.print(now, "%s", &text)
	})
}
