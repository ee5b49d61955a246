package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley/tiering/object"
)

// spareFormerSeries returns the chosen backups without the last one before a recent restore or accepted loss. Its log may have
// messages that the later backups lack, so it stays as long as that log does, unless it would keep an old key in use.
// Reclaim spares it too, because a server sets that after any failed write.
func (p *pruning) spareFormerSeries(ctx context.Context, ids, chosen []string) ([]string, error) {
	if p.o.Log == 0 {
		return chosen, nil
	}
	var doomed []string
	for _, id := range chosen {
		b, err := Read(ctx, p.store, id)
		var next *Backup
		if err == nil {
			next, err = Read(ctx, p.store, ids[slices.Index(ids, id)+1]) // the latest backup is never chosen
		}
		if errors.Is(err, object.ErrUnavailable) {
			return nil, err
		}
		if err != nil || b.Member != "" || next.Key != b.Key || next.Incarnation == b.Incarnation || p.o.Now().Sub(next.Time) >= p.o.Log {
			doomed = append(doomed, id)
		}
	}
	return doomed, nil
}

// spareLastIntact returns the chosen backups without the newest one that has no damaged file. If all later ones have one,
// it may have the only good copy of that data, even in other files.
func (p *pruning) spareLastIntact(ctx context.Context, ids, chosen []string) ([]string, error) {
	if len(chosen) == 0 {
		return chosen, nil
	}
	for _, id := range slices.Backward(ids) {
		b, err := readIfUsable(ctx, p.store, id)
		if err != nil {
			return nil, err
		}
		if b != nil && b.damage() == nil {
			return slices.DeleteFunc(chosen, func(other string) bool { return other == id }), nil
		}
	}
	return chosen, nil
}

// checkOnlyBackup reads what the latest backup does not share with the oldest, before all others are deleted.
func (p *pruning) checkOnlyBackup(ctx context.Context, latest *Backup, oldest string) error {
	return each(ctx, len(latest.Files), func(ctx context.Context, i int) error {
		f := &latest.Files[i]
		if f.Run <= oldest || f.Damaged { // see spareLastIntact
			return nil
		}
		err := latest.checkObject(ctx, p.store, f)
		if isGone(err) {
			return fmt.Errorf("%w: %s of the latest backup is corrupt; delete the object %s, and make a new backup", ErrDamaged, f.Path, f.object())
		}
		return err
	})
}
