package member

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/parleychat/parley/internal/base/durable"
)

const backupLocationFile = "backup-location.json"

// BackupLocation says where the latest backup that was made on a node went. The node uploads
// later erasures and revocations there.
type BackupLocation struct {
	URL   string    `json:"url"`   // of an object store, or an absolute path
	Since time.Time `json:"since"` // the backup has uploaded all that are older
}

// ReadBackupLocation returns the zero value if a data directory has no usable record.
func ReadBackupLocation(data string) (l BackupLocation) {
	if text, err := os.ReadFile(filepath.Join(data, backupLocationFile)); err != nil || json.Unmarshal(text, &l) != nil {
		return BackupLocation{}
	}
	return l
}

// SetBackupLocation replaces the record. The zero value removes it.
func SetBackupLocation(data string, l BackupLocation) error {
	path := filepath.Join(data, backupLocationFile)
	if l.URL == "" {
		return os.RemoveAll(path)
	}
	return durable.ReplacePrivate(path, ".new", func(w io.Writer) error { return json.NewEncoder(w).Encode(l) })
}

// forgetBackupsOfOriginal removes the record from a directory that may be a copy. A restore of
// the original must not repeat the erasures of a copy that is used for tests.
func (d *dataDirectory) forgetBackupsOfOriginal() error {
	if IsNode(d.path) && !originOf(d.path, markerFile).isCopyOf(d.origin) {
		return nil
	}
	return SetBackupLocation(d.path, BackupLocation{})
}
