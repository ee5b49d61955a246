package main

import (
	"net/http"

	"github.com/spf13/cobra"
)

func (o *operator) holdCommand() *cobra.Command {
	var release bool
	cmd := &cobra.Command{
		Use: "hold CONVERSATION", Short: "Keep a conversation's messages from being deleted or expiring; needs the scope holds",
		Args: exactly(1, "a conversation ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			method := http.MethodPut
			if release {
				method = http.MethodDelete
			}
			return o.call(cmd.Context(), method, adminPath("/conversations/%s/hold", args...), nil, "")
		},
	}
	cmd.Flags().BoolVar(&release, "release", false, "end the hold; overdue messages then expire, and waiting erasures are completed")
	return cmd
}
