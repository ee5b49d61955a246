package media

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/parleychat/parley"
)

// EraseDeleted deletes files of deleted conversations that no newer message refers to, without the
// grace periods of Release and Sweep. With nil for files it looks for their unsent uploads, and reads
// the record of every file that still awaits a sweep. It returns the first error.
func (f *Folder) EraseDeleted(ctx context.Context, in map[parley.ConversationID]parley.TenantID, files []parley.MediaID, shown Shown) (first error) {
	if files == nil && len(in) > 0 {
		files, first = f.unswept()
	}
	for _, id := range files {
		if err := ctx.Err(); err != nil {
			return err
		}
		r, err := f.Find(id)
		if err == nil {
			if tenant, deleted := in[r.Conversation]; deleted && tenant == r.Tenant {
				err = f.eraseUnshown(ctx, r, shown)
			}
		}
		if err != nil && !errors.Is(err, parley.NoMedia) {
			first = cmp.Or(first, fmt.Errorf("media: erase attachment %v: %w", id, err))
		}
	}
	return first
}

func (f *Folder) eraseUnshown(ctx context.Context, r *Record, shown Shown) error {
	switch is, err := shown(ctx, r); {
	case err != nil:
		return errors.Join(err, f.unsettle(dayOf(r.Media)))
	case is:
		return nil
	case r.away:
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
