package media

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley"
)

// EraseDeleted deletes files of deleted conversations that nothing else refers to, without the
// grace periods of Release and Sweep. With nil for files it looks for their unsent uploads, and reads
// the record of every file that still awaits a sweep. It returns the first error.
func (f *Folder) EraseDeleted(ctx context.Context, in map[parley.ConversationID]parley.TenantID, files []parley.MediaID, shown Shown) (first error) {
	deleted := func(t parley.TenantID, c parley.ConversationID) bool {
		tenant, ok := in[c]
		return ok && tenant == t
	}
	search := files == nil
	if search && len(in) > 0 {
		files, first = f.unswept()
	}
	for _, id := range files {
		if err := ctx.Err(); err != nil {
			return err
		}
		r, err := f.Find(id)
		if err == nil && (!search || deleted(r.Tenant, r.Conversation)) {
			err = f.eraseDeleted(ctx, r, deleted, shown)
		}
		if err != nil && !errors.Is(err, parley.NoMedia) {
			first = cmp.Or(first, fmt.Errorf("media: erase attachment %v: %w", id, err))
		}
	}
	return first
}

func (f *Folder) eraseDeleted(ctx context.Context, r *Record, deleted func(parley.TenantID, parley.ConversationID) bool, shown Shown) error {
	inFlight := func(c Claim) bool { return c.Seq == 0 && !deleted(c.Tenant, c.Conversation) }
	if f.safeNow()-r.claimed < undecidedTime && slices.ContainsFunc(r.Claims, inFlight) {
		return f.unsettle(dayOf(r.Media))
	}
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
