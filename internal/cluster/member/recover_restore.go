package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
)

// restoringDir holds a shard's store while it is restored from a backup, in the data directory.
const restoringDir = "restoring"

// restore installs a store from a backup. The fence holds it like any other survivor. If the node
// has a replica of the shard, that stays until the new store is complete.
func (h *Host) restore(ctx context.Context, o *peer.Restore) (err error) {
	if !h.fencing.restoring.TryLock() {
		return errors.New("this node is still restoring a shard; try again later")
	}
	defer h.fencing.restoring.Unlock()
	if h.fencing.of(o.From).Range != o.Range {
		return fmt.Errorf("shard %d is not fenced", o.From)
	}
	staged := h.data.join(fmt.Sprint(restoringDir, "-", o.From))
	if err := h.opts.Recovery.Restore(ctx, o, staged); err != nil {
		return err
	}
	if h.Member(o.From) != nil {
		return h.orderHeld(ctx, o.From, heldOrder{restored: staged})
	}
	dir := Dir(h.data.path, o.From)
	if err := durable.MakeDir(vfs.Default, dir); err != nil {
		return err
	}
	if err := replica.InstallFrom(vfs.Default, staged, dir); err != nil {
		return err
	}
	h.open(o.To, o.From)
	return nil
}

// newestLogged returns replica.Holding.Logged for a store's newest timestamp and the end of its log.
func newestLogged(stored time.Time, entries []engine.Entry) time.Time {
	for i := range slices.Backward(entries) {
		at, err := shardlog.NewestIn(&entries[i])
		if err != nil {
			return time.Time{}
		} else if at > stored.UnixMicro() {
			return time.UnixMicro(at).UTC()
		} else if at != 0 {
			break
		}
	}
	return stored
}

// supersededError closes a fenced replica's store, so that a restored one can replace it.
type supersededError struct{ order heldOrder }

// Error implements error.
func (*supersededError) Error() string { return "a store from the backup location is ready" }

// installRestored discards the raft log first, because it must never be applied to the new store.
// After a crash in between, the replica is older than before, and the repeated command restores it again.
func (m *Member) installRestored(o heldOrder) error {
	m.logger.Warn("replacing the replica, because the backup location has newer data")
	err := m.dir.holdStore()
	if err == nil {
		err = replica.Forget(vfs.Default, m.dir.path)
	}
	if err == nil {
		err = replica.InstallFrom(vfs.Default, o.restored, m.dir.path)
	}
	o.done <- err
	return err
}
