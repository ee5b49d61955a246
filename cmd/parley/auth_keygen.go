package main

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/access/auth"
)

func keygenCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "keygen FILE",
		Short: "Create a key file for signing and verifying tokens",
		Long: `Create a key file with one random HS256 key, for "parley serve --keys".

The server verifies tokens with the key, and signs the tokens that you request
with "parley admin token". Your backend can also sign tokens with it. Anyone who
can read the file can sign in as any user, so it is created with mode 0600.
An existing file is never overwritten.`,
		Example: `  parley keygen keys.json
  parley serve --keys keys.json`,
		Args: exactly(1, "one file name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			keyID, err := auth.CreateKeyFile(args[0])
			if errors.Is(err, fs.ErrExist) {
				return fmt.Errorf("%s already exists and was not changed; choose another file name", args[0])
			}
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "created %s with HS256 key %s\n", args[0], keyID)
			return err
		},
	}
}
