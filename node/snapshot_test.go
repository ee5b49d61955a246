package node

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
)

// A snapshot goes with whoever asked for it, also if he is killed: it keeps room on the disk.
func TestSnapshotGoesWithItsUser(t *testing.T) {
	dir := t.TempDir()
	n := start(t, dir, nil)
	folder := filepath.Join(dir, snapshot.Dir)
	for range 2 { // one behind the other
		s, err := snapshot.Take(t.Context(), dir, quiet())
		if err != nil {
			t.Fatal(err)
		}
		if s.Conn == nil {
			t.Fatal("the server was not asked")
		}
		snapshot.Drop(n.config.Data, n.config.Logger) // as for somebody who is gone
		if _, err := os.Stat(filepath.Join(folder, "catalogue")); err != nil {
			t.Errorf("a snapshot that is in use: %v", err)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
	lock, err := snapshot.Lock(t.Context(), dir) // without it the server tidies up after the ones before
	if err != nil {
		t.Fatal(err)
	}
	_, held, err := snapshot.Ask(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(folder); err != nil {
		t.Error(err)
	}
	if err := errors.Join(lock.Close(), held.Close()); err != nil { // all that a killed one does
		t.Error(err)
	}
	for range 1000 {
		if _, err = os.Stat(folder); errors.Is(err, fs.ErrNotExist) {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Errorf("the snapshot stays: %v", err)
}

// Two can not have a snapshot at once, but the next one waits for the server to tidy up.
func TestSnapshotWaitsForTheLock(t *testing.T) {
	dir := t.TempDir()
	start(t, dir, nil)
	lock, err := vfs.Default.Lock(filepath.Join(dir, snapshot.LockFile))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := snapshot.Take(t.Context(), dir, quiet()); err == nil {
		t.Error("two have a snapshot")
	}
	time.AfterFunc(150*time.Millisecond, func() { _ = lock.Close() })
	s, err := snapshot.Take(t.Context(), dir, quiet())
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
