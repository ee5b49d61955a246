package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/cobra"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/cluster/backups/shipping"
	"github.com/parleychat/parley/internal/cluster/backups/unattended"
	"github.com/parleychat/parley/node"
	"github.com/parleychat/parley/tiering/object"
)

func backupCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup",
		Short: "Create, verify and restore backups",
		Long: `Back up a data directory to LOCATION, which is a directory or s3://BUCKET/PREFIX.
Use a separate location for each data directory. See docs/operate/backup.md.`,
		Example: `  parley backup create /mnt/backups --data /var/lib/parley
  parley backup list /mnt/backups
  parley backup restore /mnt/backups /var/lib/parley-restored`,
		Args: exactly(0, "create, log, list, verify, restore, prune or keygen"),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(backupCreateCommand(), backupLogCommand(), backupListCommand(), backupVerifyCommand(), backupRestoreCommand(), backupPruneCommand())
	for _, sub := range cmd.Commands() {
		withBackupKey(sub)
	}
	cmd.AddCommand(backupKeygenCommand())
	return cmd
}

// withBackups opens the place of backups, and ends what is done there when the user wants it.
func withBackups(cmd *cobra.Command, at string, do func(ctx context.Context, s object.Store) error) error {
	keys, err := loadBackupKeys(cmd)
	if err != nil {
		return err
	}
	scratch, _ := cmd.Flags().GetString("data") // the commands that upload files have the flag
	if cmd.Name() == "restore" {                // of a cluster, if it has that flag
		warnOfRootRestore(scratch)
	}
	s, err := openLocation(cmd, at)
	if err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if err := object.ProbeList(ctx, s); errors.Is(err, object.ErrUnavailable) {
		slog.Warn("backup location is unavailable; retrying", "err", err)
	} else if err != nil {
		return errors.Join(fmt.Errorf("cannot use the backup location: %w", err), s.Close())
	}
	return errors.Join(do(ctx, keys.Wrap(s, scratch)), s.Close())
}

// tellBytes logs how far something is, each ten seconds.
func tellBytes(what string) func(done, total int64) {
	last := time.Now()
	return func(done, total int64) {
		if time.Since(last) >= 10*time.Second {
			last = time.Now()
			slog.Info(what, "done", inUnits(done), "of", inUnits(total))
		}
	}
}

// inUnits is a number of bytes for people.
func inUnits(n int64) string {
	for _, u := range units {
		if n >= 10*u.bytes {
			return fmt.Sprintf("%d %s", n/u.bytes, u.name)
		}
	}
	return fmt.Sprintf("%d B", n)
}

func backupCreateCommand() *cobra.Command {
	from, rate, fresh, uploadRevocations := "", size(0), false, true
	cmd := &cobra.Command{
		Use:   "create LOCATION",
		Short: "Create a backup, even while the server runs",
		Long: `Create an incremental backup: files that an earlier backup uploaded are not uploaded
again. The server can keep running. Run this on its machine, as its user. In a cluster,
run it on any node: the backup has every shard, and all nodes can use the same location.
Nodes whose --backup-location is LOCATION upload their shards themselves, and ship their
logs. Otherwise this node fetches the files, and uploads later erasures and revocations.

Unless you pass --new, the command fails in two cases: the location is empty although
this data directory has been backed up before (its disk may not be mounted), or the
latest backup there belongs to another store.

A corrupt file is taken from an earlier backup. If none has it intact, the exit status
is 1, but the backup is still made unless the file belongs to the catalogue.`,
		Example: `  parley backup create s3://backups/parley --data /var/lib/parley --rate 50MiB`,
		Args:    exactly(1, "a backup location"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cmp.Or(checkUser(from), checkLocationOwner(args[0])); err != nil {
				return err
			}
			return withBackups(cmd, args[0], func(ctx context.Context, s object.Store) error {
				if !fresh {
					if err := unattended.CheckMounted(ctx, s, args[0], from); err != nil {
						return err
					}
				}
				b, failed := unattended.Create(ctx, s, unattended.CreateOptions{
					CreateOptions: backup.CreateOptions{Rate: int64(rate), Progress: tellBytes("creating backup")},
					Data:          from, Location: args[0], Logger: slog.Default(), New: fresh, UploadRevocations: uploadRevocations,
				})
				if b == nil {
					return failed
				}
				files, bytes := b.Sent()
				_, err := fmt.Fprintf(cmd.OutOrStdout(), "backup   %s\nholds    %d files, %s\nsent     %d files, %s\nnewest   %s\n",
					b.ID, len(b.Files), inUnits(b.Size()), files, inUnits(bytes), b.Newest.Format(time.RFC3339))
				if len(b.Shards) > 0 && err == nil {
					_, err = fmt.Fprintf(cmd.OutOrStdout(), "shards   %d\n", len(b.Shards))
				}
				if b.Key != "" && err == nil {
					_, err = fmt.Fprintf(cmd.OutOrStdout(), "key      %s\n", b.Key)
				}
				if n := unattended.Shipping(b); n > 0 && err == nil {
					_, err = fmt.Fprintf(cmd.OutOrStdout(), "log      shipped for %d of %d shards\n", n, len(b.Shards))
				}
				return errors.Join(failed, err)
			})
		},
	}
	cmd.Flags().StringVar(&from, "data", "data", "data `directory` of the server")
	cmd.Flags().BoolVar(&fresh, "new", false, "start a new series of backups in a location that is empty or was used by another store")
	cmd.Flags().BoolVar(&uploadRevocations, "upload-revocations", true,
		"on a cluster node, let the server upload later erasures and revocations to this location")
	cmd.Flags().Var(&rate, "rate", "maximum bytes read per second; uploaded files are read two or three times, and 0 means no limit")
	return cmd
}

// printShipped says how far a cluster's log continues a backup, if it does.
func printShipped(ctx context.Context, out io.Writer, s object.Store, b *backup.Backup) error {
	until, gap, err := b.Shipped(ctx, s)
	if err != nil || until.IsZero() {
		return err
	}
	note := ""
	if gap {
		note = "; it has a gap, so make a new backup"
	}
	_, err = fmt.Fprintf(out, "\nThe log of all shards is shipped until %s%s\n", until.Format(time.RFC3339), note)
	return err
}

// checkUser refuses root where the store is another user's. What root makes, in the folder and in
// the place, that user can not open: neither his next backup could, nor his server.
func checkUser(from string) error { return checkOwner(from, "backup") }

// checkOwner is checkUser for any command.
func checkOwner(from, command string) error {
	// A node need not have shard 0.
	return refuseRoot(from, cmp.Or(otherOwner(filepath.Join(from, "catalogue")), otherOwner(filepath.Join(from, "cluster.json"))), command)
}

func backupLogCommand() *cobra.Command {
	from, o := "", backup.LogOptions{Files: node.Restored{}.Files}
	revocationsOnly := false
	cmd := &cobra.Command{
		Use:   "log LOCATION",
		Short: "Upload the log continuously, for point-in-time recovery",
		Long: `Follow the write-ahead log and upload new records every few seconds until stopped.
The server never waits for the upload. Run this on its machine, as its user, in
addition to regular backups.

A server with --backup-location ships its log itself, and needs no such process.
On a cluster node this works only with --revocations-only, which uploads erasures and
revocations. Use that if the server itself cannot write to the location, and with
--once on a stopped node before a restore.`,
		Example: `  parley backup log /mnt/backups --data /var/lib/parley`,
		Args:    exactly(1, "a backup location"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cmp.Or(checkUser(from), checkLocationOwner(args[0])); err != nil {
				return err
			}
			if err := backup.CheckStandalone(vfs.Default, from); err != nil && !revocationsOnly {
				return err
			}
			return withBackups(cmd, args[0], func(ctx context.Context, s object.Store) error {
				if err := unattended.CheckMounted(ctx, s, args[0], from); err != nil {
					return err
				}
				if revocationsOnly {
					return shipping.SendRevocations(ctx, s, from, o)
				}
				lock, err := vfs.Default.Lock(filepath.Join(from, unattended.LogLock))
				if errors.Is(err, fs.ErrNotExist) {
					return fmt.Errorf("data directory %s does not exist: %w", from, err)
				}
				if err != nil {
					return fmt.Errorf("another process is already uploading the log of %s; a server with --backup-location does that itself: %w", from, err)
				}
				rival, err := backup.Rival(ctx, s, vfs.Default, from)
				if err = unattended.CheckRival(from, rival, err); err == nil {
					err = errors.Join(encrypted.Of(s).Adopt(ctx, nil))
				}
				if err == nil {
					err = backup.SendLog(ctx, s, vfs.Default, from, o)
				}
				return errors.Join(err, lock.Close())
			})
		},
	}
	cmd.Flags().StringVar(&from, "data", "data", "data `directory` of the server")
	cmd.Flags().DurationVar(&o.Every, "every", 2*time.Second, "interval between checks for new log records")
	cmd.Flags().BoolVar(&revocationsOnly, "revocations-only", false,
		"upload only erasures and revocations, and no log; works on cluster nodes")
	cmd.Flags().BoolVar(&o.Once, "once", false, "upload the existing log and exit, for example after the server has failed")
	return cmd
}

func backupListCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "list LOCATION",
		Short: "List the backups, oldest first",
		Args:  exactly(1, "a backup location"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return withBackups(cmd, args[0], func(ctx context.Context, s object.Store) error {
				all, corrupt := backup.List(ctx, s)
				if corrupt != nil && len(all) == 0 {
					return corrupt
				}
				out := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 0, 2, ' ', 0)
				keyColumn := func(string) string { return "" }
				if slices.ContainsFunc(all, func(b *backup.Backup) bool { return b.Key != "" }) {
					keyColumn = func(key string) string { return "\t" + orDash(key) }
				}
				_, err := fmt.Fprintln(out, "ID\tTIME\tFILES\tSIZE\tSENT"+keyColumn("KEY"))
				for _, b := range all {
					_, sent := b.Sent()
					_, failed := fmt.Fprintf(out, "%s\t%s\t%d\t%s\t%s\n", b.ID, b.Time.Format(time.RFC3339), len(b.Files), inUnits(b.Size()), inUnits(sent)+keyColumn(b.Key))
					err = errors.Join(err, failed)
				}
				if err = errors.Join(err, out.Flush(), corrupt); err != nil || len(all) == 0 {
					return err
				}
				return printShipped(ctx, cmd.OutOrStdout(), s, all[len(all)-1])
			})
		},
	}
}

func backupVerifyCommand() *cobra.Command {
	sample := 1.0
	cmd := &cobra.Command{
		Use:   "verify LOCATION",
		Short: "Check that every backup can be restored",
		Long: `Check that every object that the backups need exists and matches its checksum, and
that the shipped log is intact and has no gap after the latest backup.

Each problem is printed on a line that starts with "flaw". If there are none, the last
line is "sound" and the exit status is 0; otherwise it is 1.`,
		Example: `  parley backup verify /mnt/backups --sample 0.1`,
		Args:    exactly(1, "a backup location"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !(sample >= 0 && sample <= 1) {
				return usagef("--sample (%v) must be between 0 and 1", sample)
			}
			return withBackups(cmd, args[0], func(ctx context.Context, s object.Store) error {
				r, err := backup.Verify(ctx, s, backup.VerifyOptions{Sample: sample, Progress: tellBytes("verifying backups")})
				if err != nil {
					return err
				}
				out := cmd.OutOrStdout()
				_, _ = fmt.Fprintf(out, "backups  %d\nobjects  %d\nread     %d, %s\n", r.Backups, r.Objects, r.Read, inUnits(r.Bytes))
				for _, flaw := range r.Flaws {
					_, _ = fmt.Fprintln(out, "flaw     "+flaw)
				}
				if n := len(r.Flaws); n > 0 {
					return fmt.Errorf("verification failed; problems found: %d", n)
				}
				if r.Backups == 0 {
					return fmt.Errorf("no backups found in %s", args[0])
				}
				_, err = fmt.Fprintln(out, "sound")
				return err
			})
		},
	}
	cmd.Flags().Float64Var(&sample, "sample", 1, "`fraction` of the objects to read, from 0 to 1, chosen at random")
	return cmd
}

func backupRestoreCommand() *cobra.Command {
	id, moment, archive, skipRevocations := "", "", "", false
	cmd := &cobra.Command{
		Use:   "restore LOCATION DIR",
		Short: "Restore a backup into an empty directory",
		Long: `Restore the latest backup into DIR, then replay the log uploaded after it, up to --to.
If the restore is interrupted, run it again to resume. When you start a server on DIR,
clients detect the restore and resynchronize. A cluster's backup is restored as a
standalone directory; "parley cluster init" makes that the first node of a new cluster.
If it has several shards, DIR gets all of them, and only a cluster can serve it;
"parley cluster restore" spreads them over the nodes, and replays a cluster's log.

Later erasures, deletions, revocations, bans, blocks and removals that were uploaded are repeated.
Each one that cannot be is printed on a line that starts with "undone".`,
		Example: `  parley backup restore /mnt/backups /var/lib/parley
  parley backup restore /mnt/backups /var/lib/parley --to 2026-12-24T18:00:00Z`,
		Args: exactly(2, "a backup location and an empty directory"),
		RunE: func(cmd *cobra.Command, args []string) error {
			rules := node.Restored{Logger: slog.Default()}
			if archive != "" {
				var err error
				if rules.Archive, err = object.Open(archive); err != nil {
					return fmt.Errorf("%w: --archive: %w", errUsage, err)
				}
				defer func() { _ = rules.Archive.Close() }()
			}
			o := backup.RestoreOptions{Progress: tellBytes("restoring"), Rules: rules, SkipRevocations: skipRevocations}
			if moment != "" {
				var err error
				if o.To, err = time.Parse(time.RFC3339, moment); err != nil {
					return usagef("--to (%q) must be an RFC 3339 time such as 2026-12-24T18:00:00Z", moment)
				}
				if id != "" {
					return usagef("--to cannot be combined with --backup; remove one")
				}
			}
			warnOfRootRestore(args[1])
			defer syscall.Umask(syscall.Umask(0o077)) // the folder may be there, and open to others
			return withBackups(cmd, args[0], func(ctx context.Context, s object.Store) error {
				b, err := backup.Restore(ctx, s, id, vfs.Default, filepath.Clean(args[1]), o)
				if errors.Is(err, engine.ErrNoArchive) {
					return fmt.Errorf("%w: an erased user has archived messages; run this again with the server's --archive", err)
				}
				if err != nil {
					return err
				}
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "backup   %s\nholds    %d files, %s\nlog      %d records replayed\nnewest   %s\n", b.ID, len(b.Files), inUnits(b.Size()), b.Records, b.Until.Format(time.RFC3339Nano))
				if len(b.Shards) > 0 {
					_, _ = fmt.Fprintf(cmd.OutOrStdout(), "shards   %d; run \"parley cluster init\" next\n", len(b.Shards))
				}
				if b.Revocations > 0 {
					_, _ = fmt.Fprintf(cmd.OutOrStdout(), "revoked  %d later revocations, bans, blocks and removals\n", b.Revocations)
				}
				for _, what := range b.NotKept {
					_, _ = fmt.Fprintln(cmd.OutOrStdout(), "undone   "+what)
				}
				if b.Member != "" {
					slog.Warn(`erasures and revocations that the old cluster had not uploaded are undone; if a node's disk is readable, ` +
						`run "parley backup log --revocations-only --once" on it and restore again`)
				}
				for _, name := range b.Lost {
					_, _ = fmt.Fprintf(cmd.OutOrStdout(), "lost     %s: missing or corrupt in the backup location\n", name)
				}
				for _, name := range b.Corrupt {
					_, _ = fmt.Fprintf(cmd.OutOrStdout(), "corrupt  %s: restored as it was backed up; an earlier backup may have it intact\n", name)
				}
				return err
			})
		},
	}
	cmd.Flags().StringVar(&id, "backup", "", "restore the backup with this `ID` (see \"parley backup list\") and replay no log")
	cmd.Flags().StringVar(&archive, "archive", "", "`location` of the server's --archive; needed if an erased user has archived messages")
	cmd.Flags().BoolVar(&skipRevocations, "skip-revocations", false,
		"do not repeat later deletions of conversations and messages, revocations of devices and invitations, bans, blocks and removals; "+
			"holds are still repeated, and erased users and revoked API keys stay out")
	cmd.Flags().StringVar(&moment, "to", "", "replay the log up to this `time`, such as 2026-12-24T18:00:00Z (default: the end of the log)")
	return cmd
}

func backupPruneCommand() *cobra.Command {
	keep, o := backup.Keep{}, backup.PruneOptions{}
	cmd := &cobra.Command{
		Use:   "prune LOCATION --keep-daily N ...",
		Short: "Delete old backups and the objects that only they use",
		Long: `Keep the latest backup and those selected by any --keep flag, and delete the rest.
It is safe to run while a backup is being created.`,
		Example: `  parley backup prune /mnt/backups --keep-daily 7 --keep-monthly 12 --dry-run`,
		Args:    exactly(1, "a backup location"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if keep == (backup.Keep{}) {
				return usagef("choose the backups to keep, for example with --keep-daily 7")
			}
			if err := cmp.Or(atLeast("keep-last", keep.Last, 0), atLeast("keep-daily", keep.Daily, 0), atLeast("keep-weekly", keep.Weekly, 0),
				atLeast("keep-monthly", keep.Monthly, 0), atLeast("keep-yearly", keep.Yearly, 0)); err != nil {
				return err
			}
			if !o.DryRun {
				if err := checkLocationOwner(args[0]); err != nil {
					return err
				}
			}
			return withBackups(cmd, args[0], func(ctx context.Context, s object.Store) error {
				p, damage := backup.Prune(ctx, s, keep, o)
				if p == nil {
					return damage
				}
				out := cmd.OutOrStdout()
				for _, id := range p.Backups {
					_, _ = fmt.Fprintln(out, "backup   "+id)
				}
				deleted := "deleted"
				if o.DryRun {
					deleted = "would go"
				}
				_, err := fmt.Fprintf(out, "%-8s %d backups; %d objects, %s\n", deleted, len(p.Backups), p.Objects, inUnits(p.Bytes))
				return errors.Join(damage, err)
			})
		},
	}
	f := cmd.Flags()
	f.IntVar(&keep.Last, "keep-last", 0, "keep the latest `N` backups")
	f.IntVar(&keep.Daily, "keep-daily", 0, "keep the latest backup of each of the last `N` days that have one")
	f.IntVar(&keep.Weekly, "keep-weekly", 0, "keep the latest backup of each of the last `N` weeks that have one")
	f.IntVar(&keep.Monthly, "keep-monthly", 0, "keep the latest backup of each of the last `N` months that have one")
	f.IntVar(&keep.Yearly, "keep-yearly", 0, "keep the latest backup of each of the last `N` years that have one")
	f.DurationVar(&o.Log, "keep-log", unattended.DefaultKeepLog, "how long to keep the uploaded log; the log after the latest backup is always kept")
	f.BoolVar(&o.Reclaim, "reclaim", false,
		"for a full location: also delete unused files that are under a day old, and the log before the oldest remaining backup")
	f.BoolVar(&o.DryRun, "dry-run", false, "print what would be deleted without deleting it")
	return cmd
}
