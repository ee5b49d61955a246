package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBackupKeyIsNotEchoed(t *testing.T) {
	secret := strings.Repeat("Q", 58)
	for _, prefix := range []string{"AGE-SECRET-KEY-1", "age-secret-key-1", "# comment\nAGE-SECRET-KEY-PQ-1"} {
		t.Setenv("PARLEY_BACKUP_KEY_FILE", prefix+secret)
		if _, err := loadBackupKeys(backupKeygenCommand()); err == nil || strings.Contains(err.Error(), secret) {
			t.Errorf("%q: %v", prefix, err)
		}
	}
}

func TestBackupKeygenWarnsOfAReadableFile(t *testing.T) {
	for mode, want := range map[os.FileMode]bool{0o600: false, 0o644: true} {
		var warnings strings.Builder
		cmd, path := backupKeygenCommand(), filepath.Join(t.TempDir(), "key")
		cmd.SetOut(io.Discard)
		cmd.SetErr(&warnings)
		err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chmod(path, mode), cmd.RunE(cmd, []string{path}))
		if err != nil || strings.Contains(warnings.String(), "every user can read") != want {
			t.Errorf("mode %v: %q, %v", mode, warnings.String(), err)
		}
	}
}
