package main

import (
	"net/http"
	"time"

	"github.com/spf13/cobra"
)

func (o *operator) suspendCommand() *cobra.Command {
	var duration time.Duration
	var reason string
	cmd := &cobra.Command{
		Use: "suspend USER", Short: "Disconnect a user and reject their tokens until they are reinstated", Args: exactly(1, "a user name"),
		Example: `  parley admin suspend bob --for 72h --reason "Spam in three groups"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			path, terms := adminPath("/users/%s/suspension", args...), map[string]any{}
			if cmd.Flags().Changed("for") {
				if err := positive("for", duration); err != nil {
					return err
				}
				terms["until"] = time.Now().Add(duration)
			}
			if reason != "" {
				terms["reason"] = reason
			}
			if len(terms) == 0 {
				return o.call(cmd.Context(), http.MethodPut, path, nil, "")
			}
			return o.call(cmd.Context(), http.MethodPut, path+"/terms", terms, "")
		},
	}
	cmd.Flags().DurationVar(&duration, "for", 0, "reinstate the user after this `duration` (default: never)")
	cmd.Flags().StringVar(&reason, "reason", "", "`text` that tells other moderators why the user is suspended")
	return cmd
}
