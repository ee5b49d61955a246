package backup

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wal"
)

// Before a standalone store uploads a piece of its log or a manifest, it records the last record of that in its data
// directory, durably. So a location never has more than the directory knows of, unless the directory is an old copy or
// was rolled back. Only durable records are shipped, so a log that lacks one is damaged. A restored directory has no such notes.

// offer is the last record that a store may have uploaded.
type offer struct {
	Incarnation parley.Incarnation `json:"incarnation,string"`
	Record      uint64             `json:"record"`
}

// offerFile has the offer of the last backup.
const offerFile = "backup-offered.json"

// logFile is the content of logNotesFile. Release 0.3.0 writes it without Offered, and so leaves no outdated one.
type logFile struct {
	LogNotes
	Offered offer `json:"offered"`

	// Skipped is the last record before the latest gap ends, or before the shipped log begins. The log continues
	// only backups that have it. Package unattended reads it.
	Skipped uint64 `json:"skipped,omitempty"`
}

// writeOffer replaces a note durably. If it cannot, as on a full disk, it removes the outdated one.
func writeOffer(disk vfs.FS, dir, name string, note any) error {
	path := disk.PathJoin(dir, name)
	err := durable.Replace(disk, path, ".new", func(w io.Writer) error { return json.NewEncoder(w).Encode(note) })
	if err != nil {
		return errors.Join(err, disk.RemoveAll(path), durable.SyncDir(disk, dir))
	}
	return nil
}

// Ahead reports whether a location has changes that a standalone server's data directory lacks, because that was rolled
// back or is an old copy. own is the directory's incarnation, and latest the location's latest backup or nil.
func Ahead(ctx context.Context, s object.Store, disk vfs.FS, dir string, own parley.Incarnation, latest *Backup) (bool, error) {
	// The notes of an earlier incarnation count until this one has the latest backup.
	counts := func(o offer) bool {
		return o.Incarnation == own || (o.Incarnation != 0 && (latest == nil || latest.Incarnation != own))
	}
	var log, now logFile
	readNote(disk, disk.PathJoin(dir, logNotesFile), &log)
	shipper := own
	if counts(log.Offered) {
		shipper = log.Offered.Incarnation
	}
	all, err := pieces(ctx, s, shipper)
	if err != nil {
		return false, err
	}
	inLog := false
	if shipper == own && len(all) > 0 {
		inLog, err = hasShipped(disk, dir, all[len(all)-1].place)
		if errors.Is(err, errLogBehind) {
			return true, nil
		} else if err != nil {
			return false, err
		}
	}
	readNote(disk, disk.PathJoin(dir, logNotesFile), &now) // a SendLog may be running
	beyond := func(p piece) bool { return uint64(p.end())-1 > now.Offered.Record }
	if !inLog && now.Offered.Incarnation == shipper && slices.ContainsFunc(all, beyond) {
		return true, nil
	}
	var last offer
	readNote(disk, disk.PathJoin(dir, offerFile), &last)
	switch {
	case latest == nil || !counts(last) || latest.Time.Equal(ReadNotes(disk, dir).Newest):
		return false, nil
	case latest.Incarnation != last.Incarnation: // another store has continued the series since this copy was made
		return last.Incarnation != own, nil
	case log.Offered.Incarnation == last.Incarnation:
		return latest.Record > max(last.Record, log.Offered.Record), nil
	}
	return latest.Record > last.Record, nil
}

var errLogBehind = errors.New("the backup location has records that the data directory lacks, so its log is not shipped; " +
	"restore into an empty directory, or go on without them: stop the server, delete INCARNATION, and choose another location")

// hasShipped reports whether a directory's log still has the last shipped record. It returns errLogBehind if the log ends
// before that, or has given its number to another record.
func hasShipped(disk vfs.FS, dir string, shipped wal.Place) (bool, error) {
	log := wal.ReadBehind(disk, disk.PathJoin(dir, "wal"), wal.Place{File: shipped.File})
	defer log.Close()
	for {
		g, ok, err := log.Next()
		switch {
		case errors.Is(err, fs.ErrNotExist): // the engine reports that
			return false, nil
		case err != nil:
			return false, err
		case ok && g.File > shipped.File && g.First >= shipped.Next: // the file was recycled
			return false, nil
		case !ok || log.Place().Epoch != shipped.Epoch:
			return false, errLogBehind
		case g.Last()+1 >= shipped.Next:
			return true, nil
		}
	}
}
