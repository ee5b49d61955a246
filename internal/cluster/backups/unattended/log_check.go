package unattended

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"github.com/parleychat/parley/internal/backup"
)

// A shipper counts the gaps between its own uploads. It cannot see one between a cluster's first backup and its first
// upload, as the splits of a new cluster leave. So the Keeper follows the log for a while after each backup, when that
// takes only a few requests.

const (
	followFor = 2 * time.Minute

	// lagMax is how far the shipped log may be behind meanwhile. A gap at its end shows only in that way.
	lagMax = 20 * time.Second
)

// following reports whether the log should continue the latest backup, and is still checked.
func (k *Keeper) following() bool {
	b := k.latest
	return k.led && k.Every > 0 && b != nil && len(b.Shards) > 0 && Shipping(b) == len(b.Shards) && time.Since(k.followed) < followFor
}

// readInterval is the time between two looks at the location.
func (k *Keeper) readInterval() time.Duration {
	interval := min(cmp.Or(k.Every, readEvery), readEvery)
	if k.keyPending.Load() {
		interval = min(interval, 5*tick)
	}
	if k.following() {
		return min(interval, max(time.Since(k.followed)/2, 2*tick))
	}
	return interval
}

// checkLog notes a gap unless the shipped log continues the latest backup.
func (k *Keeper) checkLog(ctx context.Context) {
	if !k.following() || k.old() {
		return
	}
	began := time.Now()
	until, gap, err := k.latest.Shipped(ctx, k.Store)
	if err != nil {
		k.Logger.Warn("cannot check that the shipped log continues the latest backup", "err", err)
	} else if gap || (began.Sub(until) > lagMax && began.Sub(k.followed) > lagMax && began.Sub(k.leading) > lagMax) {
		k.Logger.Info("the shipped log does not continue the latest backup; making the next one early", "until", until)
		k.gap = began
	}
}

// logNotesFile is the status file of backup.SendLog, in the data directory.
const logNotesFile = "backup-log.json"

// skipped returns the last record that a standalone server's shipped log has left out, or 0.
func (k *Keeper) skipped() uint64 {
	var notes struct {
		Skipped uint64 `json:"skipped"`
	}
	if text, err := os.ReadFile(filepath.Join(k.Data, logNotesFile)); err != nil || json.Unmarshal(text, &notes) != nil {
		return 0
	}
	return notes.Skipped
}

// precedesGap reports whether a standalone server's shipped log has a gap after a backup, whichever process has found it.
func (k *Keeper) precedesGap(b *backup.Backup) bool {
	return b.Member == "" && len(b.Shards) == 0 && b.Record < k.skipped()
}
