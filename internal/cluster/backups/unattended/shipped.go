package unattended

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/logend"
)

// RequireShipped makes a standalone store refuse to open unless its log reaches the last record that was shipped. It needs
// no access to the backup location.
func RequireShipped(data string) error {
	err := logend.Raise(vfs.Default, filepath.Join(data, "wal"), lastShipped(data))
	if errors.Is(err, fs.ErrNotExist) { // the engine reports that
		return nil
	}
	return err
}

// lastShipped returns 0 unless the shipper has left a note for this incarnation.
func lastShipped(data string) uint64 {
	var notes struct {
		Offered struct {
			Incarnation parley.Incarnation `json:"incarnation,string"`
			Record      uint64             `json:"record"`
		} `json:"offered"`
	}
	if text, err := os.ReadFile(filepath.Join(data, logNotesFile)); err != nil || json.Unmarshal(text, &notes) != nil {
		return 0
	}
	if own, err := engine.ReadIncarnation(vfs.Default, data); err != nil || own != notes.Offered.Incarnation {
		return 0
	}
	return notes.Offered.Record
}
