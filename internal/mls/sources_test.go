package mls

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// scripts/mls.sh writes mls.sum with each build.
func TestModuleMatchesSources(t *testing.T) {
	root := os.DirFS("../..")
	names := []string{"internal/mls/mls.wasm", "scripts/mls.sh"}
	check(fs.WalkDir(root, "clients/mls/crate", func(name string, _ fs.DirEntry, err error) error {
		switch base := path.Base(name); {
		case base == "target":
			return fs.SkipDir
		case strings.HasSuffix(base, ".rs") || strings.HasPrefix(base, "Cargo."):
			names = append(names, name)
		}
		return err
	}))
	recorded := slices.Collect(strings.Lines(string(must(os.ReadFile("mls.sum")))))
	for _, name := range names {
		if !slices.Contains(recorded, fmt.Sprintf("%x  %s\n", sha256.Sum256(must(fs.ReadFile(root, name))), name)) {
			t.Errorf("%s has changed since the module was built; run: make mls", name)
		}
	}
	if len(recorded) != len(names) {
		t.Errorf("mls.sum lists %d files, but there are %d; run: make mls", len(recorded), len(names))
	}
}
