package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/cluster/backups/shardlog"
	"github.com/parleychat/parley/internal/cluster/shard"
	"github.com/parleychat/parley/tiering/object"
)

// shipsLog reports whether a cluster's shipped log continues the backup.
func (b *Backup) shipsLog() bool {
	return slices.ContainsFunc(b.Shards, func(s Shard) bool { return s.Index != 0 })
}

func (b *Backup) shardLog(s object.Store) (l shardlog.Log, bases []shardlog.Base) {
	for _, x := range b.Shards {
		bases = append(bases, shardlog.Base{Range: shard.Range{From: x.From, To: x.To}, Index: x.Index, Term: x.Term, Newest: x.Newest})
	}
	return shardlog.Log{Store: s, Incarnation: b.Incarnation}, bases
}

// beginShardLog lets the nodes ship while the first backup is still being uploaded, so that their
// logs need not be kept until it ends.
func (r *run) beginShardLog(ctx context.Context) error {
	if r.begun.Swap(true) {
		return nil
	}
	return shardlog.Log{Store: r.store, Incarnation: r.backup.Incarnation}.Begin(ctx)
}

// checkNotForked keeps the backup of a cluster that has lost messages from hiding those at the location.
func (r *run) checkNotForked(ctx context.Context) error {
	return shardlog.Log{Store: r.store, Incarnation: r.backup.Incarnation}.CheckNotForked(ctx)
}

// Shipped returns the latest time to which all shards can be restored from a cluster's backup and the
// log after it, and whether a gap hides later entries. The time is zero if no log follows the backup.
func (b *Backup) Shipped(ctx context.Context, s object.Store) (until time.Time, gap bool, err error) {
	if !b.shipsLog() {
		return until, false, nil
	}
	l, bases := b.shardLog(s)
	targets, err := l.Plan(ctx, bases, time.Time{})
	if err != nil {
		return until, false, err
	}
	return shardlog.Earliest(targets).Until, slices.ContainsFunc(targets, func(t shardlog.Target) bool { return t.Gap }), nil
}

// sweepShardLog deletes what is old, and is not needed after the newest backup.
func (p *pruning) sweepShardLog(ctx context.Context, newest *Backup) error {
	l, bases := newest.shardLog(p.store)
	for info, err := range p.store.List(ctx, shardlog.Prefix) {
		if err != nil {
			return err
		}
		// The store's clock may count whole seconds.
		if p.o.Now().Sub(info.Time) < p.o.Log || info.Time.After(newest.Time.Add(-time.Second)) || l.Needs(info.Name, bases) {
			continue
		}
		if err := p.drop(ctx, info); err != nil {
			return err
		}
	}
	return nil
}

// noteShipped is called with the backups in order.
func (v *verification) noteShipped(b *Backup) {
	v.shipped = slices.DeleteFunc(v.shipped, func(x *Backup) bool { return x.Incarnation == b.Incarnation })
	if b.shipsLog() {
		v.shipped = append(v.shipped, b)
	}
}

// checkShardLogs reads a sample of the pieces, and looks for a gap after the newest backup.
func (v *verification) checkShardLogs(ctx context.Context, sample float64) error {
	for i, b := range v.shipped {
		l, _ := b.shardLog(v.store)
		c, err := l.Check(ctx, sample)
		if err != nil {
			return err
		}
		r := &v.report
		r.Objects, r.Read, r.Bytes = r.Objects+c.Objects, r.Read+c.Read, r.Bytes+c.Bytes
		if i == len(v.shipped)-1 && len(c.Faults) == 0 {
			switch until, gap, err := b.Shipped(ctx, v.store); {
			case errors.Is(err, shardlog.ErrDamaged), errors.Is(err, object.ErrCorrupt):
				c.Faults = append(c.Faults, err)
			case err != nil:
				return err
			case gap:
				c.Faults = append(c.Faults, fmt.Errorf("after backup %s: %w; make a new backup", b.ID, &GapError{until}))
			}
		}
		for _, fault := range c.Faults {
			r.Flaws = append(r.Flaws, fault.Error())
		}
	}
	return nil
}
