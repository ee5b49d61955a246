package main

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

func (o *operator) eraseTenantCommand() *cobra.Command {
	dryRun := false
	cmd := &cobra.Command{
		Use: "erase-tenant TENANT", Short: "Permanently erase all users and conversations of a tenant", Args: exactly(1, "a tenant's number"),
		Long: `Delete all conversations of a tenant, erase its users, and check that none is left. The
command reads the tenant's number again from standard input before it changes anything. If
it is interrupted, run it again. It stops if a conversation is on hold.

It needs a key for all tenants with the scopes read, conversations and users. A valid token
creates its user again, so stop issuing the tenant's tokens first. See docs/backend/tenants.md.`,
		Example: `  parley admin erase-tenant 7 --dry-run
  echo 7 | parley admin erase-tenant 7`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.chooseErased(args[0]); err != nil {
				return err
			}
			return o.eraseTenant(cmd, dryRun)
		},
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only count what would be erased, and look for holds")
	return cmd
}

func (o *operator) eraseTenant(cmd *cobra.Command, dryRun bool) error {
	e, number := &tenantEraser{api: o}, o.tenant.String()
	found, err := e.survey(cmd.Context())
	if err != nil {
		return err
	}
	summary := fmt.Sprintf("Tenant %s has no users and no conversations.", number)
	for _, t := range found.Tenants { // at most one
		summary = fmt.Sprintf("Tenant %s has %d users, %d conversations and %d messages.", number, t.Users, t.Conversations, t.Messages)
	}
	if dryRun {
		_, err := fmt.Fprintln(o.out, summary, "Dry run: nothing was erased.")
		return err
	}
	cmd.PrintErrf("%s An erasure cannot be undone.\nType the tenant's number again: ", summary)
	typed, _ := bufio.NewReader(io.LimitReader(cmd.InOrStdin(), 64)).ReadString('\n') // the last line needs no end
	if strings.TrimSpace(typed) != number {
		return fmt.Errorf("expected %s on standard input, got %q; nothing was erased", number, strings.TrimSpace(typed))
	}
	cmd.PrintErrln()
	if err := e.erase(cmd.Context(), func(progress string) { cmd.PrintErrln(progress) }); err != nil {
		return fmt.Errorf("%w\nstopped after %d conversations and %d users; run the command again to continue",
			err, e.conversations.Load(), e.users.Load())
	}
	within := time.Duration(found.EraseWithin) * time.Second
	deadline := time.Now().Add(within).UTC().Format(time.RFC3339)
	_, err = fmt.Fprintf(o.out, erasedTenant, e.conversations.Load(), e.users.Load(), number, deadline, within)
	return err
}

const erasedTenant = `Erased %d conversations and %d users. Tenant %s has none left.

What remains on disk, and until when:
  Texts, names and files         until %s (--erase-within %v),
                                 plus the time that the server still needs to purge the conversations
  Replaced archive objects       for --archive-keep after that
  Backups                        until they are pruned
  Events: IDs and external IDs   until they are trimmed (--events-retention)
  Audit records, without names   until --audit-retention has passed
  Reports, emptied               permanently; open ones stay open until you close them
  Random IDs and message times   permanently

"parley tier verify --deep TEXT" shows whether a text is gone.
A token that is still valid creates its user again: repeat this command after the last one
has expired. Revoke any API key of this tenant with "parley key revoke".
`

// chooseErased sets the tenant from the command's argument.
func (o *operator) chooseErased(text string) error {
	var named tenantFlag
	if err := named.Set(text); err != nil {
		return usagef("invalid tenant %q: %w", text, err)
	}
	if o.tenant.set && o.tenant != named {
		return usagef("--tenant (%s) differs from the tenant to erase (%s)", &o.tenant, text)
	}
	if !strings.HasPrefix(o.key, allTenantsPrefix) {
		return usagef(`erase-tenant needs an API key from "parley key create --all-tenants"; this key belongs to one tenant`)
	}
	o.tenant = named
	return nil
}
