package rest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTruncatedKeysFileIsNamed(t *testing.T) {
	path := filepath.Join(t.TempDir(), keysFile)
	for range 2 {
		if db, err := openKeysFile(path); err != nil || db.Close() != nil {
			t.Fatal(err)
		}
	}
	for _, size := range []int{2 * os.Getpagesize(), 100} {
		if err := os.Truncate(path, int64(size)); err != nil {
			t.Fatal(err)
		}
		if _, err := openKeysFile(path); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("with %d bytes: %v", size, err)
		}
	}
}
