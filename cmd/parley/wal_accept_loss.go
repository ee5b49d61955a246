package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/backup/walrepair"
)

func walAcceptLossCommand() *cobra.Command {
	confirm := false
	c := &cobra.Command{
		Use:   "accept-loss DIR",
		Short: "Let a standalone server start without lost log records",
		Long: `Keep the records before the first missing or corrupt one, and give up the rest. If the
log was shipped to a backup location, restore from there instead. Stop the server first,
and run this as the server's user.

The next start repeats the later erasures, revocations, bans, blocks and removals before it
serves anyone. It logs each one that it cannot repeat on a line that starts with "undone".
Messages that their own authors edited or deleted in the lost time come back as they were.

The old files move to DIR/wal.damaged. The server then starts a new incarnation, so that
clients compare their messages with its own. Without --confirm, nothing is changed.`,
		Example: `  parley wal accept-loss /var/lib/parley
  parley wal accept-loss /var/lib/parley --confirm`,
		Args: exactly(1, "a data directory"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkOwner(args[0], "wal accept-loss "+args[0]); err != nil {
				return err
			}
			r, err := walrepair.Log(vfs.Default, args[0], confirm)
			if err != nil {
				return err
			}
			next := "nothing was changed; pass --confirm to give up all later records"
			if confirm {
				next = "start the server; it repeats the later erasures, revocations and bans, and logs \"undone\" for any that it cannot\n" +
					"then delete " + r.Aside + ", which erasures do not reach"
			}
			damage, _, _ := strings.Cut(r.Damage.Error(), "; do not modify")
			kept := "nothing"
			if r.Kept > 0 {
				kept = fmt.Sprintf("up to record %d, of %s", r.Kept, time.UnixMicro(r.Time).UTC().Format(time.RFC3339))
			}
			warnings := ""
			for _, gap := range r.Gaps {
				warnings += "warning this may undo " + gap + "\n"
			}
			if warnings != "" {
				warnings += "warning start the server with its --backup-location, if it has one, to repeat what it has uploaded\n"
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "damage  %v\nkept    %s\n%s%s\n", damage, kept, warnings, next)
			return err
		},
	}
	c.Flags().BoolVar(&confirm, "confirm", false, "replace the log, instead of only reporting what would be kept")
	return c
}
