package main

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/cluster/backups/restore"
	"github.com/parleychat/parley/tiering/object"
)

func clusterRestoreCommand() *cobra.Command {
	var t clusterTool
	var c restore.Config
	var advertise, archive, moment string
	cmd := &cobra.Command{
		Use:   "restore LOCATION",
		Short: "Restore this node's share of a cluster's backup and shipped log",
		Long: `Restore a cluster from LOCATION onto new nodes. Run this on all of --peers at the same
time, with empty data directories and the configuration that the nodes will use. Each
node fetches only its share of the shards. The commands reach each other on their cluster
addresses, and together repeat later erasures and revocations. Then start "parley serve"
on every node; a shard serves once a majority of its replicas has a copy.

If the command is interrupted, run it again wherever it has not succeeded: it resumes.
See docs/reference/backups.md.`,
		Example: `  parley cluster restore s3://chat-backup/parley --config /etc/parley/parley.yaml
  parley cluster restore s3://chat-backup/parley --config /etc/parley/parley.yaml --to 2026-12-24T18:00:00Z`,
		Args: exactly(1, "a backup location"),
	}
	f := cmd.Flags()
	f.StringVar(&c.Data, "data", "data", "empty data `directory` of this node")
	f.StringVar(&c.ClusterListen, "cluster-listen", "", "cluster `address` on which this node will listen, as HOST:PORT, or PORT for loopback")
	f.StringVar(&advertise, "cluster-advertise", "", "this node's `address` in --peers (default: the one that matches --cluster-listen)")
	f.StringVar(&c.Zone, "zone", "", "`name` of this node's availability zone or rack")
	f.IntVar(&c.Replicas, "replicas", 0, "`number` of nodes that hold each shard (default: all --peers with one shard, and otherwise 3)")
	f.StringVar(&archive, "archive", "", "`location` of the cluster's --archive; needed if an erased user has archived messages")
	f.StringVar(&c.Backup, "backup", "", "restore the backup with this `ID` (see \"parley backup list\") and replay no log")
	f.StringVar(&moment, "to", "",
		"replay the log up to this `time`, such as 2026-12-24T18:00:00Z (default: all that was shipped)")
	f.BoolVar(&c.AllowIncomplete, "allow-incomplete", false, "restore each shard as far as its shipped log goes, although others go further")
	f.BoolVar(&c.SkipRevocations, "skip-revocations", false,
		"do not repeat later deletions of conversations and messages, revocations of devices and invitations, "+
			"bans, blocks, leaves, removals, demotions and stricter settings; "+
			"holds are still repeated, and erased users and revoked API keys stay out")
	f.DurationVar(&c.Timeout, "timeout", 10*time.Minute, "how long to wait for a node that does not take part")
	return t.local(withBackupKey(cmd), func(ctx context.Context, args []string) (err error) {
		if moment != "" {
			c.To, err = time.Parse(time.RFC3339, moment)
			if err != nil {
				return usagef("--to (%q) must be an RFC 3339 time such as 2026-12-24T18:00:00Z", moment)
			} else if c.Backup != "" {
				return usagef("--to cannot be combined with --backup; remove one")
			}
		}
		if err := positive("timeout", c.Timeout); err != nil {
			return err
		}
		if c.ClusterListen == "" {
			return usagef("set --cluster-listen and --peers as this node will use them")
		}
		c.Addresses, err = foundingAddresses(c.ClusterListen, advertise, t.peers)
		if err != nil {
			return usagef("%w", err)
		}
		if archive != "" {
			c.Archive, err = object.Open(archive)
			if err != nil {
				return usagef("--archive: %w", err)
			}
			defer func() { _ = c.Archive.Close() }() // it was only read
		}
		report := progress(cmd.ErrOrStderr())
		c.Credentials, c.Logger, c.Progress = t.credentials, slog.Default(), func(step string, done, total int64) {
			if total == 0 {
				report(step, "")
			} else {
				report(step, inUnits(done)+" of "+inUnits(total))
			}
		}
		defer syscall.Umask(syscall.Umask(0o077)) // the directory may exist, and be open to others
		return withBackups(cmd, args[0], func(ctx context.Context, s object.Store) error {
			c.From = s
			done, err := restore.Run(ctx, c)
			if err != nil {
				return err
			}
			return t.print(done, "%s", describeRestored(done, c.Data))
		})
	})
}

func describeRestored(done *restore.Result, data string) string {
	text := fmt.Sprintf("cluster  %s\nbackup   %s\nuntil    %s\nshards   %d; on this node: %s\n",
		done.Cluster, done.Backup, done.Until.Format(time.RFC3339Nano), done.Shards, orDash(strings.Trim(fmt.Sprint(done.Own), "[]")))
	text += "log      " + done.DescribeEnd() + "\n"
	if done.Revocations > 0 {
		text += fmt.Sprintf("revoked  %d later revocations, bans, blocks, removals and other changes\n", done.Revocations)
	}
	for _, what := range done.NotKept {
		text += "undone   " + what + "\n"
	}
	return text + data + " is restored; start it with \"parley serve --peers\"\n"
}
