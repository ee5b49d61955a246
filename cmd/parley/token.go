package main

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

func tokenCommand() *cobra.Command {
	data, ttl, tenant := "", time.Duration(0), uint32(0)
	cmd := &cobra.Command{
		Use:   "token USER --data DIR",
		Short: "Print a user token signed with the development key",
		Long: `Print a token for USER, signed with the development key that "parley serve --dev"
creates in the data directory. For a server that runs with --keys, use
"parley admin token" instead.`,
		Example: "  parley token ann --data data --ttl 1h",
		Args:    exactly(1, "one user"),
		RunE: func(cmd *cobra.Command, args []string) error {
			token, err := signDevelopmentToken(data, auth.Claims{
				Tenant: parley.TenantID(tenant), Subject: args[0], Expires: time.Now().Add(ttl),
			})
			if err != nil {
				return err
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), token)
			return err
		},
	}
	cmd.Flags().StringVar(&data, "data", "data", "data directory of the development server")
	cmd.Flags().DurationVar(&ttl, "ttl", 24*time.Hour, "token lifetime")
	cmd.Flags().Uint32Var(&tenant, "tenant", 0, "tenant ID of the user")
	return cmd
}

// signDevelopmentToken signs with the development key of a data directory. It creates no key, because a server
// that runs with other keys would refuse its tokens. The token names even tenant 0, for --require-tenant.
func signDevelopmentToken(data string, c auth.Claims) (string, error) {
	file := filepath.Join(data, auth.DevelopmentKeyFile)
	if _, err := os.Stat(file); err != nil {
		return "", fmt.Errorf("no development key: %w; check --data, or run `parley admin token %s` "+
			"if the server runs with --keys instead of --dev", err, c.Subject)
	}
	signer, err := auth.Open(file, auth.Options{RequireTenant: true})
	if err != nil {
		return "", err
	}
	defer signer.Close()
	return signer.Sign(c)
}
