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

// Erase deletes the files that an erased user uploaded and that nothing refers to, without the
// grace periods of Release and Sweep. Call it once the user can no longer send, and after Release
// for the files of their deleted messages and their profile picture. It reads the record of every
// file that still awaits a sweep, normally those of the last two days. It returns the first error;
// a later Sweep deletes what it could not. It also deletes their unfinished uploads, their user files, and the direct
// notes from and to them.
func (f *Folder) Erase(ctx context.Context, tenant parley.TenantID, user parley.UserID, shown Shown) error {
	unfinished := f.parts.delete(ctx, func(p *part) bool { return p.key.Tenant == tenant && p.key.User == user })
	f.mu.Lock()
	var days []uint32
	for d, at := range f.days {
		if !at.settled {
			days = append(days, d)
		}
	}
	f.mu.Unlock()
	first := cmp.Or(unfinished, f.deleteUserFiles(ctx, user, ""), f.eraseNotes(user))
	for _, d := range days {
		names, err := f.meta.list(d)
		first = cmp.Or(first, err)
		for _, name := range names {
			if err := ctx.Err(); err != nil {
				return err
			}
			text, isRecord := strings.CutSuffix(name, recordSuffix)
			if id, err := parley.ParseMediaID(text); isRecord && err == nil {
				first = cmp.Or(first, f.eraseFile(ctx, id, tenant, user, shown))
			}
		}
	}
	if first != nil {
		return fmt.Errorf("media: erase the uploads of user %v: %w", user, first)
	}
	return nil
}

// EraseFile deletes a file if the user uploaded it, whichever messages refer to it.
func (f *Folder) EraseFile(ctx context.Context, id parley.MediaID, tenant parley.TenantID, user parley.UserID) error {
	return f.eraseFile(ctx, id, tenant, user, nil)
}

func (f *Folder) eraseFile(ctx context.Context, id parley.MediaID, tenant parley.TenantID, user parley.UserID, shown Shown) error {
	r, err := f.Find(id)
	if errors.Is(err, parley.NoMedia) {
		return nil
	}
	if err != nil || r.Tenant != tenant || r.By != user {
		return err
	}
	if shown != nil && f.now()-r.claimed < undecidedTime &&
		slices.ContainsFunc(r.Claims, func(c Claim) bool { return c.By != user && c.Seq == 0 }) {
		return nil // another member's message with this file may be in flight
	}
	if shown != nil && len(r.Claims) > 0 {
		if is, err := shown(ctx, r); is || err != nil {
			return err
		}
	}
	if r.away {
		return f.releaseAway(ctx, r)
	}
	_, err = f.remove(ctx, r)
	return err
}
