package main

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/migrate"
)

func (o *operator) exportTenantCommand() *cobra.Command {
	var shared importFlags
	cmd := &cobra.Command{
		Use: "export-tenant DIRECTORY", Short: "Write all users, conversations and files of a tenant to a directory",
		Long: `Write a tenant, while the server runs, in the format that "parley admin migrate --from parley"
loads. The API key needs the scopes read and conversations. Deleted, expired and erased content
is never written. The command ends with a list of what else it has left out.

The directory must be new or empty. After an interruption, run the command again with the same
directory. See docs/backend/export.md.`,
		Example: `  parley admin export-tenant acme
  parley admin export-tenant --tenant 7 acme`,
		Args: exactly(1, "a directory"),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM) // to remove the temporary files
			defer stop()
			display := shared.display(cmd)
			options := migrate.ExportOptions{Dir: args[0], URL: o.url, Key: o.key, Progress: display.progress}
			if o.tenant.set {
				options.Tenant = &o.tenant.id
			}
			summary, err := migrate.ExportTenant(ctx, options)
			display.clear()
			if err != nil {
				return err
			}
			_, err = fmt.Fprint(o.out, summary)
			return err
		},
	}
	cmd.Flags().BoolVar(&shared.progress, "progress", false, "show progress on standard error (default: if it is a terminal)")
	return cmd
}
