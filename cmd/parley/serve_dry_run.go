package main

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/node"
	"github.com/parleychat/parley/tiering/object"
)

// checkOnly finishes serve --check.
func checkOnly(cmd *cobra.Command, c node.Config, cluster *clusterFlags) error {
	warnAboutSettings(cmd)
	if cmd.Flags().Changed("sessions") {
		raiseDescriptors()
		resourcesOfProcess(0, 1, true, &c.Front).warnAboutSessions(c.Gateway.SessionsMax, slog.Default())
	}
	gateways, _ := cmd.Flags().GetInt("gateways") // 0 for a command without the flag
	fitStoreMemory(&c, cmd.Flags(), besideGateways(memoryOf(cmd.Flags()).bytes, gateways), slog.Default())
	fitDisk(&c, cmd.Flags(), volumesOf(c.Data), slog.Default())
	check := c.Check
	if replica := cluster.config; len(replica.Peers) > 0 {
		replica.Config = c
		check = replica.Check
		if warning := placement.FoundingWarning(replica.Shards, len(replica.Peers)); warning != "" && !member.IsNode(c.Data) {
			slog.Warn(warning)
		}
	}
	if err := check(); err != nil {
		return err
	}
	if err := checkDirectories(cmd.Flags()); err != nil {
		return err
	}
	if err := c.CheckIssuer(cmd.Context()); errors.Is(err, auth.ErrProviderUnreachable) {
		slog.Warn("the issuer was not checked", "err", err) // a check must also pass on a machine without network access
	} else if err != nil {
		return err
	}
	if err := c.CheckCalls(cmd.Context()); err != nil {
		return err
	}
	_, err := fmt.Fprintln(cmd.OutOrStdout(), "the configuration is valid")
	return err
}

// openObjects opens an object store. With --check it leaves a directory alone, which opening
// would create and clean. Opening a bucket sends no request.
func (s *storeFlags) openObjects(location string) (object.Store, error) {
	dir := strings.TrimPrefix(location, "file://")
	if !s.check || strings.Contains(dir, "://") {
		return object.Open(location)
	}
	if dir != location && (!strings.HasPrefix(dir, "/") || strings.Contains(dir, "?")) {
		return nil, fmt.Errorf("a directory URL must have the form file:///path, not %s", location)
	}
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return nil, fmt.Errorf("%s is not a directory", dir)
	}
	return nil, nil //nolint:nilnil // a check uses no store
}
