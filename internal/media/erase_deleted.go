package media

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/object"
)

// EraseDeleted deletes files of deleted conversations that no newer message refers to, without the
// grace periods of Release and Sweep. It returns the first error.
//
// With nil for files it finds their unsent uploads and what an earlier call could not delete, by
// reading the record of every file that awaits a sweep. It then returns parley.Unavailable if the
// object store does not answer.
func (f *Folder) EraseDeleted(
	ctx context.Context, in map[parley.ConversationID]parley.TenantID, files []parley.MediaID, shown Shown,
) (first error) {
	search := files == nil
	if search && len(in) > 0 {
		unfinished := f.parts.delete(ctx, func(p *part) bool {
			tenant, deleted := in[p.key.Conversation]
			return deleted && tenant == p.key.Tenant
		})
		files, first = f.unswept()
		first = cmp.Or(first, unfinished)
	}
	for _, id := range files {
		if err := ctx.Err(); err != nil {
			return err
		}
		// Find would miss a file whose deletion was interrupted.
		r, err := f.load(id)
		if err == nil && r.deleted && search { // a cluster's record no longer names its conversation then
			err = f.delete(ctx, id)
		} else if err == nil {
			if tenant, deleted := in[r.Conversation]; deleted && tenant == r.Tenant {
				err = f.eraseUnshown(ctx, r, shown, search)
			}
		}
		switch {
		case errors.Is(err, fs.ErrNotExist) || errors.Is(err, errForeign):
		case search && errors.Is(err, object.ErrUnavailable):
			return fmt.Errorf("%w: media: erase attachment %v: %w", parley.Unavailable, id, err)
		case err != nil:
			first = cmp.Or(first, fmt.Errorf("media: erase attachment %v: %w", id, err))
		}
	}
	return cmp.Or(f.meta.confirm(), first)
}

// eraseUnshown waits only briefly for the object store, unless it is patient.
func (f *Folder) eraseUnshown(ctx context.Context, r *Record, shown Shown, patient bool) error {
	switch is, err := shown(ctx, r); {
	case err != nil:
		return errors.Join(err, f.unsettle(dayOf(r.Media)))
	case is:
		return nil
	case r.away && !patient:
		return f.releaseAway(ctx, r)
	}
	_, err := f.remove(ctx, r)
	return err
}

// unswept lists the files of the days that await a sweep.
func (f *Folder) unswept() (files []parley.MediaID, first error) {
	f.mu.Lock()
	var days []uint32
	for d, at := range f.days {
		if !at.settled {
			days = append(days, d)
		}
	}
	f.mu.Unlock()
	for _, d := range days {
		names, err := f.meta.list(d)
		first = cmp.Or(first, err)
		for _, name := range names {
			text, isRecord := strings.CutSuffix(name, recordSuffix)
			if id, err := parley.ParseMediaID(text); isRecord && err == nil {
				files = append(files, id)
			}
		}
	}
	return files, first
}
