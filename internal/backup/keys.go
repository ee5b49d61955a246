package backup

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// What a data folder has of API keys.
const (
	keysFile    = "api-keys.json"
	revokedFile = "api-keys.revoked" // an id on each line
)

// revoke takes the keys out of the restored file that were revoked, at whatever moment: a backup from before has them.
func (r *restore) revoke(ctx context.Context) error {
	ids, err := noticesOf(ctx, r.store, revoked)
	if err != nil || len(ids) == 0 {
		return err
	}
	text, err := readAll(r.fs, r.path(keysFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var keys []json.RawMessage
	if json.Unmarshal(text, &keys) != nil {
		return nil // no server takes a key of such a file
	}
	left := slices.DeleteFunc(slices.Clone(keys), func(text json.RawMessage) bool {
		var key struct {
			ID string `json:"id"`
		}
		return json.Unmarshal(text, &key) == nil && slices.Contains(ids, key.ID)
	})
	if len(left) == len(keys) {
		return nil
	}
	if text, err = json.MarshalIndent(left, "", "  "); err != nil {
		return err
	}
	return r.write(keysFile, string(text)+"\n")
}

func readAll(disk vfs.FS, path string) ([]byte, error) {
	f, err := disk.Open(path)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(f)
	return b, errors.Join(err, f.Close())
}
