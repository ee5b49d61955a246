package verify_test

import (
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parleychat/parley/internal/verify"
)

func TestAStoreOfPackageLogsIsNamed(t *testing.T) {
	fs := newSmall(t).copy()
	catalogue(t, fs, func(db *pebble.DB) {
		if err := db.Set([]byte{'m'}, []byte{6, 0, 0, 0, 32, 0, 0, 0}, pebble.Sync); err != nil {
			t.Fatal(err)
		}
	})
	if _, err := verify.Folder(fs, dir, nil); err == nil || !strings.Contains(err.Error(), "package logs") {
		t.Errorf("got %v, want an error that names package logs", err)
	}
}
