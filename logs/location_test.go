package logs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
)

func TestAChangeOfWorkingDirectory(t *testing.T) {
	first, second := t.TempDir(), t.TempDir()
	t.Chdir(first)
	s := must(Open("data", &Options{ColdLocation: "cold"}))
	add(t, s, "log", "a")
	t.Chdir(second)
	must(s.Backup(t.Context(), filepath.Join(first, "backups")))
	is(t, s.Close(), nil)
	equal(t, len(must(os.ReadDir(second))), 0)
	t.Chdir(first)
	is(t, Restore(t.Context(), "backups", "", "restored"), nil)
	for _, dir := range []string{"data", "restored"} {
		equal(t, text(openOn(t, vfs.Default, dir, quiet(Options{})).Read(t.Context(), "log", Oldest)), "1a")
	}
}

func TestLocationsWithinTheStore(t *testing.T) {
	t.Chdir(t.TempDir())
	s := must(Open("data", nil))
	defer func() { is(t, s.Close(), nil) }()
	add(t, s, "log", "a")
	is(t, os.Symlink("data", "link"), nil)
	for _, location := range []string{"data", "data/snapshot", "data/new/deep", "link/new", "file://" + s.dir + "/new"} {
		is(t, errOf(s.Backup(t.Context(), location)), ErrInvalidOptions)
		is(t, errOf(Open("data", &Options{ColdLocation: location})), ErrInvalidOptions)
	}
	is(t, errOf(os.Stat("data/new")), os.ErrNotExist)
	must(s.Backup(t.Context(), "data-backups"))
}

func TestRestoreErrors(t *testing.T) {
	dir, misspelt := t.TempDir(), filepath.Join(t.TempDir(), "misspelt")
	err := Restore(t.Context(), misspelt, "", dir)
	is(t, err, ErrNoBackup)
	says(t, err, "misspelt")
	is(t, errOf(os.Stat(misspelt)), os.ErrNotExist)

	is(t, os.WriteFile(filepath.Join(dir, engine.RestoringFile), []byte("one\n"), 0o600), nil)
	is(t, errOf(Open(dir, nil)), ErrRestoring)
	is(t, Restore(t.Context(), t.TempDir(), "another", dir), ErrNotEmpty)
}
