// Package walrepair makes a standalone store open again after its write-ahead log has lost records.
package walrepair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"slices"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/logend"
	"github.com/parleychat/parley/wal"
)

// ErrIntact says that there is no loss to accept.
var ErrIntact = errors.New("the write-ahead log is intact, so there is no loss to accept")

// Report describes a damaged log.
type Report struct {
	Damage error
	Kept   wal.LSN // the last record that the store keeps
	Time   int64   // of that record, in microseconds
	Aside  string  // the directory for the old files

	// Gaps describe the erasures and revocations that the directory may no longer have on record.
	Gaps []string
}

// Log replaces the log of a stopped store by one with the records before the damage, and makes the store start a new incarnation.
// The next start of a chat server repeats the lost erasures and revocations.
// Without confirm, it only reports. If it is interrupted, the store stays refused until it is run again.
func Log(fs vfs.FS, data string, confirm bool) (r Report, err error) {
	if _, err := fs.Stat(fs.PathJoin(data, "catalogue")); err != nil {
		return r, fmt.Errorf("%s is not a data directory: %w", data, err)
	}
	lock, err := wal.Lock(fs, data, "LOCK")
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	at, err := engine.ReadCut(fs, data)
	if err != nil {
		return r, err
	}
	dir, cut := fs.PathJoin(data, "wal"), wal.LSN(at.Record)
	aside, fresh := dir+".damaged", dir+".new"
	source := dir
	interrupted := isEmpty(fs, dir) && !isEmpty(fs, aside) && !isEmpty(fs, fresh) // between the two renames
	if interrupted {
		source = aside
	}
	r, err = examine(fs, source, cut)
	r.Aside, r.Time = aside, cmp.Or(r.Time, at.Time)
	if err == nil && isChatStore(fs, data) {
		_, r.Gaps, err = revocation.OnRecord(fs, data, r.Time)
	}
	switch {
	case err != nil:
		return r, err
	case r.Damage == nil:
		return r, ErrIntact
	case !interrupted && !isEmpty(fs, aside):
		return r, fmt.Errorf("%s has the files of an earlier loss; move or delete it first", aside)
	case r.Kept == cut && len(at.Unlisted) > 0:
		return r, fmt.Errorf("the catalogue may be the damaged part, because it lacks the segments %v; restore a backup, "+
			"or move those files away to give up their messages too", at.Unlisted)
	case isElsewhere(dir, data):
		return r, fmt.Errorf("%s is a mount point or a link; move its files into a plain directory of that name first", dir)
	case !confirm:
		return r, nil
	}
	if !interrupted {
		if err := rewrite(fs, dir, fresh, cut, r.Kept); err != nil {
			return r, errors.Join(err, fs.RemoveAll(fresh))
		}
	}
	if err := noteLoss(fs, data, r.Time); err != nil {
		return r, err
	}
	if err := errors.Join(fs.RemoveAll(fs.PathJoin(data, "INCARNATION")), durable.SyncDir(fs, data)); err != nil {
		return r, err
	}
	if !isEmpty(fs, dir) {
		if err := move(fs, dir, aside); err != nil {
			return r, err
		}
	}
	return r, move(fs, fresh, dir)
}

// isChatStore reports whether a directory has any file of a chat server. A logs store has none, and repeats nothing.
func isChatStore(fs vfs.FS, data string) bool {
	names := []string{revocation.File, parley.ErasuresFolder, "media", "idempotency.db", "PRODUCTION"}
	return slices.ContainsFunc(names, func(name string) bool {
		_, err := fs.Stat(fs.PathJoin(data, name))
		return !errors.Is(err, os.ErrNotExist)
	})
}

// noteLoss makes the next start of a chat server repeat the erasures and revocations from a time on.
func noteLoss(fs vfs.FS, data string, since int64) error {
	if !isChatStore(fs, data) {
		return nil
	}
	earlier, pending, err := logend.ReadLoss(fs, data)
	if err != nil || (pending && earlier <= since) { // no start has finished since an earlier loss
		return err
	}
	return durable.Replace(fs, fs.PathJoin(data, logend.LossFile), ".new", durable.Bytes(fmt.Appendln(nil, since)))
}

// isElsewhere reports whether a directory is a symbolic link, or on another file system than its parent.
func isElsewhere(dir, parent string) bool {
	var own, above syscall.Stat_t
	if syscall.Lstat(dir, &own) != nil || syscall.Stat(parent, &above) != nil {
		return false
	}
	return own.Mode&syscall.S_IFMT == syscall.S_IFLNK || own.Dev != above.Dev
}

func isEmpty(fs vfs.FS, dir string) bool {
	names, err := fs.List(dir)
	return errors.Is(err, os.ErrNotExist) || (err == nil && len(names) == 0)
}

// move renames a directory durably, over an empty one.
func move(fs vfs.FS, from, to string) error {
	if err := fs.Remove(to); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return errors.Join(fs.Rename(from, to), durable.SyncDir(fs, fs.PathDir(to)))
}

// examine finds how far a log continues from the cut.
func examine(fs vfs.FS, dir string, cut wal.LSN) (Report, error) {
	r := Report{Kept: cut}
	if isEmpty(fs, dir) {
		r.Damage = fmt.Errorf("%s is empty", dir)
		return r, nil
	}
	next, _, err := wal.Scan(fs, dir, cut+1, nil)
	switch {
	case errors.Is(err, wal.ErrCorrupt), errors.Is(err, wal.ErrShort):
		r.Damage = err
	case err != nil:
		return r, err
	case next <= cut:
		r.Damage = fmt.Errorf("the log ends at record %d, before the checkpoint at %d", next-1, cut)
	}
	err = eachGroup(fs, dir, cut, func(g wal.Group) error {
		for lsn, record := range g.Records() {
			c, err := engine.ParseRecord(record)
			if err != nil {
				return err
			}
			r.Kept, r.Time = lsn, c.Time
		}
		return nil
	})
	return r, err
}

// eachGroup visits the groups that follow the cut without a gap. Unlike wal.Scan, it passes damage in files before the cut.
func eachGroup(fs vfs.FS, dir string, cut wal.LSN, visit func(wal.Group) error) error {
	reader := wal.ReadBehind(fs, dir, wal.Place{})
	defer reader.Close()
	for last := cut; ; {
		g, ok, err := reader.Next()
		if !ok || g.First > last+1 {
			return err
		}
		if g.Last() <= last {
			continue
		}
		if err := visit(g); err != nil {
			return err
		}
		last = g.Last()
	}
}

// rewrite creates a log with the records after the cut.
func rewrite(fs vfs.FS, from, to string, cut, kept wal.LSN) error {
	if err := errors.Join(fs.RemoveAll(to), wal.Begin(fs, to, cut+1, nil)); err != nil || kept == cut {
		return err
	}
	log, err := wal.Open(fs, to, wal.Options{
		From: cut + 1, FileSize: 16 << 20, FilesMax: math.MaxInt, Manual: true, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	last := cut
	err = eachGroup(fs, from, cut, func(g wal.Group) error {
		var records []wal.Record
		for lsn, record := range g.Records() {
			if lsn > last {
				records = append(records, wal.Record{Body: record})
			}
		}
		last = g.Last()
		_, err := log.Append(records)
		for errors.Is(err, wal.ErrFull) && log.Step() {
			_, err = log.Append(records)
		}
		return err
	})
	if err == nil {
		err = log.Wait(context.Background(), last)
	}
	return errors.Join(err, log.Close())
}
