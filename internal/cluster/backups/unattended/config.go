package unattended

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/encrypted"
)

// DefaultKeepLog is how long pruning keeps the shipped log, unless it is told otherwise.
const DefaultKeepLog = 7 * 24 * time.Hour

// Config has the settings. It is converted from node.BackupConfig, which documents the fields.
type Config struct {
	Location               string
	Every                  time.Duration
	Rate                   int64
	Keep                   backup.Keep
	KeepLog                time.Duration
	RestoreFrom            string
	RestoreTo              time.Time
	RestoreAllowIncomplete bool
	KeyFile                string
}

// Check returns an error for settings that cannot work. It names them by their flags.
func (c *Config) Check() error {
	for _, keep := range []struct {
		name  string
		count int
	}{{"last", c.Keep.Last}, {"daily", c.Keep.Daily}, {"weekly", c.Keep.Weekly}, {"monthly", c.Keep.Monthly}, {"yearly", c.Keep.Yearly}} {
		if keep.count < 0 {
			return fmt.Errorf("--backup-keep-%s (%d) must not be negative", keep.name, keep.count)
		}
		if keep.count > 0 && c.Every == 0 {
			return fmt.Errorf("--backup-keep-%s requires --backup-every, because the server prunes after each of its backups", keep.name)
		}
	}
	switch {
	case c.Every != 0 && c.Every < time.Second:
		return fmt.Errorf("--backup-every (%v) must be at least 1s, or 0 for no scheduled backups", c.Every)
	case c.Every != 0 && c.Location == "":
		return errors.New("--backup-every requires --backup-location")
	case c.KeepLog < 0:
		return fmt.Errorf("--backup-keep-log (%v) must not be negative", c.KeepLog)
	case c.KeepLog != 0 && c.Every == 0:
		return errors.New("--backup-keep-log requires --backup-every, because the server prunes after each of its backups")
	case c.Rate < 0:
		return fmt.Errorf("--backup-rate (%d) must not be negative", c.Rate)
	case c.Rate != 0 && c.Every == 0:
		return errors.New("--backup-rate requires --backup-every")
	case c.RestoreFrom == "" && !c.RestoreTo.IsZero():
		return errors.New("--restore-to requires --restore-from")
	case c.RestoreFrom == "" && c.RestoreAllowIncomplete:
		return errors.New("--restore-allow-incomplete requires --restore-from")
	}
	_, err := encrypted.Load(c.KeyFile)
	return err
}

// InDirectory reports whether Location is a directory.
func (c *Config) InDirectory() bool { return c.Location != "" && isDirectory(c.Location) }

// KeptFor returns about the greatest age that a scheduled backup reaches, up to a century. It is 0 if the server prunes none.
func (c *Config) KeptFor() (longest time.Duration) {
	const day, century = 24 * time.Hour, 36500 * 24 * time.Hour
	counts := []int{c.Keep.Last, c.Keep.Daily, c.Keep.Weekly, c.Keep.Monthly, c.Keep.Yearly}
	for i, period := range []time.Duration{time.Second, day, 7 * day, 30 * day, 365 * day} {
		period = max(period, c.Every)
		if counts[i] > 0 { // the first that a rule selects is the latest backup
			longest = max(longest, c.Every+period*min(time.Duration(counts[i]-1), century/period))
		}
	}
	return longest
}

// pruning returns the arguments of backup.Prune, and whether to call it at all.
func (c *Config) pruning() (keep backup.Keep, o backup.PruneOptions, wanted bool) {
	return cmp.Or(c.Keep, backup.Keep{Last: math.MaxInt}), backup.PruneOptions{Log: cmp.Or(c.KeepLog, DefaultKeepLog)},
		c.Keep != backup.Keep{} || c.KeepLog != 0
}
