package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/verify"
)

const snapshotDir = "snapshot"

// takeSnapshot makes the snapshot of this life. Its Record stays 0 unless it was acknowledged.
func (f *feed) takeSnapshot(ctx context.Context) error {
	snapshot, err := f.service.Engine().Snapshot(ctx, snapshotDir)
	f.s.trace.add("snapshot at record %d: %v", snapshot.Record, err)
	f.snapshot = &engine.Snapshot{}
	if f.heard(err) {
		f.snapshot = &snapshot
	}
	return err
}

// checkSnapshot restores the snapshot that has survived the end of the life, and removes it.
func (f *feed) checkSnapshot(o *oracle) error {
	s, snapshot := f.s, f.snapshot
	f.snapshot = nil
	if snapshot == nil {
		return nil
	}
	if snapshot.Record > 0 {
		if err := f.restore(o, chat.Position(snapshot.Record)); err != nil {
			return fmt.Errorf("snapshot at record %d: %w", snapshot.Record, err)
		}
		f.count("snapshots restored", 1)
	}
	s.disk.Drop(snapshotDir)
	return errors.Join(s.catalogue.RemoveAll(snapshotDir), makeDirs(s.catalogue, dir)) // the latter syncs the removal
}

// restore opens a copy of the snapshot. Its old changes must keep their identities, and its
// new ones, which use positions again, must not get those of the original's.
func (f *feed) restore(o *oracle, end chat.Position) (err error) {
	ctx, s := context.Background(), f.s
	copied := newMount(s.disk.Clone(), s.catalogue.CrashClone(vfs.CrashCloneCfg{}))
	if report, err := verify.Folder(copied, snapshotDir, nil); err != nil {
		return err
	} else if len(report.Flaws) > 0 {
		return fmt.Errorf("verify: %s", report.Flaws[0])
	}
	node, err := chat.OpenAtAnyRules(copied, snapshotDir, s.byHand())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, node.Close()) }()
	outbox := chat.Outbox{Service: node}
	if err := outbox.SetEnabled(ctx, true); err != nil {
		return err
	}
	if _, err := node.CreateGroup(ctx, s.users[0], "restored", nil); err != nil {
		return err
	}
	r, err := s.readOutbox(node, max(outbox.State().Trimmed, min(f.trimUnlogged, end)), -1, 0)
	if err != nil {
		return err
	}
	fresh := slices.IndexFunc(r.deliveries, func(d delivery) bool { return d.Position > end })
	if fresh < 0 {
		return errors.New("a new group has no event")
	}
	for _, d := range r.deliveries[fresh:] {
		if slices.ContainsFunc(o.model.Outbox.Epochs, func(e verify.Epoch) bool { return e.Incarnation == d.incarnation }) {
			return fmt.Errorf("%+v has an incarnation of the original store", d)
		}
	}
	r.deliveries, r.applied, r.acknowledged = r.deliveries[:fresh], end, nil
	return f.checkReading(o, &r)
}
