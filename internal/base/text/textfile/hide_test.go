package textfile

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

func TestMissingFileIsNamedOnlyIfItLooksLikeAPath(t *testing.T) {
	for name, shown := range map[string]bool{
		"hunter2": false, "whsec_aGVs/bG8=": false, "/GVsbG8/aGVs": false, "KEY: SECRET": false, "eyJh.eyJz.c2ln": false,
		strings.Repeat("long", 100): false,

		"keys.json": true, "./password": true, "missing/tls.key": true, filepath.Join(t.TempDir(), "missing", "password"): true,
	} {
		_, err := Read(name)
		if err == nil || strings.Contains(err.Error(), name) != shown || (len(name) < 255 && !errors.Is(err, fs.ErrNotExist)) {
			t.Errorf("%q: got %v", name, err)
		}
	}
}
