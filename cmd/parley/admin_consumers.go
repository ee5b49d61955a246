package main

import (
	"encoding/json"
	"net/http"

	"github.com/spf13/cobra"
)

func (o *operator) consumersCommand() *cobra.Command {
	return &cobra.Command{
		Use: "consumers", Short: "List the event consumers with their lag and last error, as JSON Lines", Args: exactly(0, "no arguments"),
		Example: `  parley admin events consumers | jq -c '[.name, .lag_seconds, .error]'`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var list struct{ Consumers []json.RawMessage }
			if err := o.fetch(cmd.Context(), http.MethodGet, "/events/consumers", nil, "", &list); err != nil {
				return err
			}
			return printJSONLines(o.out, list.Consumers)
		},
	}
}

func (o *operator) replayCommand() *cobra.Command {
	cursor := ""
	cmd := &cobra.Command{
		Use: "replay CONSUMER", Short: "Move an event consumer to a position, or resume a suspended one", Args: exactly(1, "a consumer's name"),
		Example: `  parley admin events replay kafka --cursor oldest  # deliver all retained events again
  parley admin events replay kafka --cursor now     # skip its backlog`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := rejectEmptyFlags(cmd, "cursor"); err != nil {
				return err
			}
			return o.call(cmd.Context(), http.MethodPost, adminPath("/events/consumers/%s/replay", args...), map[string]any{"cursor": cursor}, "")
		},
	}
	cmd.Flags().StringVar(&cursor, "cursor", "",
		"`position` to continue after: a feed cursor, an event's id, oldest or now; without it the consumer only resumes")
	return cmd
}
