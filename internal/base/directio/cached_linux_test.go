package directio

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestCachedReadersLeaveDescriptors(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	defer cachedFiles.Store(cachedFiles.Swap(int64(limit.Cur/descriptorShare) - 1))
	for range 2 {
		last := OpenCached(path)
		if last == nil || OpenCached(path) != nil {
			t.Fatal("want exactly one more reader")
		}
		if err := last.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
