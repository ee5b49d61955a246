package unattended

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/tiering/object"
)

func addBackup(t *testing.T, location string, of parley.Incarnation, at time.Time) {
	t.Helper()
	must(t, withLocation(location, func(s object.Store) error {
		_, err := backUp(t.Context(), s, t.TempDir(), of, at)
		return err
	}))
}

// wantStart compares the decision with "new", "restore" or a part of the error.
func wantStart(t *testing.T, c Config, want string) {
	t.Helper()
	restores, err := c.firstStart(t.Context(), func(context.Context, object.Store) error { return nil })
	got := map[bool]string{false: "new", true: "restore"}[restores]
	if (err != nil && (len(want) <= len("restore") || !strings.Contains(err.Error(), want))) || (err == nil && got != want) {
		t.Errorf("%+v: got %s, %v; want %q", c, got, err, want)
	}
}

func TestFirstStart(t *testing.T) {
	empty, used, other, file := t.TempDir(), t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "file")
	addBackup(t, used, 1, time.Now())
	addBackup(t, other, 2, time.Now())
	must(t, os.WriteFile(file, nil, 0o600))
	unreadable := filepath.Join(file, "below")

	wantStart(t, Config{Location: empty}, "new")
	wantStart(t, Config{Location: empty, RestoreFrom: empty}, "new")
	wantStart(t, Config{RestoreFrom: used}, "restore")
	wantStart(t, Config{Location: used, RestoreFrom: used}, "restore")
	wantStart(t, Config{Location: "file://" + used, RestoreFrom: used}, "restore")
	wantStart(t, Config{Location: empty, RestoreFrom: used}, "restore")

	wantStart(t, Config{Location: used}, "set --restore-from")
	wantStart(t, Config{RestoreFrom: empty}, "--restore-from has no backup")
	wantStart(t, Config{Location: empty, RestoreFrom: empty, RestoreTo: time.Now()}, "--restore-from has no backup")
	wantStart(t, Config{Location: other, RestoreFrom: used}, "--backup-location has other backups")
	wantStart(t, Config{Location: unreadable, RestoreFrom: unreadable}, "cannot read --backup-location")
	wantStart(t, Config{Location: empty, RestoreFrom: unreadable}, "cannot read --restore-from")
}

func TestMissingDirectoryIsNotRestoredFrom(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "unmounted")
	s, err := Open(missing) // as the Keeper of an empty node does meanwhile
	must(t, err)
	wantBackups(t, s, "in a missing directory", 0)
	must(t, s.Close())
	for range 2 {
		wantStart(t, Config{Location: missing, RestoreFrom: missing}, "does not exist")
	}
}

func TestRestoreToOutsideTheBackups(t *testing.T) {
	c := Config{RestoreFrom: t.TempDir(), RestoreTo: time.Now().AddDate(1, 0, 0)}
	addBackup(t, c.RestoreFrom, 1, time.Now())
	wantStart(t, c, "is in the future")
	c.RestoreTo = time.Now().Add(-time.Hour)
	wantStart(t, c, "is before the oldest backup")
}

func TestRestoreToThatWasLeftInPlace(t *testing.T) {
	location, to := t.TempDir(), time.Now().Add(-time.Hour)
	addBackup(t, location, 1, to.Add(-time.Hour))
	addBackup(t, location, 1, to.Add(time.Minute))
	c, elsewhere := Config{Location: location, RestoreFrom: location, RestoreTo: to}, Config{RestoreFrom: location, RestoreTo: to}
	wantStart(t, elsewhere, "restore")
	wantStart(t, c, "restore")
	wantStart(t, c, "restore") // on another node, or after an interruption

	addBackup(t, location, 2, time.Now())
	wantStart(t, c, "would discard the backups")
	wantStart(t, elsewhere, "was restored after --restore-to")
	c.RestoreTo = to.Add(-time.Second)
	wantStart(t, c, "restore")

	// A running server is given the setting, and loses its disk much later.
	c.RestoreTo = to.Add(time.Second)
	must(t, withLocation(location, func(s object.Store) error {
		_, err := c.useRestoreTo(t.Context(), s, &backup.Backup{Incarnation: 2})
		return err
	}))
	addBackup(t, location, 2, time.Now().Add(time.Hour))
	wantStart(t, c, "restore")
	addBackup(t, location, 2, time.Now().Add(2*restoreToLife))
	wantStart(t, c, "would discard the backups")
}
