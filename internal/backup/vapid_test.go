package backup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestWebPushKeyIsRestored(t *testing.T) {
	s := newShop(t)
	s.write("data/vapid.key", "the key")
	dir := filepath.Join(t.TempDir(), "data")
	if _, err := Restore(t.Context(), s.place, s.mustBack().ID, vfs.Default, dir, RestoreOptions{}); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "vapid.key")
	if text, err := os.ReadFile(path); err != nil || string(text) != "the key" {
		t.Fatalf("restored %q, %v", text, err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v; want mode 0600", info, err)
	}
}
