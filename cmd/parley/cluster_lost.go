package main

import (
	"encoding/json"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/cluster/diverged"
)

func clusterLostCommand() *cobra.Command {
	var from string
	cmd := &cobra.Command{
		Use:   "lost DIR",
		Short: "Print the messages that a diverged replica has kept",
		Long: `Print the messages in DIR, one of the directories in DATA/diverged, as one JSON object a line.
A node keeps such a directory when the other replicas have lost messages that it has, as after
a rollback of a disk. The node can be running.

The output has each message as it was sent, also if the cluster still has it or it was deleted
later. Set --since to the time of the snapshot to which the disk was rolled back.`,
		Example: `  parley cluster lost /var/lib/parley/diverged/shard-0-20260301T120000Z --since 2026-03-01T03:00:00Z`,
		Args:    exactly(1, "a directory in DATA/diverged"),
		RunE: func(cmd *cobra.Command, args []string) error {
			since, err := time.Parse(time.RFC3339, from)
			if err != nil && from != "" {
				return usagef("--since (%s) must be a time such as 2026-03-01T03:00:00Z", from)
			}
			out := json.NewEncoder(cmd.OutOrStdout())
			logger := slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), &slog.HandlerOptions{Level: slog.LevelWarn}))
			return diverged.Read(cmd.Context(), args[0], since, logger, func(m diverged.Message) error { return out.Encode(m) })
		},
	}
	cmd.Flags().StringVar(&from, "since", "", "print only the messages from this `time` on, in RFC 3339 (default: all)")
	return cmd
}
