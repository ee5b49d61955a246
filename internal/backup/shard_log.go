package backup

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/shard"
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
		recent := p.o.Now().Sub(info.Time) < p.o.Log && !p.reclaimsLog(info)
		// The store's clock may count whole seconds.
		if recent || info.Time.After(newest.Time.Add(-time.Second)) || l.Needs(info.Name, bases) {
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
	v.latest = b
	if _, known := v.oldest[b.Incarnation]; !known && b.Member == "" {
		v.oldest[b.Incarnation] = b.Record
	}
	v.shipped = slices.DeleteFunc(v.shipped, func(x *Backup) bool { return x.Incarnation == b.Incarnation })
	if b.shipsLog() {
		v.shipped = append(v.shipped, b)
	}
}

// checkShardLogs reads a sample of the pieces, and plans a restore of the newest backup.
func (v *verification) checkShardLogs(ctx context.Context, sample float64) error {
	for _, b := range v.shipped {
		l, _ := b.shardLog(v.store)
		c, err := l.Check(ctx, sample)
		if err != nil {
			return err
		}
		r := &v.report
		r.Objects, r.Read, r.Bytes = r.Objects+c.Objects, r.Read+c.Read, r.Bytes+c.Bytes
		for _, fault := range c.Faults {
			r.Flaws = append(r.Flaws, fault.Error())
		}
	}
	if v.latest == nil || len(v.latest.Shards) == 0 {
		return nil
	}
	l, bases := v.latest.shardLog(v.store)
	_, err := l.Cut(ctx, bases, time.Time{})
	switch _, incomplete := errors.AsType[*shardlog.IncompleteError](err); {
	case errors.Is(err, shardlog.ErrDamaged), errors.Is(err, object.ErrCorrupt):
		v.report.Flaws = append(v.report.Flaws, err.Error())
	case !incomplete:
		return err
	case v.latest.shipsLog():
		v.flawAfter(v.latest, err)
	}
	return nil
}
