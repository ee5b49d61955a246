package main

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/base/config"
)

const backupKeyFlag = "backup-key-file"

// withBackupKey adds the flag that loadBackupKeys reads.
func withBackupKey(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().String(backupKeyFlag, "", "`file` with the keys of an encrypted backup location (default: $PARLEY_BACKUP_KEY_FILE)")
	return cmd
}

func loadBackupKeys(cmd *cobra.Command) (encrypted.Keys, error) {
	path, _ := cmd.Flags().GetString(backupKeyFlag) // otherwise the variable counts
	keys, err := encrypted.Load(cmp.Or(path, strings.TrimSpace(os.Getenv(config.Variable(backupKeyFlag)))))
	if err != nil {
		return nil, usagef("%w", err)
	}
	return keys, nil
}

func backupKeygenCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "keygen FILE",
		Short: "Create a key file for encrypted backups, or add a key to one",
		Long: `Add a new age key to FILE, for "parley serve --backup-key-file". A missing file is
created with mode 0600. The last key encrypts, and the others read earlier backups.

Keep a copy of the file away from the server and the backups: nothing can be restored
without it. See docs/operate/backup-encryption.md.`,
		Example: `  parley backup keygen /etc/parley/backup.key`,
		Args:    exactly(1, "one file name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			keys, err := encrypted.Generate(args[0])
			if err != nil {
				return err
			}
			if info, err := os.Stat(args[0]); err == nil && info.Mode().Perm()&0o004 != 0 {
				cmd.PrintErrf("warning: every user can read %s; restrict it with chmod 600\n", args[0])
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "added key %s to %s; keep a copy of the file elsewhere\n", keys.Newest(), args[0])
			return err
		},
	}
}
