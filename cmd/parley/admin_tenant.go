package main

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

const (
	allTenantsPrefix = "parley_all_"
	tenantHelp       = "`number` of the tenant to act on; needs an API key from \"parley key create --all-tenants\""
)

// tenantFlag is a tenant's number, or none. Unlike an integer flag, it does not read 010 as 8.
type tenantFlag struct {
	id  uint32
	set bool
}

// Set implements pflag.Value.
func (f *tenantFlag) Set(text string) error {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil || strconv.FormatUint(n, 10) != text {
		return errors.New("expected an integer from 0 to 4294967295, without leading zeros")
	}
	*f = tenantFlag{uint32(n), true}
	return nil
}

// String implements pflag.Value.
func (f *tenantFlag) String() string {
	if !f.set {
		return ""
	}
	return strconv.FormatUint(uint64(f.id), 10)
}

// Type implements pflag.Value.
func (*tenantFlag) Type() string { return "tenant" }

// checkTenant requires that --tenant and a key for all tenants come together.
func (o *operator) checkTenant(cmd *cobra.Command) error {
	forAll := strings.HasPrefix(o.key, allTenantsPrefix)
	optional := cmd.Name() == "admin" || cmd.Name() == "usage" || cmd.Name() == "erase-tenant"
	switch {
	case o.tenant.set && o.key != "" && !forAll:
		return usagef(`--tenant needs an API key from "parley key create --all-tenants"; this key belongs to one tenant`)
	case !o.tenant.set && forAll && !optional:
		return usagef("the API key is for all tenants; choose one with --tenant")
	}
	return nil
}

func (o *operator) usageCommand() *cobra.Command {
	since := ""
	cmd := &cobra.Command{
		Use: "usage", Short: "Count the users, conversations and messages of each tenant", Args: exactly(0, "no arguments"),
		Long: `Count the users, conversations and messages of the key's tenant. With a key for all
tenants and without --tenant, count those of every tenant. It needs the scope read.`,
		Example: `  parley admin usage --since 2027-01-01 | jq -c '.tenants[]'`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			query := url.Values{}
			if day, err := time.Parse(time.DateOnly, since); err == nil {
				query.Set("since", day.Format(time.RFC3339))
			} else if cmd.Flags().Changed("since") {
				query.Set("since", since)
			}
			return o.call(cmd.Context(), http.MethodGet, "/usage?"+query.Encode(), nil, "")
		},
	}
	cmd.Flags().StringVar(&since, "since", "", "count the users seen since this `date` (UTC) or RFC 3339 time (default: 30 days ago)")
	return cmd
}
