package main

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/cluster/peer"
)

func keyCommand() *cobra.Command {
	var at keyLocation
	cmd := &cobra.Command{
		Use:   "key",
		Short: "Create, list and revoke API keys for the REST API",
		Long: `Manage the API keys that your backend and tools use to call the REST API (see
docs/backend/rest.md). The keys are stored in the data directory. The server can be running.

In a cluster the leader stores them. Pass the data directory of any running node, or --peers.`,
		Example: `  parley key create backend --scope tokens,users --data /var/lib/parley
  parley key list --data /var/lib/parley
  parley key list --peers a:7400,b:7400,c:7400 --cluster-credentials /etc/parley/cluster`,
		Args: exactly(0, "create, list or revoke"),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.PersistentFlags().StringVar(&at.data, "data", "data", "data `directory` of the server")
	cmd.PersistentFlags().StringSliceVar(&at.peers, "peers", nil, "cluster `addresses` of the nodes of a cluster; replaces --data")
	cmd.PersistentFlags().StringVar(&at.credentials, "cluster-credentials", "", "`directory` with the cluster's TLS credentials, for --peers")
	cmd.AddCommand(keyCreateCommand(&at), keyListCommand(&at), keyRevokeCommand(&at))
	return cmd
}

// keyLocation says whose API keys a command manages.
type keyLocation struct {
	data, credentials string
	peers             []string
}

// run makes a command's RunE from a function that uses the keys.
func (l *keyLocation) run(f func(cmd *cobra.Command, keys *apikeys.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		use := func(keys *apikeys.Client) error {
			keys.Warn = func(message string) { cmd.PrintErrln("warning:", message) }
			return f(cmd, keys, args)
		}
		if len(l.peers) == 0 {
			if _, err := os.Stat(l.data); errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("data directory %q does not exist; pass the server's with --data", l.data)
			}
			keys, err := apikeys.Open(cmd.Context(), l.data)
			if err != nil {
				return err
			}
			return use(keys)
		}
		credentials, err := peer.Load(l.credentials)
		if err != nil {
			return fmt.Errorf("--cluster-credentials: %w", err)
		}
		for _, address := range l.peers {
			if err := peer.CheckAddress(address, credentials); err != nil {
				return usagef("--peers: %w", err)
			}
		}
		cluster := peer.NewClient(l.peers, credentials)
		cluster.Logger = slog.New(slog.DiscardHandler) // the command's error has the reason
		defer cluster.Close()
		return use(apikeys.NewClient(cluster.Shard(0).Dial))
	}
}

const conversationsScopeNote = `The scope conversations can add any user, including the key's holder, to any group or channel.
That user then reads its new messages, and the past of a channel or a group with open history.`

func keyCreateCommand(at *keyLocation) *cobra.Command {
	scopes, tenant, allTenants := []string(nil), uint32(0), false
	cmd := &cobra.Command{
		Use:   "create NAME --scope SCOPE,...",
		Short: "Create an API key and print it; it is shown only once",
		Long: `Create an API key and print it. It is shown only once.

The scopes read and tokens give access to all messages that are not encrypted. See
docs/backend/rest.md for the table of scopes.

` + conversationsScopeNote,
		Args: exactly(1, "a name for the key"),
		RunE: at.run(func(cmd *cobra.Command, keys *apikeys.Client, args []string) error {
			wanted := make([]auth.Scope, len(scopes))
			for i, s := range scopes {
				wanted[i] = auth.Scope(s)
			}
			if slices.Contains(wanted, auth.AllTenants) {
				return usagef("%s is not a scope; pass --all-tenants", auth.AllTenants)
			}
			if allTenants {
				wanted = append(wanted, auth.AllTenants)
			}
			key, err := keys.Create(cmd.Context(), args[0], parley.TenantID(tenant), wanted...)
			if err != nil {
				return err
			}
			if k := (auth.APIKey{Scopes: wanted}); k.Allows(auth.ScopeConversations) && !k.Allows(auth.ScopeRead) && !k.Allows(auth.ScopeTokens) {
				cmd.PrintErrln(conversationsScopeNote)
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), key)
			return err
		}),
	}
	cmd.Flags().StringSliceVar(&scopes, "scope", nil, "`scopes` that the key grants: "+scopeNames())
	cmd.Flags().Uint32Var(&tenant, "tenant", 0, "`ID` of the tenant that the key can access")
	cmd.Flags().BoolVar(&allTenants, "all-tenants", false,
		"let the key access every tenant; each request then names one in the header Parley-Tenant")
	cmd.MarkFlagsMutuallyExclusive("tenant", "all-tenants")
	return cmd
}

func scopeNames() string {
	names := make([]string, len(auth.Scopes))
	for i, s := range auth.Scopes {
		names[i] = string(s)
	}
	return strings.Join(append(names, string(auth.ScopeHolds)), ", ")
}

func keyListCommand(at *keyLocation) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List API keys, without their secrets",
		Args:  exactly(0, "no arguments"),
		RunE: at.run(func(cmd *cobra.Command, client *apikeys.Client, _ []string) error {
			keys, err := client.List(cmd.Context())
			if err != nil {
				return err
			}
			if len(keys) == 0 && len(at.peers) == 0 { // any directory can be a new data directory
				cmd.PrintErrf("%q has no API keys; if you expected some, check --data\n", at.data)
			}
			out := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 0, 2, ' ', 0)
			_, err = fmt.Fprintln(out, "ID\tNAME\tTENANT\tCREATED\tSCOPES")
			for _, k := range keys {
				tenant := fmt.Sprint(k.Tenant)
				if i := slices.Index(k.Scopes, auth.AllTenants); i >= 0 {
					tenant, k.Scopes = "all", slices.Delete(k.Scopes, i, i+1)
				}
				_, failed := fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%v\n", k.ID, k.Name, tenant, k.Created.Format(time.DateOnly), k.Scopes)
				err = errors.Join(err, failed)
			}
			return errors.Join(err, out.Flush())
		}),
	}
}

func keyRevokeCommand(at *keyLocation) *cobra.Command {
	return &cobra.Command{
		Use:   "revoke ID",
		Short: "Revoke an API key; takes effect within a second",
		Args:  exactly(1, `a key ID from "parley key list"`),
		RunE: at.run(func(cmd *cobra.Command, keys *apikeys.Client, args []string) error {
			err := keys.Revoke(cmd.Context(), args[0])
			if err != nil && len(at.peers) == 0 {
				return fmt.Errorf("data directory %q: %w", at.data, err)
			}
			return err
		}),
	}
}
