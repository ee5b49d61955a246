package backup

import (
	"encoding/json"
	"errors"
	"io"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Notes are what a data folder knows of its backups. Those who make them leave the notes there,
// for a server to show: one of them that does not run any more is seen by notes that grow old.
type Notes struct {
	Newest time.Time // when the newest backup was begun, or that which was restored; zero: there is none of this folder
	Log    LogNotes
}

// LogNotes are those of SendLog.
type LogNotes struct {
	Sent     time.Time `json:"sent"`     // what the log had then is in the place; zero: none is sent
	Gaps     uint64    `json:"gaps"`     // times that records were gone before they were sent
	Failures uint64    `json:"failures"` // times that the place did not take them
}

const (
	notesFile    = "backup.json"
	logNotesFile = "backup-log.json"
)

// ReadNotes reads the notes in a data folder. What can not be read is zero, as if it was not there.
func ReadNotes(disk vfs.FS, dir string) (n Notes) {
	readNote(disk, disk.PathJoin(dir, notesFile), &n.Newest)
	readNote(disk, disk.PathJoin(dir, logNotesFile), &n.Log)
	return n
}

// ForgetLog removes the notes of SendLog from a data directory whose log is no longer sent.
func ForgetLog(disk vfs.FS, dir string) error {
	return disk.RemoveAll(disk.PathJoin(dir, logNotesFile))
}

func readNote(disk vfs.FS, path string, to any) {
	f, err := disk.Open(path)
	if err != nil {
		return
	}
	defer func() { _ = f.Close() }()
	_ = json.NewDecoder(io.LimitReader(f, 1<<10)).Decode(to)
}

// writeNote puts a note in place of the one before. It is not synced: the next one comes soon, and
// one that is lost says that something is wrong.
func writeNote(disk vfs.FS, path string, note any) error {
	f, err := disk.Create(path+".new", vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	err = json.NewEncoder(f).Encode(note)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return disk.Rename(path+".new", path)
}
