package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestRootOnlyReadsAnotherUsersLocation(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can be refused")
	}
	data, location := emptyStore(t), t.TempDir()
	giveAway := func(path string) {
		if err := os.Chown(path, 1, 1); err != nil {
			t.Fatal(err)
		}
	}
	giveAway(location) // like a host's directory in a container, whose backups are root's
	mustOutput(t, "backup", "create", location, "--data", data)
	mustOutput(t, "backup", "prune", location, "--keep-last", "1")
	giveAway(filepath.Join(location, "backups"))
	for _, at := range []string{location, "file://" + location} {
		for want, commands := range [][][]string{
			{{"list", at}, {"verify", at}, {"prune", at, "--keep-last", "1", "--dry-run"}},
			{{"prune", at, "--keep-last", "1"}, {"create", at, "--data", data}, {"log", at, "--data", data, "--once"}},
		} {
			for _, args := range commands {
				if _, code := output(t, append([]string{"backup"}, args...)...); code != want {
					t.Errorf("%q exits with %d, want %d", args, code, want)
				}
			}
		}
	}
}

func TestReadingAnUnusedLocationCreatesNothing(t *testing.T) {
	dir := t.TempDir()
	for _, at := range []string{dir, filepath.Join(dir, "missing")} {
		mustOutput(t, "backup", "list", at)
		mustOutput(t, "backup", "prune", at, "--keep-last", "1")
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the directory has %v: %v", left, err)
	}
}
