package media

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media/userfile"
)

// discard deletes a file if it exists. If only the object store fails, a sweep does the rest.
func (f *Folder) discard(ctx context.Context, id uuid) error {
	if id == (uuid{}) {
		return nil
	}
	r, err := f.Find(parley.MediaID(id))
	switch {
	case err != nil:
	case r.away:
		err = f.releaseAway(ctx, r)
	default:
		_, err = f.remove(ctx, r)
	}
	if errors.Is(err, parley.NoMedia) || errors.Is(err, errStore) {
		return nil
	}
	return err
}

// deleteUserFile deletes a file before its entry, which is all that leads to it once its day is settled.
func (f *Folder) deleteUserFile(ctx context.Context, user parley.UserID, name string, ifExpired bool) error {
	m := f.indexLock(user)
	m.Lock()
	defer m.Unlock()
	e, err := f.entry(user, name)
	if err != nil || e == (entry{}) || (ifExpired && f.current(name, e)) {
		return err
	}
	err = errors.Join(f.discard(ctx, e.Replaced), f.discard(ctx, e.Media))
	if err == nil {
		err = f.replaceEntry(user, name, e, entry{})
	}
	if err != nil {
		return fmt.Errorf("media: delete %s: %w", entryPath(user, name), err)
	}
	return nil
}

// deleteUserFiles deletes the files of a user whose names have a prefix.
func (f *Folder) deleteUserFiles(ctx context.Context, user parley.UserID, prefix string) error {
	return f.eachName(indexOf(user), func(_ parley.UserID, name string) error {
		if err := ctx.Err(); err != nil || !strings.HasPrefix(name, prefix) {
			return err
		}
		return f.deleteUserFile(ctx, user, name, false)
	})
}

// judgeUserFile is judge for a user file. It deletes one whose upload never reached the index.
func (f *Folder) judgeUserFile(ctx context.Context, r *Record) (decided bool, err error) {
	if f.safeNow()-r.at < unclaimedTime {
		return false, nil
	}
	e, err := f.entry(r.By, r.name)
	if err != nil || e.Media == uuid(r.Media) {
		return err == nil, err
	}
	return f.remove(ctx, r)
}

// sweepUserFiles deletes expired files, the entries that a split has given to another shard, and
// the files of erased users that Erase has not reached, as after a restore. It reads the whole
// index, so it runs once a day. shown is asked for a record that has only the user and the type.
func (f *Folder) sweepUserFiles(ctx context.Context, shown Shown) error {
	today := f.now() / daySeconds
	if f.indexSwept.Load() == today {
		return nil
	}
	var (
		last  parley.UserID
		keep  bool
		first error
	)
	err := f.eachName(indexDir, func(user parley.UserID, name string) (err error) {
		if user != last {
			last = user
			keep, err = f.keepsUser(ctx, user, shown)
		}
		if !keep || userfile.IsTemporary(name) {
			err = cmp.Or(err, f.deleteUserFile(ctx, user, name, keep))
		}
		first = cmp.Or(first, err)
		return ctx.Err()
	})
	err = cmp.Or(err, first)
	if err == nil {
		f.indexSwept.Store(today)
	}
	return err
}

// keepsUser reports whether this shard is to keep a user's entries. With an error it is.
func (f *Folder) keepsUser(ctx context.Context, user parley.UserID, shown Shown) (bool, error) {
	r := &Record{File: File{By: user, Type: userfile.Type}}
	if f.shards.foreign(r) {
		return false, nil // Find does not return their files, so only the entries are deleted
	}
	exists, err := shown(ctx, r)
	return exists || err != nil, err
}
