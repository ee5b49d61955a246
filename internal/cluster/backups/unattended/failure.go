package unattended

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/base/timing"
)

// lateAfter, added to one and a half intervals, is the age of an overdue backup, as in the alert ParleyBackupLate.
const lateAfter = 10 * time.Minute

// isLocationFault is true for any error, except those of shards, which have their own health codes.
func isLocationFault(err error) bool {
	return err != nil && !errors.Is(err, context.Canceled) && !errors.Is(err, parley.Unavailable) && !errors.Is(err, shardlog.ErrForked)
}

// observe records a result of keep for Failure and Lapse.
func (k *Keeper) observe(err error) {
	if !isLocationFault(err) {
		err = nil
	}
	k.results.End(err)
	b := k.latest
	k.gapStays.Store(k.Every == 0 && b != nil && (k.precedesGap(b) || (len(b.Shards) > 0 && k.gapOpen())))
}

// blocked reports whether the server does not try to write. Fault says why.
func (k *Keeper) blocked() bool {
	return k.foreign.Load() || errors.Is(k.lastError(), encrypted.ErrKey)
}

// Failure describes a lasting failure to read the location or to make a backup, or returns "". k may be nil.
func (k *Keeper) Failure() string {
	if k == nil || k.blocked() {
		return ""
	}
	return k.results.Failure("backing up")
}

// Lapse says what else is wrong with the backups, although the location may work, or returns "". k may be nil.
func (k *Keeper) Lapse() string {
	if k == nil || k.blocked() {
		return ""
	}
	switch newest, running := k.newest.Load(), time.Since(k.started); {
	case k.Every == 0 && newest == 0 && running > readEvery:
		return `there is no backup, so nothing can be restored; set --backup-every, or run "parley backup create"`
	case k.gapStays.Load():
		return `the shipped log has a gap, so nothing after it can be restored; set --backup-every, or run "parley backup create"`
	case k.Every > 0 && min(running, time.Since(time.UnixMicro(newest))) > k.Every+k.Every/2+lateAfter:
		return "the scheduled backup is overdue; see the log, in a cluster that of the leader of shard 0"
	case k.filesCorrupt.Load():
		return "the latest backup has found a corrupt file in the data directory; see the log"
	case k.pruneFailing.Load():
		return "pruning is failing; see the log"
	}
	return ""
}

// watchShipping follows the shipper's status file, so it also sees an upload that hangs, and the work of another process.
func (s *Server) watchShipping(ctx context.Context) {
	for last := (time.Time{}); timing.Sleep(ctx, shipRetry); s.attempts.Begin() {
		if sent := backup.ReadNotes(vfs.Default, s.keeper.Data).Log.Sent; !sent.Equal(last) {
			last = sent
			s.attempts.End(nil)
		}
	}
}

// Failure is Keeper.Failure, and also covers the log.
func (s *Server) Failure() string {
	if s == nil || s.keeper.blocked() {
		return ""
	}
	return cmp.Or(s.keeper.Failure(), s.attempts.Failure("log shipping"))
}

// Lapse is Keeper.Lapse.
func (s *Server) Lapse() string {
	if s == nil {
		return ""
	}
	return s.keeper.Lapse()
}
