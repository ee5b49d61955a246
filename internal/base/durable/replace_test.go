package durable

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func wantContent(t *testing.T, fs vfs.FS, path, want string) {
	t.Helper()
	f, err := fs.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	got, err := io.ReadAll(f)
	if err := errors.Join(err, f.Close()); err != nil || string(got) != want {
		t.Errorf("%s has %q (%v), want %q", path, got, err, want)
	}
}

func TestReplaceSurvivesPowerCut(t *testing.T) {
	fs := vfs.NewCrashableMem()
	for _, content := range []string{"first", "second"} {
		if err := Replace(fs, "/file", ".new", Bytes([]byte(content))); err != nil {
			t.Fatal(err)
		}
		wantContent(t, fs.CrashClone(vfs.CrashCloneCfg{}), "/file", content)
	}
}

func TestFailedWriteKeepsPrivateFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := ReplacePrivate(path, ".new", Bytes([]byte("old"))); err != nil {
		t.Fatal(err)
	}
	if err := ReplacePrivate(path, ".new", func(io.Writer) error { return io.ErrShortWrite }); !errors.Is(err, io.ErrShortWrite) {
		t.Errorf("got %v, want the write's error", err)
	}
	wantContent(t, vfs.Default, path, "old")
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 {
		t.Errorf("got %v (%v), want mode 0600", info, err)
	}
	if _, err := os.Stat(path + ".new"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the temporary file remains: %v", err)
	}
}
