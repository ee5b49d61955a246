package main

import (
	"log/slog"
	"time"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/cluster/backups/unattended"
	"github.com/parleychat/parley/node"
)

// backupFlags make a server back itself up, and restore itself when it is empty.
type backupFlags struct {
	rate size
	to   string
}

func (s *backupFlags) add(f *pflag.FlagSet, c *node.BackupConfig) {
	f.StringVar(&c.Location, "backup-location", "",
		"`location` of the backups, to which the server also ships its log: s3://BUCKET/PREFIX or a directory; set it on all nodes of a cluster")
	f.StringVar(&c.KeyFile, backupKeyFlag, "",
		"`file` of age keys (see \"parley backup keygen\"); the last encrypts backups and the shipped log, and all decrypt them")
	f.DurationVar(&c.Every, "backup-every", 0, "make a backup whenever the latest one in --backup-location is this old (default: never)")
	f.Var(&s.rate, "backup-rate", "maximum bytes per second that a scheduled backup reads; 0 means no limit")
	const prune = "after each scheduled backup or refused write, delete backups that no --backup-keep flag selects; this one keeps "
	f.IntVar(&c.Keep.Last, "backup-keep-last", 0, prune+"the latest `N`")
	f.IntVar(&c.Keep.Daily, "backup-keep-daily", 0, prune+"one for each of the last `N` days")
	f.IntVar(&c.Keep.Weekly, "backup-keep-weekly", 0, prune+"one for each of the last `N` weeks")
	f.IntVar(&c.Keep.Monthly, "backup-keep-monthly", 0, prune+"one for each of the last `N` months")
	f.IntVar(&c.Keep.Yearly, "backup-keep-yearly", 0, prune+"one for each of the last `N` years")
	f.DurationVar(&c.KeepLog, "backup-keep-log", 0,
		"after each scheduled backup, delete shipped log that is older than this (default: 168h with another --backup-keep flag, else never)")
	f.StringVar(&c.RestoreFrom, "restore-from", "",
		"`location` to restore from if the data directory is empty, and in a cluster those of all --peers; never touches existing data")
	f.StringVar(&s.to, "restore-to", "",
		"`time` to which --restore-from replays the log, such as 2026-12-24T18:00:00Z; remove it afterwards (default: the end of the log)")
	f.BoolVar(&c.RestoreAllowIncomplete, "restore-allow-incomplete", false,
		"let --restore-from go as far as the shipped log does, although later data is known to be missing")
	group(f, groupBackup)
}

func (s *backupFlags) apply(c *node.BackupConfig) (err error) {
	c.Rate = int64(s.rate)
	if s.to != "" {
		c.RestoreTo, err = time.Parse(time.RFC3339, s.to)
		if err != nil {
			return usagef("--restore-to (%q) must be an RFC 3339 time such as 2026-12-24T18:00:00Z", s.to)
		}
	}
	if err := (*unattended.Config)(c).Check(); err != nil {
		return usagef("%w", err)
	}
	for name, location := range map[string]string{"backup-location": c.Location, "restore-from": c.RestoreFrom} {
		if location == "" {
			continue
		}
		store, err := (&storeFlags{check: true}).openObjects(location) // the server opens it when it needs it
		if err != nil {
			return usagef("--%s: %w", name, err)
		}
		if store != nil {
			_ = store.Close() // it was not used
		}
	}
	return nil
}

// checkBackupLocations only warns a cluster node whose settings release 0.3.0 accepts, so that it can be upgraded or replaced.
func (s *storeFlags) checkBackupLocations(f *pflag.FlagSet, c *node.Config) error {
	peers, _ := f.GetStringSlice("peers") // not every command has the flag
	err := unattended.CheckLocations((*unattended.Config)(&c.Backup), c.Data, s.mediaStore, s.archive)
	switch {
	case err == nil:
	case c.Backup.Every == 0 && c.Backup.RestoreFrom == "" && len(peers) > 0:
		slog.Warn("unsafe backup location", "err", err)
	default:
		return usagef("%w", err)
	}
	return nil
}
