package node

import (
	"time"

	"github.com/parleychat/parley/internal/backup"
)

// BackupConfig has the settings for scheduled backups, log shipping and the restore of an empty server.
// The zero value does nothing.
type BackupConfig struct {
	// Location is where the log is shipped and backups are made: a directory or an object store URL.
	Location string

	// Every is the age of the latest backup at which the next is made. 0 makes none.
	Every time.Duration
	// Rate limits the bytes per second that a backup reads. 0 is no limit.
	Rate int64

	// Keep selects the backups that pruning leaves, and KeepLog the log. With neither, nothing is pruned.
	// KeepLog alone prunes no backup, and Keep alone keeps the log for 7 days.
	Keep    backup.Keep
	KeepLog time.Duration

	// RestoreFrom is the location from which an empty server, or a cluster of empty nodes, is restored.
	RestoreFrom string
	// RestoreTo is the time to restore to. Default: the end of the log.
	RestoreTo time.Time
	// RestoreAllowIncomplete restores as far as the log goes, although later data is known to be missing.
	RestoreAllowIncomplete bool

	// KeyFile has age keys, one on each line. The last encrypts what is written to Location, and all of them decrypt.
	KeyFile string
}

// ScheduleStats describe the backups that a server makes itself.
type ScheduleStats struct {
	Every        time.Duration // BackupConfig.Every
	Failures     uint64        // attempts at a scheduled backup
	PruneFailing bool          // the last attempt has failed
	Foreign      bool          // the location belongs to another store, or is ahead of this one
}
