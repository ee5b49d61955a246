package backup

import (
	"context"
	"fmt"
	"strings"

	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/tiering/object"
)

// checkComplete fails unless all objects of the latest backup exist with their sizes. Otherwise an earlier backup, with its
// log, may be the last that can be restored.
func (p *pruning) checkComplete(ctx context.Context, ids []string) error {
	latest := ids[len(ids)-1]
	b, err := Read(ctx, p.store, latest)
	if err != nil {
		return err
	}
	sizes, err := sizesOf(ctx, p.store)
	if err != nil {
		return err
	}
	for _, f := range b.Files {
		if size, ok := sizes[f.object()]; !ok || size != encrypted.Of(p.store).StoredSize(b.Key, f.Size) {
			return fmt.Errorf("%w: %s of the latest backup is missing or has the wrong size; make a new backup, or delete the object %s",
				ErrDamaged, f.Path, backups+latest)
		}
	}
	if len(ids)-len(p.done.Backups) == 1 {
		return p.checkOnlyBackup(ctx, b, ids[0])
	}
	return nil
}

// reclaimsData reports whether an object that no manifest names is deleted early. Its upload must belong to a finished run.
func (p *pruning) reclaimsData(name string) bool {
	id, _, _ := strings.Cut(strings.TrimPrefix(name, data), "/")
	return p.o.Reclaim && len(p.kept) > 0 && id < p.kept[len(p.kept)-1].ID && !p.unfinished[id]
}

// reclaimsLog reports whether an object of the shipped log is deleted early, because it precedes all backups that stay.
func (p *pruning) reclaimsLog(info object.Info) bool {
	return p.o.Reclaim && len(p.kept) > 0 && info.Time.Before(p.kept[0].Time) && !p.stillNeeds(info)
}
